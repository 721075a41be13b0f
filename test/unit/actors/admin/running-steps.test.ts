// The running steps of the library's own handlers, as commands, scopes and metrics show them.
import { expect, test } from "bun:test";
import { hostname } from "node:os";
import { join } from "node:path";
import { createClient } from "../../../../src/client/index.ts";
import { actor, method, silentLogger } from "../../../../src/index.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { parseExposition } from "../../../kit/observe/exposition.ts";
import { STALL_PROOF, start } from "../../../kit/started.ts";
import { until } from "../../../kit/wait.ts";

const PROCESS = `${hostname()}/${process.pid}`;
const TOKENS = { admin: "admin-0123456789abcdef", shop: "shop-0123456789abcdef" } as const;
const LONG = { timeoutMs: 600_000 };

/** Starts a node whose actors under three prefixes wait in `wait`, and in the alarm `charge`, until `release`. */
async function startWaitingActors() {
  const released = Promise.withResolvers<void>();
  const begun: string[] = [];
  const wait = (_: unknown, { key }: { key: string }) => {
    begun.push(key);
    return released.promise;
  };
  const actorOf = (prefix: string) =>
    actor({
      prefix,
      initial: {},
      methods: { wait: method(wait), order: method((_, step) => step.setAlarm(0, "charge")) },
      alarms: { charge: { ...LONG, run: wait } },
    });
  const actors = { shop: actorOf("shop/"), stock: actorOf("stock/"), mail: actorOf("mail/") };
  const folder = await temporaryFolder();
  const tokenFile = join(folder, "tokens");
  const lines = `rw ${TOKENS.admin}\nscope shop ${TOKENS.shop} rw:shop/* ro:stock/1 call:mail/*`;
  await Bun.write(tokenFile, lines, { mode: 0o600 });
  const node = await start({
    ...STALL_PROOF,
    store: `sqlite:${join(folder, "hedgerow.db")}`,
    address: "127.0.0.1:0",
    http: { listen: "127.0.0.1:0", tokenFile },
    shards: 3,
    actors: Object.values(actors),
    logger: silentLogger,
  });
  const calls: Promise<unknown>[] = [];
  const release = () => {
    released.resolve();
    return Promise.all(calls);
  };
  atEnd(release);
  return {
    node,
    actors,
    begun,
    release,
    /** Resolves when the call's handler has begun. */
    async startWait(name: keyof typeof actors, id: string) {
      calls.push(node.actor(actors[name], id).with(LONG).wait());
      await until("the handler begins", () => begun.includes(`${name}/${id}`));
    },
    async run(...argv: string[]) {
      const environment = { HEDGEROW_SERVER: node.httpUrl ?? "", HEDGEROW_TOKEN: TOKENS.admin };
      return (await cli(argv, environment)).stdout.replace(/ {2,}/g, "|");
    },
  };
}

test("a running alarm is shown as running, with its process, and has a duration after its end", async () => {
  const { node, actors, begun, release, run } = await startWaitingActors();
  await node.actor(actors.shop, "7").with(LONG).order();
  await until("the alarm fires", () => begun.length > 0);
  const step = new RegExp(`shop/7\\|alarm charge\\|running\\|[\\d.]+s\\|${PROCESS}\\|0\n`);
  const shown = await run("actor", "show", "shop/7");
  expect(shown).toMatch(step);
  expect(shown).toContain("\ncharge|running|");
  expect(await run("alarms")).toMatch(step);
  expect(await run("alarms", "--pending")).toContain("shop/7 (charge)|running|");
  expect(JSON.parse(await run("actor", "show", "shop/7", "--json"))).toMatchObject({
    alarms: [{ name: "charge", phase: "running" }],
    running: [{ kind: "alarm", name: "charge", stage: "handler", deployment: "library" }],
  });

  await release();
  await until("the alarm has ended", async () => !(await run("status")).includes("running"));
  const { samples } =
    parseExposition(await node.metrics()).get("hedgerow_step_duration_seconds") ?? {};
  expect([...(samples ?? [])].filter(([labels]) => labels.startsWith("_count"))).toEqual([
    ['_count{prefix="shop/",kind="call",name="order"}', 1],
    ['_count{prefix="shop/",kind="alarm",name="charge"}', 1],
  ]);
});

test("the timeout of a call behind a slow step names that step's method or alarm", async () => {
  const { node, actors, begun, startWait } = await startWaitingActors();
  await startWait("shop", "1");
  await node.actor(actors.shop, "2").with(LONG).order();
  await until("the alarm fires", () => begun.includes("shop/2"));
  const order = (id: string) => node.actor(actors.shop, id).with({ timeoutMs: 1_000 }).order();
  await expect(order("1")).rejects.toThrow('has been busy with the method "wait" for');
  await expect(order("2")).rejects.toThrow('has been busy with the alarm "charge" for');
});

test("a scope sees only the steps that it may read, and only the processes of those that it may write", async () => {
  const { node, startWait } = await startWaitingActors();
  // The foreign steps are the oldest, and would fill the limit.
  for (const id of ["1", "2"]) await startWait("mail", id);
  for (const id of ["10", "1"]) await startWait("stock", id);
  await startWait("shop", "1");
  const shop = createClient({ addresses: node.httpUrl ?? "", token: TOKENS.shop, ...LONG });
  expect(await shop.listRunningSteps({ limit: 2 })).toMatchObject({
    count: 2,
    steps: [
      { key: "stock/1", worker: "" },
      { key: "shop/1", worker: PROCESS },
    ],
  });
  expect(await shop.listRunningSteps({ prefix: "mail/" })).toMatchObject({ count: 0, steps: [] });
  expect((await shop.getActor({ key: "stock/1" })).running).toMatchObject([{ worker: "" }]);

  const admin = createClient({ addresses: node.httpUrl ?? "", token: TOKENS.admin, ...LONG });
  expect((await admin.listRunningSteps({})).count).toBe(5);
  const refused = admin.listRunningSteps({ limit: 1_001 });
  await expect(refused).rejects.toMatchObject({ code: "invalid_argument" });
});
