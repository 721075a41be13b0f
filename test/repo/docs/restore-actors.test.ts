// Runs the runbook's steps for actors after a restore, on a backup from before an erasure and before a charge.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { attach, connect } from "../../../src/client/node.ts";
import { actor, method, silentLogger } from "../../../src/index.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { startProcess } from "../../kit/cli/serve-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { until } from "../../kit/wait.ts";
import { blockWith, HEDGEROW_FUNCTION, runCommands } from "./shell.ts";

const RUNBOOK = "docs/operate/runbook.md";
const WAIT_MS = 120_000;
/** subs/1 is erased after the backup, subs/2 is charged after it, and subs/3 still waits for its charge. */
const KEYS = ["subs/1", "subs/2", "subs/3"];

/** Starts a node on a SQLite file, and a shell that reaches it. */
async function startNode(folder: string, file: string) {
  const host = `127.0.0.1:${freePort()}`;
  const url = `http://${host}`;
  const env = { HEDGEROW_STORE: `sqlite:${join(folder, file)}`, HEDGEROW_SERVER: url };
  const command = "hedgerow serve --state-prefix subs/";
  const flags = `--http-addr ${host} --peer-addr 127.0.0.1:${freePort()}`;
  const script = `${HEDGEROW_FUNCTION.replace("{ ", "{ exec ")}\n${command} ${flags}`;
  const node = startProcess(["-c", script], folder, env, ["bash"]);
  const probe = () => fetch(`${url}/readyz`).catch(() => null);
  await until("the node is ready", async () => (await probe())?.ok, WAIT_MS);
  return { node, url, run: (commands: string) => runCommands(commands, folder, env) };
}

/** Starts the service. `chargeAll` runs the due alarms, and returns all keys that the service has charged. */
async function startService(url: string) {
  const charged = new Set<string>();
  const Subscription = actor({
    prefix: "subs/",
    initial: {},
    methods: { ping: method(() => {}) },
    alarms: { charge: (_state, { key }) => void charged.add(key) },
  });
  const options = { actors: [Subscription], logger: silentLogger, timeoutMs: WAIT_MS };
  const service = await attach(url, options);
  const chargeAll = async () => {
    // A due alarm runs before a call.
    for (const key of KEYS) await service.actor(Subscription, key.replace("subs/", "")).ping();
    return [...charged].sort();
  };
  return { charged, chargeAll, [Symbol.asyncDispose]: () => service.close() };
}

test("after the runbook's steps, a restored backup charges neither an erased customer nor one who has paid", async () => {
  const folder = await temporaryFolder();
  const first = await startNode(folder, "hedgerow.db");
  {
    await using writer = connect(first.url, { timeoutMs: WAIT_MS });
    for (const key of KEYS) {
      await writer.put(key, "{}");
      await writer.put(`__timers/${key}`, JSON.stringify({ charge: { at: Date.now() - 60_000 } }));
    }
  }
  await first.run("hedgerow backup restored.db");
  {
    // The original is not held, and charges all three.
    await using service = await startService(first.url);
    expect(await service.chargeAll()).toEqual(KEYS);
  }
  first.node.child.kill("SIGTERM");
  await first.node.ended();

  const { url, run } = await startNode(folder, "restored.db");
  await using service = await startService(url);
  await expect(service.chargeAll()).rejects.toThrow("`hedgerow restore release`");
  const listed = await run(blockWith(RUNBOOK, "hedgerow alarms --late"));
  expect(listed.match(/^subs\/\d/gm)).toEqual(["subs/2", "subs/3"]);
  await run(blockWith(RUNBOOK, "cancel-alarm subs/2"));
  expect(service.charged.size).toBe(0);
  await run(blockWith(RUNBOOK, "hedgerow restore release"));
  await until("the alarm fires", () => service.charged.size > 0, WAIT_MS);
  expect(await service.chargeAll()).toEqual(["subs/3"]);
}, 400_000);
