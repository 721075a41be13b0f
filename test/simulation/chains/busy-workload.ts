import { create } from "@bufbuild/protobuf";
import { timestampFromMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../../../src/errors.ts";
import { OwnedActorService } from "../../../src/gen/hedgerow/v1/actors_pb.ts";
import { ChangeAlarmRequestSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import type { Core } from "../../../src/node/core.ts";
import { withPassedCallers } from "../../../src/owners/callers.ts";
import { UNKNOWN_METHOD } from "../../../src/portable/values/actor-arguments.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { isUp, type SimulatedCluster } from "../world/cluster.ts";
import type { Prng } from "../world/prng.ts";
import { type BusyActors, PLAIN_PREFIX, PURE_PREFIX } from "./busy-actors.ts";
import type { ChainCall, ChainVerb, OperatorCall, Sending } from "./history.ts";

export const BUSY_KEYS = [`${PURE_PREFIX}0`, `${PURE_PREFIX}1`, `${PLAIN_PREFIX}0`] as const;
export const LONGEST_TIMEOUT_MS = 15_000;
/** The nodes' limit of a message and of its reply. */
export const MAX_MESSAGE_BYTES = 128 * 1024;

const VERBS: readonly ChainVerb[] = [
  ...(["read", "read", "write", "write", "set", "set", "set"] as const),
  ...(["start", "start", "cancel", "cancel", "reject", "throw"] as const),
];
/** Each of these ends a chain or makes it run again, so a burst has at most one. */
const RARE_VERBS: readonly ChainVerb[] = ["delete", "put", "largeState", "largeReply"];
/** A burst has this many calls of one key at most, within this many milliseconds. */
const BURST = { calls: 24, ms: 60 } as const;
/** Mean milliseconds between two bursts. */
const PAUSE_MS = 250;
/** Maximum milliseconds of a handler. Some chains reach their bound in time. */
const MAX_WORK_MS = 6;
/** The process finds the first reply too large. Only the owner refuses the second, which no record of an id can take. */
const LARGE_REPLY_BYTES = { withoutId: MAX_MESSAGE_BYTES + 1, withId: 65 * 1024 } as const;
/** Operators set alarms to times after this one, which no simulated clock reaches. */
const DISTANT_TIME_MS = Date.UTC(2030, 0, 1);
/** The errors after which a step may have been stored. */
const UNKNOWN_CODES: readonly string[] = ["timeout", "canceled", "outcome_unknown", "stopped"];
const NOT_DONE_CODES: readonly string[] = [
  "no_handler",
  "conflict",
  "moved",
  "unavailable",
  "overloaded",
  "too_large",
];

/** Bursts of calls from all nodes to a few keys. Half of the calls have an id, and some of those are sent twice. */
export class BusyWorkload {
  readonly calls: ChainCall[] = [];
  readonly operatorCalls: OperatorCall[] = [];
  readonly violations: string[] = [];
  readonly #prng: Prng;

  /** `isImpatient`: some callers have timeouts that end within a chain. */
  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly actors: BusyActors,
    private readonly isImpatient: boolean,
  ) {
    this.#prng = cluster.prng.fork();
    // Like a message without an id, an operator's change is sent only once.
    cluster.network.neverRepeated.add(OwnedActorService.method.changeOwnedAlarm.name);
  }

  get hasEnded(): boolean {
    return this.calls.every(({ sendings }) => sendings.every(({ endedAt }) => endedAt < Infinity));
  }

  start(untilMs: number): void {
    const { scheduler } = this.cluster;
    if (scheduler.now >= untilMs) return;
    const key = this.#prng.pick(BUSY_KEYS);
    const kind = this.#prng.int(8);
    if (kind === 0) this.sendSlowBurst(key, this.#prng.between(5, 30));
    else if (kind <= 2) this.#sendReadBurst(key);
    else this.#sendMixedBurst(key);
    scheduler.after(this.#prng.between(0, 2 * PAUSE_MS), () => this.start(untilMs));
  }

  /** Sends a burst at once, whose last call kills its process. */
  sendFatalBurst(key: string): void {
    for (const verb of [...this.#randomVerbs(), "kill" as const])
      void this.#send(this.#newCall(key, verb, false));
  }

  /** Sends this many reads at once. Their handlers take no time. */
  sendFlood(
    key: string,
    count: number,
    sizes: Partial<Pick<ChainCall, "messageBytes" | "replyBytes">> = {},
  ): void {
    const fields = { ...sizes, method: "run", workMs: 0, isNested: false } as const;
    for (let i = 0; i < count; i++) void this.#send(this.#newCall(key, "read", false, fields));
  }

  /** Sends slow writes at once, whose chains reach their bound in time. Two in three have this timeout. */
  sendSlowBurst(key: string, timeoutMs: number): void {
    const fields = { method: "run", workMs: MAX_WORK_MS, isNested: false } as const;
    for (let i = 0; i < BURST.calls / 2; i++)
      void this.#send(
        this.#newCall(key, "write", false, fields),
        i % 3 === 0 ? LONGEST_TIMEOUT_MS : timeoutMs,
      );
  }

  /** Writes each key once. Resolves to the keys without a reply. */
  async writeEach(): Promise<string[]> {
    const calls = BUSY_KEYS.map((key) => this.#newCall(key, "write", false, { method: "run" }));
    await Promise.all(calls.map((call) => this.#send(call, LONGEST_TIMEOUT_MS)));
    return calls.filter(({ sendings }) => sendings[0]?.outcome !== "replied").map(({ key }) => key);
  }

  #sendMixedBurst(key: string): void {
    const prng = this.#prng;
    for (const verb of [...this.#randomVerbs(), prng.pick(RARE_VERBS)]) {
      const call = this.#newCall(key, verb, verb !== "put" && prng.chance(0.5));
      this.#schedule(() => this.#send(call));
      if (call.hasId && prng.chance(0.3)) this.#schedule(() => this.#send(call));
    }
    if (prng.chance(0.5)) this.#schedule(() => this.#operate(key));
  }

  /** Its chains commit nothing, so only their check of the version notices the direct write. */
  #sendReadBurst(key: string): void {
    for (const verb of [...Array<ChainVerb>(BURST.calls / 2).fill("read"), "put" as const])
      this.#schedule(() => this.#send(this.#newCall(key, verb, false)));
  }

  #schedule(send: () => Promise<void>): void {
    this.cluster.scheduler.after(this.#prng.between(0, BURST.ms), () => void send());
  }

  #randomVerbs(): ChainVerb[] {
    const length = 2 + this.#prng.int(BURST.calls - 1);
    return Array.from({ length }, () => this.#prng.pick(VERBS));
  }

  #newCall(key: string, verb: ChainVerb, hasId: boolean, given?: Partial<ChainCall>): ChainCall {
    const prng = this.#prng;
    const call: ChainCall = {
      ...{ name: `call-${this.calls.length}`, key, verb, hasId, sendings: [] },
      method: prng.chance(0.1) ? "added" : "run",
      delayMs: prng.pick([0, prng.int(BURST.ms), prng.int(1_000)]),
      workMs: prng.pick([0, prng.between(0, MAX_WORK_MS)]),
      isNested: prng.chance(0.04),
      messageBytes: 0,
      replyBytes: verb === "largeReply" ? LARGE_REPLY_BYTES[hasId ? "withId" : "withoutId"] : 0,
      ...given,
    };
    this.calls.push(call);
    return call;
  }

  #randomTimeoutMs(): number {
    const prng = this.#prng;
    if (!this.isImpatient) return LONGEST_TIMEOUT_MS;
    return prng.pick([prng.between(10, 300), 3_000, 6_000, LONGEST_TIMEOUT_MS]);
  }

  /** A node that runs; undefined if none does. */
  #randomCore(): Core | undefined {
    return this.#prng.pick(this.cluster.nodes.filter((node) => isUp(node) && node.core.running))
      ?.core;
  }

  async #send(call: ChainCall, timeoutMs = this.#randomTimeoutMs()): Promise<void> {
    const { scheduler } = this.cluster;
    const core = this.#randomCore();
    if (core === undefined) return;
    const sentAt = scheduler.now;
    const sending: Sending = { sentAt, timeoutMs, endedAt: Infinity, outcome: "unknown" };
    call.sendings.push(sending);
    const end = await (call.verb === "put"
      ? this.#put(core, call)
      : this.#call(core, call, timeoutMs));
    Object.assign(sending, end, { endedAt: scheduler.now });
  }

  async #call({ owners }: Core, call: ChainCall, timeoutMs: number): Promise<Partial<Sending>> {
    const { key, method, hasId, sendings, ...order } = call;
    const { name, isNested, messageBytes } = order;
    const data = JSON.stringify({ method, args: [JSON.stringify(order)] }).padEnd(messageBytes);
    const send = () => owners.messages.send(key, data, { timeoutMs, ...(hasId && { id: name }) });
    try {
      const reply = await withPassedCallers(isNested ? "outer=others/1" : "", undefined, send);
      return { outcome: "replied", run: JSON.parse(textOf(reply)).trimEnd() };
    } catch (thrown) {
      const error = HedgerowError.from(thrown);
      return { ...this.#endOf(name, error), error: `${error.code}: ${error.message}` };
    }
  }

  #put({ log }: Core, call: ChainCall): Promise<Partial<Sending>> {
    const { id, value } = this.actors.beginPut(call);
    return log.put(call.key, value, { id }).then(
      () => ({ outcome: "replied", run: id }),
      (error: unknown) => ({ outcome: "unknown", error: String(error) }),
    );
  }

  async #operate(key: string): Promise<void> {
    const alarmAt = DISTANT_TIME_MS + this.operatorCalls.length;
    this.operatorCalls.push({ key, alarmAt, sentAt: this.cluster.scheduler.now });
    const change = { case: "set", value: timestampFromMs(alarmAt) } as const;
    const request = create(ChangeAlarmRequestSchema, { key, change });
    try {
      await this.#randomCore()?.actors.changeAlarm(request, { timeoutMs: LONGEST_TIMEOUT_MS });
    } catch (error) {
      // The commits show whether it was stored.
      if (!HedgerowError.is(error) || error.code === "internal")
        this.violations.push(`an operator's call of ${key} ended with ${error}`);
    }
  }

  #endOf(name: string, { code, message, rejection }: HedgerowError): Partial<Sending> {
    if (rejection?.code === UNKNOWN_METHOD) return { outcome: "not done" };
    if (code === "rejected") return { outcome: "rejected", run: rejection?.text };
    if (code === "handler_failed") {
      const run = /run-\d+/.exec(message)?.[0]; // none if its process has died, or beyond a limit
      return run === undefined ? { outcome: "not done" } : { outcome: "failed", run };
    }
    if (NOT_DONE_CODES.includes(code) || (code === "timeout" && message.includes("not started")))
      return { outcome: "not done" };
    if (!UNKNOWN_CODES.includes(code))
      this.violations.push(`${name} ended with ${code}: ${message}`);
    return { outcome: "unknown" };
  }
}
