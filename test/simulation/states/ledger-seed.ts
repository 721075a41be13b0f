import { HedgerowError } from "../../../src/errors.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import type { Alarms } from "../../../src/actors/alarms/alarms.ts";
import type { ListedAlarm } from "../../../src/actors/alarms/listed-alarm.ts";
import { SHARDS } from "../attach/grant-checker.ts";
import { RECOVERY_MS } from "../attach/progress-checker.ts";
import { Story } from "../scenarios/world.ts";
import { isUp, type SimulatedNode } from "../world/cluster.ts";
import { injectFaults } from "../world/faults.ts";
import { Tempo } from "../world/tempo.ts";
import { besideNodes, type Deployment, ON_WORKERS, type Service } from "./deployment.ts";
import { injectOwnerFaults } from "./faults.ts";
import { KEYS, PREFIX } from "./handlers.ts";
import { DOOMED_NAME, type Ledger, type LedgerCall, ledgerRunner, NAMES } from "./ledger-actor.ts";
import { LedgerOperators } from "./ledger-operator.ts";

/** Mean milliseconds between two calls. */
const PAUSE_MS = 80;
/** The delay of the last alarms, and the time within which they must have fired. */
const LAST_ALARM_MS = { delay: 500, fired: 2_000 } as const;
/** Milliseconds that the handler of an operator's alarm takes, and the time for the last attempts of those alarms. */
const OPERATED_MS = { handler: 200, last: 8_000 } as const;
/** Milliseconds ahead that only a jumped clock explains. No pause between attempts is that long. */
const JUMPED_MS = 1_800_000;

type Callers = "calls" | "calls and operators";

export interface LedgerRun {
  readonly seed: number;
  readonly violations: readonly string[];
  /** Calls with a reply, those of them that also had an unknown outcome, and alarms that have fired. */
  readonly counts: Readonly<Record<"replied" | "settled" | "fired", number>>;
  /** null without operators. */
  readonly operated: LedgerOperators["counts"] | null;
}

interface SentCall extends LedgerCall {
  readonly key: string;
  readonly replies: string[];
  wasUnknown: boolean;
}

/**
 * Sends calls with an id under faults, each several times. They set and cancel named alarms, beside one that always fails.
 * Nodes run the handlers in odd seeds, and attached processes in even seeds. Operators retry, set and cancel alarms too.
 */
export function runLedgerSeed(
  seed: number,
  faultsMs = 20_000,
  callers: Callers = "calls",
): LedgerRun {
  return runLedgers(besideNodes(seed % 2 === 0), seed, faultsMs, callers);
}

/** Like `runLedgerSeed`, but workers run the handlers. Operators take part in even seeds. */
export function runLedgerSeedOnWorkers(seed: number, faultsMs = 20_000): LedgerRun {
  const callers = seed % 2 === 0 ? "calls and operators" : "calls";
  return runLedgers(ON_WORKERS, seed, faultsMs, callers);
}

function runLedgers(
  deployment: Deployment,
  seed: number,
  faultsMs: number,
  callers: Callers,
): LedgerRun {
  const story = new LedgerStory(seed, deployment, callers);
  const { cluster, service, calls } = story;
  const untilMs = story.now + faultsMs;
  void story.sendToEach(DOOMED_NAME, 1);
  story.sendUntil(untilMs);
  const operators = callers === "calls" ? null : new LedgerOperators(cluster);
  operators?.operateUntil(untilMs);
  const tempo = new Tempo(cluster.scheduler, cluster.prng.fork(), 0);
  injectFaults(cluster, untilMs, tempo, true);
  injectOwnerFaults(cluster, untilMs);
  service.injectFaults(untilMs, tempo);
  cluster.scheduler.runUntil(untilMs);

  cluster.heal();
  story.pass(1); // the last processes restart
  service.start();
  story.pass(RECOVERY_MS);
  story.alignClocks();
  story.value(Promise.all(calls.map((call) => story.send(call, 15_000))));
  const unanswered = calls.filter(({ replies }) => replies.length === 0);
  if (operators !== null) story.retryAllAlarms();
  for (const name of NAMES) story.value(story.sendToEach(name, LAST_ALARM_MS.delay));
  story.pass(LAST_ALARM_MS.fired);

  const ledgers = new Map(KEYS.map((key) => [key, story.ledgerOf(key)]));
  const violations = [
    ...unanswered.map(({ id }) => `after the faults ${id} got no reply`),
    ...calls.flatMap((call) => callViolations(call, ledgers.get(call.key) as Ledger)),
    ...[...ledgers].flatMap(([key, ledger]) =>
      alarmViolations(key, ledger, story.storedNames(key)),
    ),
    ...[...ledgers].flatMap(
      ([key, ledger]) => operators?.violationsOf(key, ledger, story.namesAhead(key)) ?? [],
    ),
  ];
  const replied = calls.filter(({ replies }) => replies.length > 0);
  const settled = replied.filter(({ wasUnknown }) => wasUnknown).length;
  const fired = [...ledgers.values()].reduce((sum, ledger) => sum + ledger.fired, 0);
  const counts = { replied: replied.length, settled, fired };
  return { seed, violations, counts, operated: operators?.counts ?? null };
}

function callViolations({ id, replies }: SentCall, { calls }: Ledger): string[] {
  const position = calls.indexOf(id);
  if (position !== calls.lastIndexOf(id)) return [`50 doubled: ${id}`];
  if (replies.length > 0 && position < 0) return [`50 lost: ${id}`];
  return replies.every((reply) => reply === `${position}`) ? [] : [`50 other result: ${id}`];
}

/** `stored` has the names of the key's stored alarms. */
function alarmViolations(key: string, { pending, misfired }: Ledger, stored: string[]): string[] {
  const unfired = Object.keys(pending).filter((name) => name !== DOOMED_NAME);
  return [
    ...misfired.map((name) => `49 misfired: ${name} of ${key}`),
    ...unfired.map((name) => `49 not on time: ${name} of ${key}`),
    ...(stored.includes(DOOMED_NAME) ? [] : [`49 lost: ${DOOMED_NAME} of ${key}`]),
  ];
}

class LedgerStory extends Story {
  readonly calls: SentCall[] = [];
  readonly service: Service;
  readonly #prng = this.cluster.prng.fork();

  constructor(seed: number, { flags, hasProcesses, serviceOf }: Deployment, callers: Callers) {
    const work = () =>
      new Promise<void>(
        (resolve) => void this.cluster.scheduler.after(OPERATED_MS.handler, resolve),
      );
    const newRunner = () => ledgerRunner(work, callers === "calls and operators");
    const configure = () => ({
      sharding: { shards: SHARDS, placement: "rendezvous" as const },
      statePrefixes: [PREFIX],
      stepRunner: hasProcesses ? undefined : newRunner(),
    });
    super({ generations: true, drift: true, ...flags, configure }, seed);
    this.service = serviceOf(this.cluster, newRunner);
    this.service.start();
  }

  /** Sets all nodes to the latest time of day. A leader whose clock is behind notifies that much later. */
  alignClocks(): void {
    const machines = this.cluster.nodes.map(({ machine }) => machine);
    const latest = Math.max(...machines.map((machine) => machine.wallMicros()));
    for (const machine of machines)
      this.cluster.jump(machine, (latest - machine.wallMicros()) / 1e3);
  }

  /** Sends random calls. A third of them repeat an earlier one, which may still be on its way. */
  sendUntil(untilMs: number): void {
    const prng = this.#prng;
    if (this.now >= untilMs) return;
    const delayMs = prng.chance(0.2) ? null : 1 + prng.int(3_000);
    const call = prng.chance(0.3)
      ? prng.pick(this.calls.slice(-20))
      : this.#newCall(prng.pick(KEYS), prng.pick(NAMES), delayMs);
    void this.send(call, prng.pick([prng.between(10, 300), 3_000, 15_000]));
    this.cluster.scheduler.after(prng.between(0, 2 * PAUSE_MS), () => this.sendUntil(untilMs));
  }

  sendToEach(name: string, delayMs: number): Promise<unknown> {
    return Promise.all(KEYS.map((key) => this.send(this.#newCall(key, name, delayMs), 15_000)));
  }

  async send(call: SentCall, timeoutMs: number): Promise<void> {
    const { id, key, name, delayMs } = call;
    const running = this.cluster.nodes.filter((node) => isUp(node) && node.core.running);
    if (running.length === 0) return;
    const { messages } = this.#prng.pick(running).core.owners;
    try {
      call.replies.push(
        textOf(await messages.send(key, JSON.stringify({ id, name, delayMs }), { id, timeoutMs })),
      );
    } catch (error) {
      call.wasUnknown ||= HedgerowError.is(error, "outcome_unknown", "timeout");
    }
  }

  /** Faults may have failed an alarm, or given it a long pause. */
  retryAllAlarms(): void {
    this.value((this.#node.core.alarms as Alarms).admin.retry({ prefix: PREFIX, after: "" }, {}));
    this.pass(OPERATED_MS.last);
  }

  ledgerOf(key: string): Ledger {
    const [entry] = this.value(this.#node.core.log.get(key));
    return JSON.parse(entry?.value ?? "");
  }

  storedNames(key: string): string[] {
    return this.#alarmsOf(key).map(({ name }) => name);
  }

  /**
   * The names of the key's alarms whose first attempt is not yet due. That includes an alarm whose only attempt began on a
   * clock that had jumped an hour ahead: it waits for its time again, and a retry of all alarms skips it.
   */
  namesAhead(key: string): string[] {
    const now = this.#node.machine.wallMicros() / 1e3;
    const ahead = this.#alarmsOf(key).filter(
      ({ at, attempts }) => attempts <= 1 && (at ?? 0) > now + attempts * JUMPED_MS,
    );
    return ahead.map(({ name }) => name);
  }

  #alarmsOf(key: string): ListedAlarm[] {
    const query = { prefix: key, after: "", phases: [], limit: 0 };
    return this.value((this.#node.core.alarms as Alarms).admin.list(query, {})).alarms;
  }

  get #node(): SimulatedNode {
    return this.cluster.nodes.find((node) => isUp(node) && node.core.running) as SimulatedNode;
  }

  #newCall(key: string, name: string, delayMs: number | null): SentCall {
    const call = {
      id: `call-${this.calls.length}`,
      key,
      name,
      delayMs,
      replies: [],
      wasUnknown: false,
    };
    this.calls.push(call);
    return call;
  }
}
