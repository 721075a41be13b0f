// Activities beside the real binary and client of the last release, which knows none.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { connect, textOf } from "../../../src/client/node.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import type { Process } from "../../kit/cli/process-kit.ts";
import { serve, SHORT_LEASE, startProcess } from "../../kit/cli/serve-kit.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { until } from "../../kit/wait.ts";
import { BINARY } from "../processes.ts";
import { POSTGRES } from "../stores.ts";

const SERVICE = join(import.meta.dir, "activities-service.mjs");
const FLAGS = ["--workers", "--shards", "31", "--state-prefix", "chats/", ...SHORT_LEASE];
const PHASES = ["ending", "retrying", "running", "waiting"];
/** An input of this length has a row of its own. */
const LENGTH = 2_000;
const HOUR_MS = 3_600_000;
const TIMEOUT_MS = 300_000;

type Condition = "broken" | "released" | "repaired";

interface Chat {
  readonly started: number;
  readonly done: string[];
  readonly fired: string[];
}

async function startNode(binary: string, env: Readonly<Record<string, string>>) {
  const { url, process } = await serve(await temporaryFolder(), FLAGS, [binary], env);
  const client = connect(url, { timeoutMs: 60_000 });
  atEnd(() => client.close());
  return {
    url,
    process,
    client,
    call: async (id: string, method: string, ...args: unknown[]) =>
      textOf(await client.sendToOwner(`chats/${id}`, JSON.stringify({ method, args }))),
    command: (line: string) => $`${binary} ${line.split(" ")} --server ${url} --json`.json(),
    stateOf: async (id: string): Promise<Chat | null> =>
      JSON.parse((await client.getEntry(`chats/${id}`))?.value ?? "null"),
    activities: async () => await Array.fromAsync(client.scan("__activities/")),
  };
}

async function startWorker(url: string, condition: Condition): Promise<Process> {
  const folder = await temporaryFolder();
  const service = condition === "released" ? join(folder, "service.mjs") : SERVICE;
  if (condition === "released") {
    await LAST_RELEASE.extract(folder, "clients/node");
    await Bun.write(service, Bun.file(SERVICE));
  }
  const worker = startProcess([url, condition], folder, {}, ["node", service]);
  await worker.waitForOutput(/^attached$/m);
  return worker;
}

async function end(signal: NodeJS.Signals, ...processes: Process[]): Promise<void> {
  for (const { child } of processes) child.kill(signal);
  await Promise.all(processes.map((each) => each.ended()));
}

async function newDatabase() {
  const store = await POSTGRES.make();
  atEnd(() => store[Symbol.asyncDispose]());
  return store.env;
}

const runsOf = ({ stdout }: Process): string[] =>
  stdout.match(/(?<=^ran chats\/).*/gm)?.sort() ?? [];

POSTGRES.describe(`${LAST_RELEASE.name} on PostgreSQL`, () => {
  test(
    "a rollback and a new update lose no activity, except those of the actors that the last release deletes",
    async () => {
      const database = await newDatabase();
      const kept = ["canceled", "fired", "retried", "set", "untouched"];
      const gone = ["created-again", "deleted", "erased"];
      const first = await startNode(BINARY, database);
      const broken = await startWorker(first.url, "broken");
      await first.call("blocker", "start", "waiting", 1);
      await until("the only attempt of its name runs", () => runsOf(broken).length > 0);
      for (const id of [...kept, ...gone])
        await Promise.all(PHASES.map((name) => first.call(id, "start", name, LENGTH)));
      await until("each activity is in its phase", async () => {
        const rows = (await first.activities()).map(({ value }) => JSON.parse(value));
        const isInPhase = ({ name, running, attempts, outcome }: Record<string, unknown>) =>
          ({ running, retrying: Number(attempts) > 1, ending: outcome })[String(name)] ??
          name === "waiting";
        return rows.every(isInPhase);
      });
      await end("SIGKILL", first.process, broken);

      const old = await startNode(await LAST_RELEASE.binary(), database);
      const released = await startWorker(old.url, "released");
      await old.call("set", "set", "remind", HOUR_MS);
      await old.call("fired", "set", "remind", 0);
      await old.call("canceled", "set", "remind", HOUR_MS);
      await old.call("canceled", "cancel", "remind");
      await old.call("canceled", "set", "remind", HOUR_MS);
      await old.command("actor cancel-alarm chats/canceled remind");
      await old.call("retried", "set", "charge", 0);
      await until("the charge has failed", async () =>
        (await old.client.getEntry("__timers/chats/retried"))?.value.includes("declined"),
      );
      await old.command("actor retry-alarm chats/retried charge");
      for (const id of ["fired", "retried"])
        await until(`${id} has fired`, async () => (await old.stateOf(id))?.fired.length);
      for (const id of ["deleted", "created-again"]) await old.call(id, "delete");
      await old.call("created-again", "set", "remind", HOUR_MS);
      await old.command("actor erase chats/erased");
      expect(await old.command("alarms --failed")).toMatchObject({ alarms: [] });
      await end("SIGTERM", released, old.process);
      expect(old.process.stderr).not.toContain("activities");

      const last = await startNode(BINARY, database);
      const repaired = await startWorker(last.url, "repaired");
      for (const id of kept) {
        await until(
          `${id} has its results`,
          async () => Number((await last.stateOf(id))?.done.length) >= PHASES.length,
        );
        expect((await last.stateOf(id))?.done.sort()).toEqual(
          PHASES.map((name) => `${name} ${LENGTH}`),
        );
      }
      await until(
        "no row of an activity is left",
        async () => (await last.activities()).length === 0,
      );
      const runs = kept.flatMap((id) => PHASES.slice(1).map((name) => `${id} ${name}`));
      expect(runsOf(repaired)).toEqual(["blocker waiting", ...runs]);
      expect(await Promise.all(gone.map(last.stateOf))).toEqual([
        { started: 0, done: [], fired: [] },
        null,
        null,
      ]);
      expect(await Array.fromAsync(last.client.scan("__inputs/"))).toEqual([]);
      const alarms = await Array.fromAsync(last.client.scan("__timers/"));
      expect(alarms.map(({ key, value }) => [key, ...Object.keys(JSON.parse(value))])).toEqual([
        ["__timers/chats/created-again", "remind"],
        ["__timers/chats/set", "remind"],
      ]);
    },
    TIMEOUT_MS,
  );

  test.each([
    ["the last release", "the last release"],
    ["the last release", "today"],
    ["today", "the last release"],
    ["today", "today"],
  ])(
    "in a mixed cluster with a leader of %s and a worker at a node of %s, a step stores its activity or fails whole",
    async (leading, attached) => {
      const database = await newDatabase();
      const binaries = [BINARY, await LAST_RELEASE.binary()];
      if (leading !== "today") binaries.reverse();
      const nodes = [];
      for (const binary of binaries) nodes.push(await startNode(binary, database));
      const [today, old] = (leading === "today" ? nodes : nodes.reverse()) as [Node, Node];
      const worker = await startWorker((attached === "today" ? today : old).url, "repaired");
      const ids = Array.from({ length: 24 }, (_, i) => `${i}`);
      const ownerOf = async (id: string) => (await today.client.inspectActor(`chats/${id}`)).owner;
      await until("both nodes own their keys", async () => {
        const found = await Promise.all(ids.map(ownerOf));
        return !found.includes(null) && new Set(found).size === 2;
      });
      const errors = await Promise.all(
        ids.map((id) => today.call(id, "start", "running", LENGTH).then(() => null, String)),
      );
      // A step needs today's code at the worker's node, and at the key's owner.
      expect([errors.includes(null), errors.some(Boolean)]).toEqual([attached === "today", true]);
      await end("SIGTERM", worker);
      await end("SIGTERM", old.process);

      await startWorker(today.url, "repaired");
      await until("all activities have ended", async () => (await today.activities()).length === 0);
      const whole = { started: 1, done: [`running ${LENGTH}`], fired: [] };
      expect(await Promise.all(ids.map(today.stateOf))).toEqual(
        errors.map((error) => (error === null ? whole : null)),
      );
    },
    TIMEOUT_MS,
  );
});

type Node = Awaited<ReturnType<typeof startNode>>;
