import { expect, test } from "bun:test";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect, textOf } from "../../../src/client/node.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { serve, startProcess } from "../../kit/cli/serve-kit.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { programsOf } from "../docs/examples.ts";
import { ROOT } from "../docs/manual.ts";

// `attach` on Node, Deno and Bun, with the package's generated files.

const DENO_FLAGS = ["run", "--allow-all", "--v8-flags=--expose-gc", "--node-modules-dir=manual"];
const RUNTIMES = [
  ...(process.env.TEST_NODES ?? "node").split(":").map((node) => [node]),
  ...(process.env.TEST_DENO?.split(":") ?? []).map((deno) => [deno, ...DENO_FLAGS]),
  [process.execPath],
].map((command) => ({ name: command[0], command }));

/** After a garbage collection, Deno's `fetch` misses the abort of an open response. */
const CLOSE_AT_SIGTERM = 'process.once("SIGTERM", () => (globalThis.gc?.(), node.close()));';

/** A project that has the package. */
async function makeProject(): Promise<string> {
  const folder = await testFolder();
  await mkdir(join(folder, "node_modules"));
  await symlink(ROOT, join(folder, "node_modules/hedgerow"));
  return folder;
}

/** Starts a node, and returns a function that starts `source` beside it. */
async function serveProgram(
  command: string[],
  source: (url: string) => string,
  flags: string[] = [],
) {
  const folder = await makeProject();
  const { url } = await serve(folder, ["--attach", "--shards", "251", ...flags]);
  await writeFile(join(folder, "program.mjs"), source(url));
  const start = () => startProcess(["program.mjs"], folder, { DENO_NO_UPDATE_CHECK: "1" }, command);
  return { url, start };
}

test.each(RUNTIMES)(
  "on $name a recipe of the library runs with only its first lines changed, and ends when it closes",
  async ({ command }) => {
    const recipe = programsOf("docs/guide/owners.md").find(
      ({ name, language }) => name === "watchers" && language === "ts",
    );
    const { url, start } = await serveProgram(command, (url) =>
      `${recipe?.source}`
        .replace('{ Hedgerow } from "hedgerow"', '{ attach } from "hedgerow/client"')
        .replace(/Hedgerow\.start.*/, `attach("${url}");\n${CLOSE_AT_SIGTERM}`),
    );
    await using cluster = connect(url, { timeoutMs: 60_000 });
    for (const order of ["1", "2"]) {
      const program = start();
      const { id } = await cluster.put("orders/acme", order);
      await until("it is done", async () => (await cluster.get("done/acme"))[0]?.value === id);
      program.child.kill("SIGTERM");
      expect([await program.ended(), program.stderr]).toEqual([0, ""]);
      expect(program.stdout).toBe(`acme: ${order}\n`);
    }
  },
  120_000,
);

test.each(RUNTIMES)(
  "on $name a process with only handlers stays alive, and passes on the callers of a message",
  async ({ command }) => {
    const { url, start } = await serveProgram(
      command,
      (url) => `import { attach } from "hedgerow/client";
        const node = await attach("${url}", {
          onKey: (_, { key }) => node.sendToOwner(key, "", { timeoutMs: 60000 }).catch((error) => error.code),
        });
        ${CLOSE_AT_SIGTERM}`,
    );
    const program = start();
    await using cluster = connect(url, { timeoutMs: 60_000 });
    expect(Buffer.from(await cluster.sendToOwner("k", "")).toString()).toBe("conflict");
    program.child.kill("SIGTERM");
    expect([await program.ended(), program.stderr]).toEqual([0, ""]);
  },
  120_000,
);

test.each(RUNTIMES)(
  "on $name a step stores its state, rejects, and rounds no integer, with a node and without",
  async ({ command }) => {
    const { url, start } = await serveProgram(
      command,
      (url) => `import { attach, keyState, Rejected, textOf } from "hedgerow/client";
        import { offlineKey } from "hedgerow/testing";
        const counters = keyState({
          initial: { count: 0 },
          onMessage(counter, data) {
            if (textOf(data) === "no") throw new Rejected("refused", "é");
            return String(++counter.count);
          },
        });
        const offline = offlineKey(counters);
        await offline.send("");
        console.log(offline.state.count + " " + await offline.send("no").catch((error) => error.code));
        const node = await attach("${url}", { keyStates: { "counters/": counters } });
        ${CLOSE_AT_SIGTERM}`,
      ["--state-prefix", "counters/"],
    );
    const program = start();
    await using cluster = connect(url, { timeoutMs: 60_000 });
    await cluster.put("counters/big", '{"id":9007199254740993}');
    expect(textOf(await cluster.sendToOwner("counters/a", ""))).toBe("1");
    expect((await cluster.getEntry("counters/a"))?.value).toBe('{"count":1}');
    expect(await failureOf(cluster.sendToOwner("counters/a", "no"))).toMatchObject({
      code: "rejected",
      rejection: { code: "refused", text: "é" },
    });
    expect(String(await failureOf(cluster.sendToOwner("counters/big", "")))).toContain("round");
    program.child.kill("SIGTERM");
    expect([await program.ended(), program.stdout]).toEqual([0, "1 rejected\n"]);
  },
  120_000,
);

test("a browser's bundle has the code of attach only if the program uses it", async () => {
  const folder = await makeProject();
  const bundleOf = async (name: string) => {
    const entry = join(folder, `${name}.js`);
    await writeFile(entry, `import { ${name} } from "hedgerow/client"; ${name}("");`);
    const { outputs } = await Bun.build({ entrypoints: [entry], target: "browser" });
    return await outputs[0]?.text();
  };
  const parts = [
    "class GrantTable",
    "class DeliveryRunner",
    "class AttachedCluster",
    "class KeyStateRunner",
    "function xxh64",
  ];
  const [attaching, connecting] = [await bundleOf("attach"), await bundleOf("connect")];
  expect(parts.filter((part) => attaching?.includes(part))).toEqual(parts);
  expect(parts.filter((part) => connecting?.includes(part))).toEqual([]);
});
