import type { Call } from "../case.ts";
import type { Command, RunnerEvent, RunnerProcess, Stimulus } from "../runner-process.ts";
import { type DecodedRequest, decodeRequest } from "../wire.ts";
import { type Cell, END_AT_MS, FAULT_AT_MS } from "./cells.ts";
import type { FakeCluster, Routed } from "./fake-cluster.ts";
import { callsOf, claimsOf } from "./fake-node.ts";

/** Requests in one moment that only a retry without a pause explains. */
const MAX_REQUESTS_AT_ONCE = 2_000;
/** Milliseconds between the two halves of a pod's acquisitions. So its claims are due at different times. */
const SECOND_HALF_AFTER_MS = 300;
/** A runner's clock may stop this many milliseconds before its target. */
const ROUNDING_MS = 0.01;
/** A request has its timeouts in whole milliseconds. */
const TIMEOUT_ROUNDING_MS = 1;
/** A call may wait this many milliseconds for its batch, while another call of the same moment leaves at once. */
const MAX_QUEUED_MS = 20;

interface OpenCall {
  /** The names of its claims. */
  readonly claims: readonly string[];
  /** A call in a batch ends at its own timeout, even if the batch stays open. */
  readonly endsAtMs: number;
}

interface OpenRequest extends Routed {
  readonly request: DecodedRequest;
  readonly calls: readonly OpenCall[];
  readonly sentAtMs: number;
}

export interface PodOptions {
  readonly name: string;
  readonly runner: RunnerProcess;
  readonly cell: Cell;
  readonly cluster: FakeCluster;
  /** Time of the first acquisitions. */
  readonly startMs: number;
  readonly history: string[];
}

/** One runner, whose program takes a cell's claims and keeps them. Each method throws if the client fails the cell. */
export class Pod {
  /** The runner's clock. Its events are all of this moment. */
  nowMs = 0;
  #events: RunnerEvent[] = [];
  /** The calls that the program has yet to make. */
  #planned: { readonly atMs: number; readonly command: Stimulus }[];
  /** The requests in flight, by their numbers. */
  readonly #open = new Map<number, OpenRequest>();
  /** The requests that a node has yet to serve. A node also serves an aborted one. */
  readonly #unserved = new Map<number, OpenRequest>();
  /** For each claim, the number of the pod's requests before the last response that has renewed it. */
  readonly #renewedAfter = new Map<string, number>();
  /** The time of the latest request that has renewed a claim. */
  #renewingSentAtMs = -Infinity;
  #requests = 0;
  #requestsAtOnce = 0;
  #heldClaims = 0;

  constructor(private readonly options: PodOptions) {
    const { name, cell, startMs } = options;
    this.#planned = Array.from({ length: cell.count }, (_, number) => ({
      atMs: startMs + (number < cell.count / 2 ? 0 : SECOND_HALF_AFTER_MS),
      command: { do: "call", number, call: acquisitionOf(cell, `${name}-${number}`) },
    }));
  }

  get isAtEnd(): boolean {
    return this.nowMs >= END_AT_MS - ROUNDING_MS && this.#events.length === 0;
  }

  async begin(): Promise<void> {
    const { addresses } = this.options.cluster;
    await this.#run({ do: "begin", addresses, shareRequests: true });
  }

  /** Handles the present moment, or else lets time pass until the next event. */
  async step(): Promise<void> {
    const hasSent = this.#events.some(({ event }) => event === "request");
    for (const event of this.#events.splice(0)) this.#handle(event);
    if (hasSent && this.nowMs >= FAULT_AT_MS) this.#checkCallsInFlight();
    const commands = [...this.#takeDueCalls(), ...(await this.#takeDueResponses())];
    if (commands.length > 0) return await this.#run({ do: "together", commands });
    const dueTimes = Array.from(this.#unserved.values(), ({ dueMs }) => dueMs);
    const untilMs = Math.min(END_AT_MS, this.#planned[0]?.atMs ?? Infinity, ...dueTimes);
    await this.#run({ do: "wait", ms: Math.max(0, untilMs - this.nowMs) });
  }

  async finish(): Promise<void> {
    const { name, cell, runner } = this.options;
    if (this.#heldClaims !== cell.count)
      throw new Error(`${name} has got ${this.#heldClaims} of ${cell.count} claims`);
    await runner.run({ do: "finish" });
  }

  async #run(command: Command): Promise<void> {
    const { nowMs, events } = await this.options.runner.run(command);
    if (nowMs > this.nowMs + ROUNDING_MS) this.#requestsAtOnce = 0;
    [this.nowMs, this.#events] = [nowMs, [...events]];
  }

  #handle(event: RunnerEvent): void {
    const { name, cell } = this.options;
    if (event.event === "request")
      this.#receive(event.number, decodeRequest(event.url, event.body));
    else if (event.event === "abort") this.#open.delete(event.number);
    else if (event.event === "return") this.#heldClaims += cell.kind === "job" ? 0 : 1;
    else if (event.event !== "notice") throw new Error(`${name}: ${JSON.stringify(event)}`);
    else if (event.text === "working") this.#heldClaims++;
    else throw new Error(`a claim is lost: ${name} notices "${event.text}"`);
  }

  #receive(number: number, request: DecodedRequest): void {
    const { name, cluster, history } = this.options;
    if (++this.#requestsAtOnce > MAX_REQUESTS_AT_ONCE)
      throw new Error(`too many calls: ${name} retries without a pause`);
    this.#requests = Math.max(this.#requests, number + 1);
    const calls = callsOf(request).map((call, i) => ({
      method: call.method,
      claims: claimsOf(call),
      endsAtMs: this.nowMs + (request.timeoutsMs?.[i] || Infinity),
    }));
    const open = { request, calls, sentAtMs: this.nowMs, ...cluster.route(request, this.nowMs) };
    this.#open.set(number, open);
    this.#unserved.set(number, open);
    const [first, ...others] = calls.flatMap(({ claims }) => claims);
    const claims = others.length > 0 ? `${first} and ${others.length} more` : (first ?? "no claim");
    const time = this.nowMs.toFixed(0).padStart(7);
    history.push(
      `${time} ms  ${name}: ${calls[0]?.method} of ${claims} to ${cluster.describe(open)}`,
    );
  }

  #takeDueCalls(): Stimulus[] {
    const due = this.#planned.filter(({ atMs }) => atMs <= this.nowMs + ROUNDING_MS);
    this.#planned = this.#planned.slice(due.length);
    return due.map(({ command }) => command);
  }

  async #takeDueResponses(): Promise<Stimulus[]> {
    const responses: Stimulus[] = [];
    for (const [number, open] of this.#unserved) {
      if (open.dueMs > this.nowMs + ROUNDING_MS) continue;
      this.#unserved.delete(number);
      const served = await this.options.cluster.serve(open.request, open);
      if (served === null || !this.#open.delete(number)) continue;
      responses.push({ do: "respond", number, part: served.part });
      for (const claim of served.renewed) this.#renewedAfter.set(claim, this.#requests);
      if (served.renewed.length > 0)
        this.#renewingSentAtMs = Math.max(this.#renewingSentAtMs, open.sentAtMs);
    }
    return responses;
  }

  #checkCallsInFlight(): void {
    const { name, cell } = this.options;
    const inFlight = [...this.#open].flatMap(([number, { calls, sentAtMs }]) =>
      calls.flatMap(({ claims, endsAtMs }) =>
        endsAtMs > this.nowMs + TIMEOUT_ROUNDING_MS ? [{ number, claims, sentAtMs }] : [],
      ),
    );
    const awaited = inFlight.filter(
      ({ number, claims, sentAtMs }) =>
        sentAtMs > this.#renewingSentAtMs + MAX_QUEUED_MS &&
        claims.some((claim) => (this.#renewedAfter.get(claim) ?? 0) <= number),
    );
    if (awaited.length > cell.maxCalls)
      throw new Error(`too many calls: ${name} has ${awaited.length} in flight`);
    const claims = inFlight.flatMap((call) => call.claims);
    for (const [claim, { length }] of Map.groupBy(claims, (each) => each))
      if (length > cell.maxCallsOfClaim)
        throw new Error(`too many calls: ${claim} is in ${length} at once`);
  }
}

function acquisitionOf({ kind }: Cell, name: string): Call {
  if (kind === "job") return { call: "schedule", name, script: "hold" };
  return { call: kind, name };
}
