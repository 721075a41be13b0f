import type { KeyStep } from "../../../src/api/key-states.ts";
import { HedgerowError } from "../../../src/errors.ts";
import type { Log } from "../../../src/keys/log.ts";
import { CALL_ROWS } from "../../../src/keys/read/prefix-rules.ts";
import { duePrefix } from "../../../src/keys/expiry/due-rows.ts";
import type { Core } from "../../../src/node/core.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { DUE_PREFIX } from "../../../src/store/reserved-names.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { HOUR_MS, MINUTE_MS } from "../scenarios/lifetime-kit.ts";
import { Story } from "../scenarios/world.ts";
import { type ClusterOptions, isUp } from "../world/cluster.ts";
import { injectFaults } from "../world/faults.ts";
import type { Prng } from "../world/prng.ts";
import { Tempo } from "../world/tempo.ts";
import { Operator } from "../transfer/operator.ts";

/** The markers. Each name has the first, and each value the second. */
const [NAME, VALUE] = ["SECRET-NAME", "SECRET-VALUE"];
const [PLAIN, ACTORS] = ["people/", "subs/"];
/** The last key is too long for the key of its due row. */
const SUFFIXES = [`${NAME}/1`, `${NAME}/2`, `${NAME}/2/x`, NAME.padEnd(200, "x")];
const IMPORTED_ACTOR = `${ACTORS}${NAME}/imported-1`;
const LOCK = `locks/${NAME}`;
const LEASE_MS = 5_000;
const WRITES_MS = 70_000;
/** A late copy of a write is valid for at most 45 s. One that arrived after the purge would be a new write. */
const LATE_COPIES_MS = 50_000;
/** The erasure's minute begins again in each term. An id with a short ttl expires within this time too. */
const HIDDEN_MS = 2 * MINUTE_MS;
/** The hour of a tombstone, and the pauses of the leader's loops. */
const TOMBSTONES_MS = HOUR_MS + 15 * MINUTE_MS;

export interface ErasureRun {
  readonly seed: number;
  readonly violations: readonly string[];
  /** The kinds of rows that had a marker before the purge, by the beginning of their keys. */
  readonly marked: ReadonlySet<string>;
}

/**
 * Stores markers through each feature under faults, purges their keys, and searches the database after each delay. Odd
 * seeds clean old versions, and in even seeds the ids outlast the run. Half of each retire the state prefix after the purge.
 * If the actors are erased, not even their ids may stay.
 */
export function runErasureSeed(
  seed: number,
  store?: ClusterOptions["store"],
  actors: "purged" | "erased" = "purged",
): ErasureRun {
  const isOdd = seed % 2 === 1;
  const story = new ErasureStory(seed, isOdd, store);
  story.writeUnderFaults(isOdd ? 20_000 : 86_400_000);
  story.pass(LATE_COPIES_MS);

  story.injectFaults(MINUTE_MS + 20_000);
  story.purgeKeys(actors);
  story.pass(MINUTE_MS + 20_000);
  story.heal();
  if (seed % 4 >= 2) story.retireStatePrefix();
  story.pass(HIDDEN_MS);
  const replies = actors === "erased" ? story.rowsWith(btoa(VALUE)) : [];
  const values = [...story.rowsWith(VALUE), ...replies].map((key) => `a value stays in ${key}`);

  story.leaveOneNode();
  story.pass(TOMBSTONES_MS);
  const isLiveId = (key: string) =>
    !isOdd &&
    actors === "purged" &&
    [CALL_ROWS, duePrefix("ttl") + CALL_ROWS].some((root) => key.startsWith(root));
  const names = story.rowsWith(NAME).filter((key) => !isLiveId(key));
  const violations = [...values, ...names.map((key) => `a name stays in ${key}`), ...story.wrong];
  return { seed, violations, marked: story.marked };
}

function kindOf(key: string): string {
  const end = key.indexOf("/", key.startsWith(DUE_PREFIX) ? DUE_PREFIX.length : 0);
  return key.slice(0, end + 1);
}

/** The words of a message say what its step does. Alarms fail with the marker, or end. */
function secretRunner() {
  const fire = (_: unknown, step: KeyStep<null>) => {
    if (step.key.endsWith("1")) throw new Error(VALUE);
  };
  const keyState = {
    initial: { address: VALUE, steps: 0 },
    onAlarm: fire,
    alarms: { renew: { run: fire } },
    onMessage(state: { steps: number }, data: Uint8Array, step: KeyStep<null>) {
      const word = textOf(data);
      state.steps++;
      if (word === "delete") step.delete();
      else if (word === "cancel") step.cancelAlarm("renew");
      else step.setAlarm(500, word === "named" ? "renew" : undefined);
      return VALUE;
    },
  };
  return stepRunnerOf({ keyStates: { [ACTORS]: keyState } });
}

/** Each stores a marker through one feature, or deletes one. */
function writesOf(core: Core, prng: Prng, idTtl: number): (() => Promise<unknown>)[] {
  const { log, locks, semaphores, owners } = core;
  const [key, other] = [PLAIN + prng.pick(SUFFIXES), `${PLAIN}${NAME}/checked`];
  const actor = ACTORS + prng.pick(SUFFIXES);
  const directWrite = prng.chance(0.2);
  const call = () =>
    owners.messages.send(actor, prng.pick(["plain", "named", "named", "cancel", "delete"]), {
      id: `${NAME}-${prng.id()}`,
      idTtl,
    });
  return [
    () => Promise.all(Array.from({ length: 5 }, () => log.put(key, VALUE, { directWrite }))),
    () => log.put(key, VALUE, { noAppend: true }),
    () => log.put(key, VALUE, { ttl: prng.pick(["2s", "365d"]), directWrite }),
    () => log.put(key, VALUE, { ephemeral: true }),
    () => log.writer.transact({ if: [{ key: other, version: "" }], put: [{ key, value: VALUE }] }),
    () =>
      log.writer.remove(prng.pick(["delete", "purge"]), prng.pick([key, actor]), { directWrite }),
    call,
    call,
    call,
    async () => (await locks.lock(LOCK).tryAcquire())?.release(),
    async () => (await semaphores.semaphore(NAME, 2).tryAcquire({ owner: VALUE }))?.release(),
  ];
}

function exportOfSecrets(): string {
  const actor = IMPORTED_ACTOR;
  const entries = [
    { key: `${PLAIN}${NAME}/imported`, value: VALUE },
    { key: actor, value: JSON.stringify({ address: VALUE, steps: 0 }) },
    { key: `__alarms/${actor}`, value: JSON.stringify({ error: VALUE }) },
    { key: `__timers/${actor}`, value: '{"renew":{"at":1}}' },
  ];
  const header = { format: "hedgerow-keys", version: 1, time: new Date(0) };
  return [header, ...entries, { end: true, count: entries.length }]
    .map((line) => `${JSON.stringify(line)}\n`)
    .join("");
}

class ErasureStory extends Story {
  readonly marked = new Set<string>();
  readonly #prng = this.cluster.prng.fork();

  constructor(seed: number, cleans: boolean, store: ClusterOptions["store"]) {
    const configure = () => ({
      sharding: { shards: 3, placement: "rendezvous" as const },
      statePrefixes: [ACTORS],
      stepRunner: secretRunner(),
      retention: cleans ? { keepVersions: 3, keepAgeMs: null } : null,
    });
    super({ leaseMs: LEASE_MS, generations: true, configure, store }, seed);
    this.settledLeader(MINUTE_MS);
  }

  writeUnderFaults(idTtlMs: number): void {
    const prng = this.#prng;
    const untilMs = this.now + WRITES_MS;
    const write = () => {
      if (this.now >= untilMs) return;
      const core = this.#anyCore;
      if (core !== undefined)
        prng
          .pick(writesOf(core, prng, idTtlMs))()
          .catch(() => {}); // faults fail many
      this.cluster.scheduler.after(prng.between(0, 400), write);
    };
    const fail = () => Promise.reject(new Error(VALUE));
    const ends = this.cluster.nodes.map(({ core }) => core.schedules.add(NAME, "* * * * *", fail));
    const noteKinds = () => {
      for (const key of this.rowsWith(NAME)) this.marked.add(kindOf(key));
    };
    for (let ms = 0; ms < WRITES_MS; ms += 5_000) this.cluster.scheduler.after(ms, noteKinds);
    write();
    this.injectFaults(WRITES_MS);
    this.pass(WRITES_MS / 2);
    new Operator(this).import(exportOfSecrets());
    this.pass(Math.max(0, untilMs - this.now));
    for (const end of ends) end();
    this.heal();
  }

  injectFaults(forMs: number): void {
    const { cluster } = this;
    injectFaults(cluster, this.now + forMs, new Tempo(cluster.scheduler, this.#prng, 0), false);
  }

  /** Waits for the longest fault, whose end would restart a node. */
  heal(): void {
    this.pass(6 * LEASE_MS);
    this.cluster.heal();
  }

  /** Purges the keys that a user would name, and deletes the schedule. Names no row of an alarm, id or schedule. */
  purgeKeys(actors: "purged" | "erased"): void {
    const purge = ({ writer }: Log, prefix: string) => writer.removePrefix("purge", prefix);
    for (const prefix of [PLAIN, ...(actors === "purged" ? [ACTORS] : [])])
      this.retry(({ log }) => purge(log, prefix));
    // An earlier call with an unknown outcome may have deleted the schedule.
    const ignoreUnknown = (error: unknown) =>
      HedgerowError.is(error, "not_found") || Promise.reject(error);
    this.retry(({ schedules }) => schedules.admin.delete(NAME).catch(ignoreUnknown));
    if (actors === "purged") return;
    for (const key of [...SUFFIXES.map((suffix) => ACTORS + suffix), IMPORTED_ACTOR])
      this.retry((core) => core.actors.erase(key, { timeoutMs: 15_000 }));
  }

  /** Waits for the restarted nodes first. They still declare the prefix, and would refuse to start after its removal. */
  retireStatePrefix(): void {
    this.until("all nodes run", MINUTE_MS, () =>
      this.cluster.nodes.every((node) => isUp(node) && node.core.running),
    );
    this.retry(({ log }) => log.statePrefixes.remove(ACTORS));
  }

  retry(call: (core: Core) => Promise<unknown>): void {
    for (const deadline = this.now + 5 * MINUTE_MS; this.now < deadline; this.pass(500)) {
      const core = this.#anyCore;
      if (core === undefined) continue;
      // The node may crash.
      const timeout = new Promise((_, reject) => this.cluster.scheduler.after(20_000, reject));
      if (this.outcome(Promise.race([call(core), timeout])).error === null) return;
    }
    throw new Error("the call never succeeds");
  }

  /** The others would only cost time. The leader changes once more. */
  leaveOneNode(): void {
    const last = this.follower();
    for (const node of this.cluster.nodes) if (node !== last) this.cluster.crash(node);
  }

  /** The keys of the rows of all tables that have the marker in any column. */
  rowsWith(marker: string): string[] {
    const { database } = this.cluster;
    const locks = [...database.locks.rows].map(([key, columns]) => ({ key, ...columns }));
    const rows = [...database.logRows(), ...locks];
    return rows.filter((row) => JSON.stringify(row).includes(marker)).map(({ key }) => key);
  }

  get #anyCore(): Core | undefined {
    return this.#prng.pick(this.cluster.nodes.filter((node) => isUp(node) && node.core.running))
      ?.core;
  }
}
