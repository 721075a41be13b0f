// Plays the node of one case against a runner, and judges all that the client does.
import type {
  Call,
  Case,
  Expectation,
  Method,
  NodeStep,
  Range,
  RequestPattern,
  Response,
  Step,
} from "./case.ts";
import { STATUS } from "./cases/responses.ts";
import type { Command, RunnerEvent, RunnerProcess } from "./runner-process.ts";
import { isInRange, Variables } from "./variables.ts";
import { type DecodedRequest, decodeRequest, encodeResponse, methodNamed, urlOf } from "./wire.ts";

/** Simulated milliseconds for which a step waits for its event. */
const GIVE_UP_MS = 120_000;

/** The further fields of each kind of step. The runners check those of a call. */
const FIELDS: Readonly<Record<string, readonly string[]>> = {
  cancel: [],
  request: ["to", "with", "afterMs", "as", "respond"],
  whenever: ["to", "with", "respond"],
  respondTo: ["respond"],
  returns: ["of", "afterMs"],
  fails: ["of", "saying", "afterMs"],
  notices: ["afterMs"],
  aborts: ["afterMs"],
  passMs: [],
};

type Request = Extract<RunnerEvent, { event: "request" }> & DecodedRequest;
type ClientEvent = Exclude<RunnerEvent, { event: "request" | "abort" }> | Request;
type DefaultResponse = Extract<NodeStep, { whenever: Method }>;

/** Throws at the first step that the client does not follow. The error has all that happened until then. */
export function play(runner: RunnerProcess, played: Case): Promise<void> {
  return new Referee(runner).play(played);
}

class Referee {
  readonly #variables = new Variables();
  /** Newest first. */
  readonly #rules: DefaultResponse[] = [{ whenever: "Status", respond: STATUS }];
  /** The name of each call, by its number. */
  readonly #calls: string[] = [];
  readonly #namedRequests = new Map<string, Request>();
  readonly #aborted = new Set<number>();
  /** Events that no step has taken yet. All are of the present moment. */
  readonly #events: ClientEvent[] = [];
  readonly #history: string[] = [];
  #nowMs = 0;

  constructor(private readonly runner: RunnerProcess) {}

  async play({ name: _, client = {}, steps, ...unknown }: Case): Promise<void> {
    const { addresses = 1, timeoutMs = 10_000, shareRequests = true, ...other } = client;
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
      return this.#respond(request, step.respond);
    }
    if ("returns" in step || "fails" in step || "notices" in step || "aborts" in step)
      return this.#expect(step);
    await this.#expectNothingElse();
    if ("whenever" in step) this.#rules.unshift(step);
    else if ("cancel" in step)
      await this.#run({ do: "cancel", number: this.#numberOf(step.cancel) });
    else if ("passMs" in step) await this.#pass(step.passMs);
    else await this.#respond(this.#openRequest(step.respondTo), step.respond);
  }

  async #startCall(call: Call, as: string | undefined): Promise<void> {
    await this.#expectNothingElse();
    const name = as ?? ("key" in call ? call.key : "name" in call ? call.name : call.call);
    this.#record(`the program calls ${formatJson(call)}`);
    await this.#run({ do: "call", number: this.#calls.push(name) - 1, call });
  }

  async #expect(step: Expectation): Promise<void> {
    if ("aborts" in step) {
      const { number } = this.#namedRequest(step.aborts);
      return this.#waitUntil(() => this.#aborted.has(number), step.afterMs);
    }
    await this.#take((event) => {
      if ("notices" in step) return event.event === "notice" && event.text === step.notices;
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
      else await this.#run({ do: "wait", ms: GIVE_UP_MS });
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
      await this.#run({ do: "wait", ms: end - this.#nowMs });
    }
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
      return this.#respond(event as Request, rule.respond);
    }
    throw new Error(`unexpected: ${this.#events.map((event) => this.#describe(event)).join("; ")}`);
  }

  #isRequest(event: ClientEvent, method: Method, pattern: RequestPattern): boolean {
    if (event.event !== "request" || event.method.name !== method) return false;
    const { to = event.address, with: fields = {} } = pattern;
    return to === event.address && this.#variables.match(fields, event.fields);
  }

  async #respond(request: Request, response: Response): Promise<void> {
    if (response === "nothing") return;
    const { number } = request;
    const part = await encodeResponse(request, this.#variables.fill(response));
    this.#record(`the node responds to request ${number} with ${formatJson(response)}`);
    await this.#run({ do: "respond", number, part });
  }

  async #run(command: Command): Promise<void> {
    const { nowMs, events } = await this.runner.run(command);
    this.#nowMs = nowMs;
    for (const reported of events) {
      if (reported.event === "abort") {
        this.#aborted.add(reported.number);
        continue;
      }
      const event =
        reported.event === "request"
          ? { ...reported, ...decodeRequest(reported.url, reported.body) }
          : reported;
      this.#events.push(event);
      this.#record(this.#describe(event));
    }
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

  /** A response to an aborted request would test nothing. */
  #openRequest(name: string): Request {
    const request = this.#namedRequest(name);
    if (this.#aborted.has(request.number)) throw new Error("the client has aborted the request");
    return request;
  }

  #describe(event: ClientEvent): string {
    if (event.event === "notice") return `the program notices "${event.text}"`;
    if (event.event === "request")
      return `request ${event.number} to ${event.address}: ${event.method.name} ${formatJson(event.fields)}`;
    const call = `the call "${this.#calls[event.number]}"`;
    return event.event === "return"
      ? `${call} returns ${formatJson(event.value)}`
      : `${call} fails with ${event.code}: ${event.message}`;
  }

  #record(line: string): void {
    this.#history.push(`${this.#nowMs.toFixed(0).padStart(7)} ms  ${line}`);
  }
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
