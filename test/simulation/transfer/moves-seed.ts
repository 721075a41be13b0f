import type { KeyStep } from "../../../src/api/key-states.ts";
import { jsonOf } from "../../../src/portable/messages/message-data.ts";
import {
  ALARM_ROWS,
  NAMED_ALARM_ROWS,
  parseAlarm,
  parseNamedAlarms,
  type StoredAlarm,
} from "../../../src/actors/alarms/stored-alarm.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { RECOVERY_MS } from "../attach/progress-checker.ts";
import { Story } from "../scenarios/world.ts";
import type { Ledger, LedgerCall } from "../states/ledger-actor.ts";
import { isUp } from "../world/cluster.ts";
import { injectFaults } from "../world/faults.ts";
import { Tempo } from "../world/tempo.ts";
import { Operator } from "./operator.ts";

const PREFIX = "subs/";
/** Enough actors for several batches. The alarms of the first half call the second half. */
const ACTORS = 80;
const KEYS = Array.from({ length: ACTORS }, (_, i) => `${PREFIX}${String(i).padStart(2, "0")}`);
/** The empty name is the alarm without a name. */
const NAMES = ["", "remind", "renew"] as const;
/** Alarms that are due at the import, due within an hour, and due later. null cancels one. */
const DELAYS_MS = [2_000, 6_000, 20_000, 1_800_000, 86_400_000, null] as const;
/** Milliseconds from the export to the import into another cluster. */
const MOVE_MS = 15_000;
const FAULTS_MS = 6_000;
/** Mean milliseconds between two calls. */
const PAUSE_MS = 60;

interface Call extends LedgerCall {
  readonly key: string;
}

export interface MovesRun {
  readonly seed: number;
  readonly violations: readonly string[];
  /** Alarms that fired after the export, and actors that no warning names. */
  readonly counts: Readonly<Record<"fired" | "unnamed", number>>;
}

/**
 * Exports running actors under faults, and imports them. By the seed's remainder of 3, the target is 0: the same cluster,
 * with `--replace`; 1: a new cluster that nobody calls yet; 2: a new cluster that already gets calls and their retries.
 */
export function runMovesSeed(seed: number): MovesRun {
  const isRestore = seed % 3 === 0;
  const calls = new Map<string, Call>();
  const source = new MovesStory(seed, calls);
  source.value(Promise.all(KEYS.flatMap((key) => NAMES.map((name) => source.sendNew(key, name)))));
  source.disturb(FAULTS_MS, true);
  source.pass(FAULTS_MS / 2);
  const file = source.operator.export(seed % 2 === 0 ? "" : PREFIX);
  const exported = ledgersOf(file);

  const target = isRestore ? source : new MovesStory(seed + 1, calls, source.now + MOVE_MS);
  const isQuiet = seed % 3 === 1;
  if (isRestore) target.pass(FAULTS_MS / 2);
  const faultsEnd = target.disturb(FAULTS_MS, !isQuiet);
  target.pass(1_000);
  target.operator.import(file, isRestore);
  if (isQuiet) target.operator.import(file); // a repetition changes nothing
  target.pass(Math.max(0, faultsEnd - target.now));
  target.cluster.heal();
  target.pass(RECOVERY_MS);
  const retried = [...calls.values()];
  target.value(Promise.all(retried.map((call) => target.send(call, 30_000))));

  const { remarks } = target.operator;
  const rows = new Map(target.cluster.database.logRows().map(({ key, value }) => [key, value]));
  const counts = { fired: 0, unnamed: 0 };
  const violations = KEYS.flatMap((key) => {
    if (remarks.includes(`"${key}" exists with another value`))
      return isQuiet && !target.hasClockJumped ? [`an imported alarm created ${key}`] : [];
    const [before, after] = [
      exported.get(key) as Ledger,
      JSON.parse(rows.get(key) ?? "") as Ledger,
    ];
    const keepsIds = remarks.includes(`"${key}" keeps the ids`);
    counts.fired += after.fired - before.fired;
    if (!keepsIds) counts.unnamed++;
    const ids = keepsIds ? [] : retried.filter((call) => call.key === key).map(({ id }) => id);
    return [
      ...callViolations(before, after, ids),
      ...alarmViolations(after, storedAlarms(key, rows), isRestore),
    ].map((violation) => `${violation} of ${key}`);
  });
  return { seed, violations: [...violations, ...target.wrong], counts };
}

/** Each of `ids` was retried after the import. */
function callViolations(before: Ledger, { calls }: Ledger, ids: readonly string[]): string[] {
  const isContinued = before.calls.every((id, i) => calls[i] === id);
  return [
    ...(isContinued ? [] : ["lost state"]),
    ...calls.filter((id, i) => calls.indexOf(id) < i).map((id) => `doubled call ${id}`),
    ...ids.filter((id) => !calls.includes(id)).map((id) => `swallowed call ${id}`),
  ];
}

/** After a restore an actor may also have the alarms of its former state. */
function alarmViolations(
  { pending, misfired }: Ledger,
  stored: ReadonlyMap<string, StoredAlarm>,
  isRestore: boolean,
): string[] {
  const lost = Object.keys(pending).filter((name) => {
    const alarm = stored.get(name);
    return alarm === undefined || isPostponed(alarm);
  });
  const unwanted = [...misfired, ...stored.keys().filter((name) => !(name in pending))];
  return [
    ...lost.map((name) => `lost alarm "${name}"`),
    ...(isRestore ? [] : unwanted.map((name) => `unwanted alarm "${name}"`)),
  ];
}

/** A clock that jumps by an hour begins an attempt of a postponed alarm. It keeps the import's error, and is retried as usual. */
function isPostponed({ error = "", attempts = 0 }: StoredAlarm): boolean {
  return error.includes("import") && attempts === 0;
}

/** `rows` has the newest value of each key, which is empty for a tombstone. */
function storedAlarms(key: string, rows: ReadonlyMap<string, string>): Map<string, StoredAlarm> {
  const [plain, named] = [rows.get(ALARM_ROWS + key), rows.get(NAMED_ALARM_ROWS + key)];
  const alarms = new Map(named ? parseNamedAlarms(named) : []);
  return plain ? alarms.set("", parseAlarm(plain)) : alarms;
}

function ledgersOf(file: string): Map<string, Ledger> {
  const entries: { key?: string; value: string }[] = Bun.JSONL.parse(file) as [];
  return new Map(
    entries.flatMap(({ key = "", value }) =>
      key.startsWith(PREFIX) ? [[key, JSON.parse(value)]] : [],
    ),
  );
}

function changeAlarm(ledger: Ledger, step: KeyStep<null>, name: string, delayMs: number | null) {
  if (delayMs === null) {
    delete ledger.pending[name];
    step.cancelAlarm(name || undefined);
  } else {
    const at = step.time.getTime() + delayMs;
    ledger.pending[name] = at;
    step.setAlarmAt(new Date(at), name || undefined);
  }
}

/** An alarm's step sets a name, and calls another actor, which sets or cancels one. */
function relayRunner(relay: (call: Call) => Promise<void>) {
  const fire = (name: string) => async (ledger: Ledger, step: KeyStep<null>) => {
    const at = ledger.pending[name];
    if (at === undefined) return void ledger.misfired.push(name);
    delete ledger.pending[name];
    ledger.fired++;
    if (name === "") changeAlarm(ledger, step, "remind", 1_800_000);
    const key = KEYS[KEYS.indexOf(step.key) + ACTORS / 2];
    const delayMs = at % 2 === 0 ? null : 86_400_000;
    if (key !== undefined) await relay({ key, id: `${name}@${at}`, name: "renew", delayMs });
  };
  const keyState = {
    initial: { calls: [], pending: {}, fired: 0, misfired: [], operated: {} } satisfies Ledger,
    onAlarm: fire(""),
    alarms: { remind: { run: fire("remind") }, renew: { run: fire("renew") } },
    onMessage(ledger: Ledger, data: Uint8Array, step: KeyStep<null>) {
      const { id, name, delayMs } = jsonOf(data) as LedgerCall;
      changeAlarm(ledger, step, name, delayMs);
      ledger.calls.push(id);
    },
  };
  return stepRunnerOf({ keyStates: { [PREFIX]: keyState } });
}

class MovesStory extends Story {
  readonly operator = new Operator(this);
  readonly #prng = this.cluster.prng.fork();
  readonly #faults: ReadonlyMap<string, number>[] = [];

  /** `calls` has the calls to all clusters, by key and id. `aheadMs` sets the wall clocks. */
  constructor(
    seed: number,
    private readonly calls: Map<string, Call>,
    aheadMs = 0,
  ) {
    const stepRunner = relayRunner((call) => this.send(call, 3_000));
    const sharding = { shards: 5, placement: "rendezvous" as const };
    const configure = () => ({ sharding, statePrefixes: [PREFIX], stepRunner });
    super({ generations: true, configure }, seed);
    const { nodes, databaseMachine } = this.cluster;
    for (const machine of [databaseMachine, ...nodes.map((node) => node.machine)])
      machine.jump(aheadMs);
    this.settledLeader();
    this.pass(1_500); // the shards settle
  }

  /** A clock that jumps by an hour fires the postponed alarms. */
  get hasClockJumped(): boolean {
    return this.#faults.some((counts) => counts.has("wall clock jump"));
  }

  /** Starts faults, and optionally calls. Returns the time of their end. */
  disturb(forMs: number, hasCalls: boolean): number {
    const { cluster } = this;
    const untilMs = this.now + forMs;
    const tempo = new Tempo(cluster.scheduler, this.#prng, 0);
    this.#faults.push(injectFaults(cluster, untilMs, tempo, false));
    if (hasCalls) this.#sendUntil(untilMs);
    return untilMs;
  }

  sendNew(key: string, name: string): Promise<void> {
    const delayMs = this.#prng.pick(DELAYS_MS);
    return this.send({ key, id: `call-${this.calls.size}`, name, delayMs }, 3_000);
  }

  async send(call: Call, timeoutMs: number): Promise<void> {
    const { key, id } = call;
    this.calls.set(`${key} ${id}`, call);
    const running = this.cluster.nodes.filter((node) => isUp(node) && node.core.running);
    if (running.length === 0) throw new Error("no node runs");
    const { messages } = this.#prng.pick(running).core.owners;
    const sent = messages.send(key, JSON.stringify(call), { id, timeoutMs });
    // The sending node may crash.
    const { promise: timeout, reject } = Promise.withResolvers<never>();
    this.cluster.scheduler.after(timeoutMs + 1, () => reject(new Error("no response")));
    await Promise.race([sent, timeout]);
  }

  /** Half of the calls repeat an earlier one. */
  #sendUntil(untilMs: number): void {
    const prng = this.#prng;
    if (this.now >= untilMs) return;
    const sent = prng.chance(0.5)
      ? this.send(prng.pick([...this.calls.values()]), 3_000)
      : this.sendNew(prng.pick(KEYS), prng.pick(NAMES));
    sent.catch(() => {}); // each call is retried after the faults
    this.cluster.scheduler.after(prng.between(0, 2 * PAUSE_MS), () => this.#sendUntil(untilMs));
  }
}
