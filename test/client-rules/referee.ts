// Plays the node of one case against a runner, and judges all that the client does.
import type {
  Call,
  Case,
  CountStep,
  Expectation,
  Method,
  NodeStep,
  Range,
  RequestPattern,
  RequestStep,
  Response,
  Step,
} from "./case.ts";
import { DONE, STATUS } from "./cases/responses.ts";
import { Feeds, type Item, isItemMethod, type SentRequest } from "./feeds.ts";
import type { Command, ResponsePart, RunnerEvent, RunnerProcess } from "./runner-process.ts";
import { isInRange, Variables } from "./variables.ts";
import { decodeRequest, encodeResponse, methodNamed, urlOf } from "./wire.ts";

/** Simulated milliseconds for which a step waits for its event. */
const GIVE_UP_MS = 120_000;

/** The further fields of each kind of step. The runners check those of a call. */
const FIELDS: Readonly<Record<string, readonly string[]>> = {
  cancel: [],
  inAnyOrder: [],
  request: ["to", "singly", "with", "afterMs", "as", "respond"],
  whenever: ["to", "singly", "with", "delayMs", "respond"],
  respondTo: ["respond"],
  returns: ["of", "afterMs"],
  fails: ["of", "saying", "afterMs"],
  yields: ["of", "afterMs"],
  notices: ["afterMs"],
  aborts: ["afterMs"],
  counts: ["lastMs", "calls", "maxRequests"],
  passMs: [],
  passTimeoutOf: [],
};

/** An item has the number of its feed's request. */
type Request = SentRequest & {
  readonly event: "request";
  readonly item?: Item;
  readonly timeout?: string;
};
type ClientEvent = Exclude<RunnerEvent, { event: "request" | "abort" }> | Request;
type DefaultResponse = Extract<NodeStep, { whenever: Method }>;

/** An event of a case, with its simulated time. */
export interface TimedEvent {
  readonly atMs: number;
  readonly event: ClientEvent;
}

/** Returns all events. Throws at the first step that the client does not follow, with all that happened until then. */
export function play(runner: RunnerProcess, played: Case): Promise<readonly TimedEvent[]> {
  return new Referee(runner).play(played);
}

class Referee {
  readonly #variables = new Variables();
  /** Newest first. */
  readonly #rules: DefaultResponse[] = [
    { whenever: "Status", respond: STATUS },
    { whenever: "WatchFeed", respond: "served" },
    { whenever: "ChangeFeed", respond: "served" },
  ];
  /** The name of each call, by its number. */
  readonly #calls: string[] = [];
  readonly #namedRequests = new Map<string, Request>();
  readonly #aborted = new Set<number>();
  /** Requests whose response has ended. */
  readonly #ended = new Set<number>();
  readonly #feeds = new Feeds((number) => this.#isOver(number));
  /** Events that no step has taken yet. All are of the present moment. */
  readonly #events: ClientEvent[] = [];
  /** The responses of `whenever` steps with a delay, earliest first. */
  readonly #delayed: { dueMs: number; request: Request; response: Response }[] = [];
  /** All requests so far, with their times. */
  readonly #sent: { atMs: number; request: Request }[] = [];
  readonly #allEvents: TimedEvent[] = [];
  readonly #history: string[] = [];
  #nowMs = 0;

  constructor(private readonly runner: RunnerProcess) {}

  async play({ name: _, client = {}, steps, ...unknown }: Case): Promise<TimedEvent[]> {
    const { addresses = 1, timeoutMs, shareRequests = true, ...other } = client;
    refuseFields(Object.keys({ ...unknown, ...other }));
    const urls = ["a", "b", "c"].slice(0, addresses).map(urlOf);
    await this.#run({ do: "begin", addresses: urls, timeoutMs, shareRequests });
    let position = "";
    try {
      for (const step of steps.flat()) {
        position = `the step ${formatJson(step)}`;
        await this.#playStep(step);
      }
      position = "the end";
      await this.#expectNothingElse();
    } catch (error) {
      const history = this.#history.slice(-40).join("\n");
      throw new Error(`${(error as Error).message}\nat ${position}\n${history}`);
    }
    await this.#run({ do: "finish" });
    return this.#allEvents;
  }

  async #playStep(step: Step): Promise<void> {
    if ("call" in step) {
      const { as, returns, ...call } = step;
      await this.#startCall(call, as);
      if (returns !== undefined) await this.#expect({ returns });
      return;
    }
    checkFields(step);
    if ("request" in step) {
      const isWanted = (event: ClientEvent) => this.#isRequest(event, step.request, step);
      const request = (await this.#take(isWanted, step.afterMs)) as Request;
      if (step.as !== undefined) this.#namedRequests.set(step.as, request);
      return this.#respond([request], step.respond);
    }
    if ("inAnyOrder" in step) return this.#playInAnyOrder(step.inAnyOrder);
    if (
      "returns" in step ||
      "yields" in step ||
      "fails" in step ||
      "notices" in step ||
      "aborts" in step
    )
      return this.#expect(step);
    await this.#expectNothingElse();
    if ("whenever" in step) this.#rules.unshift(step);
    else if ("cancel" in step)
      await this.#run({ do: "cancel", number: this.#numberOf(step.cancel) });
    else if ("counts" in step) this.#count(step);
    else if ("passMs" in step) await this.#pass(step.passMs);
    else if ("passTimeoutOf" in step) await this.#pass(this.#timeoutMsOf(step.passTimeoutOf));
    else {
      const requests = [step.respondTo].flat().map((name) => this.#openRequest(name));
      await this.#respond(requests, step.respond);
    }
  }

  async #playInAnyOrder(steps: readonly RequestStep[]): Promise<void> {
    const hasCome = (step: RequestStep) =>
      this.#events.some((event) => this.#isRequest(event, step.request, step));
    for (const rest = [...steps]; rest.length > 0;) {
      await this.#waitUntil(() => rest.some(hasCome));
      await this.#playStep(rest.splice(rest.findIndex(hasCome), 1)[0] as RequestStep);
    }
  }

  #count({ counts, lastMs, calls, maxRequests }: CountStep): void {
    const requests = this.#sent
      .filter(({ atMs }) => atMs > this.#nowMs - lastMs)
      .map(({ request }) =>
        [request.method, ...request.batched].filter(({ name }) => name === counts),
      )
      .filter((carried) => carried.length > 0);
    const sent = requests.flat().length;
    if (sent !== calls || requests.length > maxRequests)
      throw new Error(`the client has sent ${sent} calls in ${requests.length} requests`);
  }

  async #startCall(call: Call, as: string | undefined): Promise<void> {
    await this.#expectNothingElse();
    const name = as ?? ("key" in call ? call.key : "name" in call ? call.name : call.call);
    this.#record(`the program calls ${formatJson(call)}`);
    await this.#run({ do: "call", number: this.#calls.push(name) - 1, call });
  }

  async #expect(step: Expectation): Promise<void> {
    if ("aborts" in step) {
      const request = this.#namedRequest(step.aborts);
      return this.#waitUntil(() => this.#isAborted(request), step.afterMs);
    }
    if ("yields" in step) {
      const number = this.#numberOf(step.of);
      const isNext = (event: ClientEvent) => event.event === "element" && event.number === number;
      const { text } = (await this.#take(isNext, step.afterMs)) as { text: string };
      if (text !== step.yields) throw new Error(`the next element is "${text}"`);
      return;
    }
    await this.#take((event) => {
      if ("notices" in step)
        return event.event === "notice" && this.#variables.match(step.notices, event.text);
      if (event.event === "notice" || event.number !== this.#numberOf(step.of)) return false;
      if ("returns" in step)
        return event.event === "return" && this.#variables.match(step.returns, event.value);
      const codes: readonly string[] = [step.fails].flat();
      const { saying = "" } = step;
      return (
        event.event === "failure" && codes.includes(event.code) && event.message.includes(saying)
      );
    }, step.afterMs);
  }

  /** Waits for an event, and removes it. */
  async #take(
    isWanted: (event: ClientEvent) => boolean,
    afterMs?: number | Range,
  ): Promise<ClientEvent | undefined> {
    await this.#waitUntil(() => this.#events.some(isWanted), afterMs);
    return this.#events.splice(this.#events.findIndex(isWanted), 1)[0];
  }

  async #waitUntil(isMet: () => boolean, afterMs?: number | Range): Promise<void> {
    const since = this.#nowMs;
    while (!isMet()) {
      if (this.#events.length > 0) await this.#applyRule();
      else if (this.#nowMs >= since + GIVE_UP_MS)
        throw new Error(`the expected event did not occur within ${GIVE_UP_MS} simulated ms`);
      else await this.#wait(GIVE_UP_MS);
    }
    const range = typeof afterMs === "number" ? { min: afterMs, max: afterMs } : afterMs;
    if (range !== undefined && !isInRange(range, this.#nowMs - since))
      throw new Error(
        `the event came after ${Math.round(this.#nowMs - since)} ms, outside ${formatJson(range)}`,
      );
  }

  /** Leaves the events of the last moment to the next steps. */
  async #pass(ms: number): Promise<void> {
    const end = this.#nowMs + ms;
    while (this.#nowMs < end - 0.01) {
      await this.#expectNothingElse();
      await this.#wait(end - this.#nowMs);
    }
  }

  /** Lets time pass until the next event or delayed response. */
  async #wait(maxMs: number): Promise<void> {
    const [next] = this.#delayed;
    const ms = Math.min(maxMs, (next?.dueMs ?? Infinity) - this.#nowMs);
    if (next === undefined || ms > 0.01) return await this.#run({ do: "wait", ms });
    this.#delayed.shift();
    if (!this.#isAborted(next.request)) await this.#respond([next.request], next.response);
  }

  async #expectNothingElse(): Promise<void> {
    while (this.#events.length > 0) await this.#applyRule();
  }

  /** Responds to one request by a `whenever` step. Throws if no event is such a request. */
  async #applyRule(): Promise<void> {
    for (const [index, event] of this.#events.entries()) {
      const rule = this.#rules.find((each) => this.#isRequest(event, each.whenever, each));
      if (rule === undefined) continue;
      this.#events.splice(index, 1);
      const { delayMs, respond: response } = rule;
      if (delayMs === undefined) return this.#respond([event as Request], response);
      this.#delayed.push({ dueMs: this.#nowMs + delayMs, request: event as Request, response });
      this.#delayed.sort((a, b) => a.dueMs - b.dueMs);
      return;
    }
    throw new Error(`unexpected: ${this.#events.map((event) => this.#describe(event)).join("; ")}`);
  }

  #isRequest(event: ClientEvent, method: Method, pattern: RequestPattern): boolean {
    if (event.event !== "request" || event.method.name !== method) return false;
    const { to = event.address, with: fields = {}, singly = false } = pattern;
    const mustBeItem = !singly && isItemMethod(method);
    if (mustBeItem !== (event.item !== undefined)) return false;
    return to === event.address && this.#variables.match(fields, event.fields);
  }

  /** Several requests are items of one feed. */
  async #respond(requests: readonly Request[], given: Response): Promise<void> {
    const [request] = requests as [Request];
    const { number, item } = request;
    const response = this.#variables.fill(given);
    // The response to another item may have broken the feed.
    if (response === "nothing" || (item && this.#isOver(number))) return;
    this.#record(`the node responds to ${nameOf(request)} with ${formatJson(response)}`);
    if (response === "served") return this.#serve(request);
    const items = requests.flatMap((each) => each.item ?? []);
    if (response === "heartbeat")
      await this.#send(number, await this.#feeds.of(request).heartbeat());
    else if (item) await this.#send(number, await item.feed.respond(items, response));
    else await this.#send(number, await encodeResponse(request, response));
  }

  async #serve(request: Request): Promise<void> {
    const feed = this.#feeds.of(request);
    for (const item of feed.change(request.fields))
      this.#addEvent({ ...item.request, event: "request", number: feed.number, item });
    if (request.method.name === "ChangeFeed" && !this.#isOver(request.number))
      await this.#send(request.number, await encodeResponse(request, DONE));
  }

  #send(number: number, part: ResponsePart): Promise<void> {
    if (part.next !== "more") this.#ended.add(number);
    return this.#run({ do: "respond", number, part });
  }

  async #run(command: Command): Promise<void> {
    const { nowMs, events } = await this.runner.run(command);
    this.#nowMs = nowMs;
    for (const each of events) if (each.event === "abort") this.#aborted.add(each.number);
    if (command.do === "finish") return; // the runner has refused the last requests itself
    for (const each of events) {
      if (each.event === "request") {
        const request = { ...each, ...decodeRequest(each.url, each.body) };
        this.#addEvent(request);
        this.#sent.push({ atMs: nowMs, request });
        this.#feeds.receive(request);
      } else if (each.event !== "abort") this.#addEvent(each);
    }
  }

  #addEvent(event: ClientEvent): void {
    this.#events.push(event);
    this.#allEvents.push({ atMs: this.#nowMs, event });
    this.#record(this.#describe(event));
  }

  #isOver(number: number): boolean {
    return this.#aborted.has(number) || this.#ended.has(number);
  }

  #isAborted({ number, item }: Request): boolean {
    return this.#aborted.has(number) || item?.state === "ended";
  }

  /** The newest call with this name, or the newest of all. */
  #numberOf(name: string | undefined): number {
    const number = name === undefined ? this.#calls.length - 1 : this.#calls.lastIndexOf(name);
    if (number < 0) throw new Error(`no call is named ${name}`);
    return number;
  }

  #namedRequest(name: string): Request {
    const request = this.#namedRequests.get(name);
    if (request === undefined) throw new Error(`no request is named ${name}`);
    return request;
  }

  #timeoutMsOf(name: string): number {
    const { timeout } = this.#namedRequest(name);
    if (!timeout) throw new Error("the request has no timeout");
    return Number(timeout);
  }

  /** A response to an aborted request would test nothing. */
  #openRequest(name: string): Request {
    const request = this.#namedRequest(name);
    if (this.#isAborted(request)) throw new Error("the client has aborted the request");
    return request;
  }

  #describe(event: ClientEvent): string {
    if (event.event === "notice") return `the program notices "${event.text}"`;
    if (event.event === "request")
      return `${nameOf(event)} to ${event.address}: ${event.method.name} ${formatJson(event.fields)}`;
    const call = `the call "${this.#calls[event.number]}"`;
    if (event.event === "element") return `${call} yields "${event.text}"`;
    return event.event === "return"
      ? `${call} returns ${formatJson(event.value)}`
      : `${call} fails with ${event.code}: ${event.message}`;
  }

  #record(line: string): void {
    this.#history.push(`${this.#nowMs.toFixed(0).padStart(7)} ms  ${line}`);
  }
}

function nameOf({ number, item }: Request): string {
  return item ? `item ${item.id} of request ${number}` : `request ${number}`;
}

/** Throws for an unknown step or field. A misspelled field of a request would always match null. */
function checkFields(step: Step): void {
  const [kind = "", known] = Object.entries(FIELDS).find(([kind]) => kind in step) ?? [];
  if (known === undefined) throw new Error("unknown step: use one of case.ts");
  refuseFields(Object.keys(step).filter((name) => name !== kind && !known.includes(name)));
  if (!("request" in step || "whenever" in step)) return;
  const { fields } = methodNamed("request" in step ? step.request : step.whenever).input;
  const isField = (name: string) => fields.some(({ jsonName }) => jsonName === name);
  refuseFields(Object.keys(step.with ?? {}).filter((name) => !isField(name)));
}

function refuseFields(names: readonly string[]): void {
  if (names.length > 0) throw new Error(`unknown field ${names.join(", ")}: see case.ts`);
}

function formatJson(data: unknown): string {
  return JSON.stringify(data, (_, value) =>
    typeof value === "string" && value.length > 60 ? `${value.slice(0, 60)}…` : value,
  );
}
