import { expect, test } from "bun:test";
import { readdir, realpath } from "node:fs/promises";
import { join } from "node:path";
import { Process, PROGRAM, testFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { ANY_PORTS, startDev, startProcess } from "../../kit/cli/serve-kit.ts";

const IN_POD = { KUBERNETES_SERVICE_HOST: "127.0.0.1" };
const NO_STORE = "no store is given, so each pod would be its own cluster";

/** The log of `serve` up to its start. */
async function serveLog(env: Record<string, string>, flags: readonly string[] = []) {
  const node = startProcess(["serve", ...ANY_PORTS, ...flags], await testFolder(), env);
  await until("the node serves", () => node.stderr.includes("serving"));
  return node.stderr;
}

/** Runs a program that starts and stops a node. `options` is source code. */
async function runLibrary(env: Record<string, string>, options: string) {
  const source = `
    import { Hedgerow, memoryNetwork } from "${join(import.meta.dir, "../../../src/index.ts")}";
    await (await Hedgerow.start({ network: memoryNetwork(), ${options} })).stop();`;
  const folder = await realpath(await testFolder());
  const program = new Process(["-e", source], folder, env, [process.execPath]);
  expect(await program.ended(), program.stderr).toBe(0);
  return { folder, stdout: program.stdout, stderr: program.stderr };
}

test("names with quotes keep them, and get a warning", async () => {
  const log = await serveLog({ HEDGEROW_LOCK_NAME: '"orders"\r', HEDGEROW_NAME: "'pod'" });
  expect(log).toMatch(/WARN +the lock name "orders".* includes its quotes/);
  expect(log).toMatch(/WARN +the node's name 'pod' includes its quotes/);
  expect(log).toContain(String.raw`label="locktable/\"orders\""`);
  const { stderr } = await runLibrary({}, `label: "“blue”"`);
  expect(stderr).toStartWith("hedgerow: the label “blue” includes its quotes");
});

test.each([
  ["orders", '"orders"'],
  ["'orders'", "orders"],
])("beside the running cluster %s, a node with the lock name %s is refused", async (first, own) => {
  const folder = await testFolder();
  const start = (name: string) =>
    startProcess(["serve", ...ANY_PORTS], folder, { HEDGEROW_LOCK_NAME: name });
  await start(first).waitForOutput(/leading/);
  const node = start(own);
  await node.waitForOutput(/serving|hedgerow serve:/);
  expect(node.stderr).toContain("differs only by quotes from that of the running cluster");
  expect(await node.ended()).toBe(2);
});

test("quotes and spaces around a table or store are removed, without a warning", async () => {
  const log = await serveLog({
    HEDGEROW_LOCK_TABLE: '"locks" ',
    HEDGEROW_LOCK_NAME: " it's ours ",
    HEDGEROW_STORE: " 'sqlite:given.db'",
  });
  expect(log).toContain(`label="locks/it's ours"`);
  expect(log).toMatch(/store=sqlite:\S+\/given\.db\n/);
  expect(log).not.toContain("WARN");
});

test("in a pod, serve refuses the default store, but not a given one", async () => {
  const folder = await testFolder();
  const node = startProcess(["serve", ...ANY_PORTS], folder, IN_POD);
  await until("the start ends", () => /serving|would be/.test(node.stderr));
  expect(node.stderr).toStartWith(`hedgerow serve: ${NO_STORE}: set the store to postgres://`);
  expect([await node.ended(), await readdir(folder)]).toEqual([2, []]);
  expect(await serveLog(IN_POD, ["--store=sqlite:./hedgerow.db"])).not.toContain("WARN");
  expect(await serveLog({ ...IN_POD, HEDGEROW_STORE: "sqlite:a.db" })).not.toContain("WARN");
});

test("in a pod, the library refuses `store: undefined`, except on a test's network", async () => {
  const source = `
    import { Hedgerow } from "${join(import.meta.dir, "../../../src/index.ts")}";
    await (await Hedgerow.start({ address: "127.0.0.1:0", store: undefined })).stop();`;
  const folder = await testFolder();
  const program = new Process(["-e", source], folder, IN_POD, [process.execPath]);
  expect([await program.ended(), await readdir(folder)]).toEqual([1, []]);
  expect(program.stderr).toContain(`${NO_STORE}: set the store to`);
  expect((await runLibrary(IN_POD, "store: undefined")).stderr).toBe("");
});

test("in a pod, dev and test nodes need no store", async () => {
  await startDev(await testFolder(), ["env", "KUBERNETES_SERVICE_HOST=127.0.0.1", ...PROGRAM]);
  await startProcess(["test-node"], await testFolder(), IN_POD).waitForOutput(/^http:/m);
});

test("the first log line names the store, without its password", async () => {
  const logger = "logger: { ...console, info: (...line) => console.log(JSON.stringify(line)) }";
  const { folder, stdout } = await runLibrary({}, logger);
  expect(stdout).toStartWith(`["starting",{"store":"sqlite:${folder}/hedgerow.db"}]`);

  const store = "postgres://user:secret@127.0.0.1:1/orders";
  const env = { HEDGEROW_STORE: store, HEDGEROW_LEESE: "a misspelled variable gets a warning" };
  const node = startProcess(["serve", ...ANY_PORTS], folder, env);
  const [first] = await until("the first line", () => /.*\n/.exec(node.stderr));
  expect(first).toMatch(/starting +store=postgres:\/\/127\.0\.0\.1:1\/orders\n/);
});
