import { type DescMessage, fromBinary, type Message } from "@bufbuild/protobuf";
import { type Duration, durationMs } from "@bufbuild/protobuf/wkt";
import type {
  BatchClaimsRequest,
  BatchClaimsResponse,
  RenewClaimsRequest,
  RenewClaimsResponse,
  RenewRunsRequest,
  RenewRunsResponse,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { CLIENT_METHODS, RENEW_CLAIMS } from "../../../src/rpc/client-services.ts";
import type { SentRequest } from "./client-link.ts";

export interface Method {
  readonly name: string;
  readonly input: DescMessage;
  readonly output: DescMessage;
}

/** A request, or one call of a batch. */
interface Call {
  readonly method: Method;
  readonly message: Message & { readonly name?: string };
}

const METHODS = new Map<string, Method>(
  [...Object.values(CLIENT_METHODS), RENEW_CLAIMS].map((method) => [method.name, method]),
);

/** Reads one client's requests and responses. Knows from them how long each claim may be held, and finds renewals of ended claims. */
export class LeaseChecker {
  readonly violations = new Set<string>();
  readonly #calls = new WeakMap<SentRequest, readonly Call[]>();
  readonly #deadlines = new Map<string, number>();
  /** Names of the claims whose release was sent, and of the attempts whose outcome was confirmed. */
  readonly #ended = new Set<string>();

  /** The end of the claim's longest lease, counted from its request. Undefined if no response has had one. */
  deadlineOf(name: string): number | undefined {
    return this.#deadlines.get(name);
  }

  onSent(request: SentRequest): void {
    const calls = callsOf(request);
    this.#calls.set(request, calls);
    for (const call of calls) {
      const { method, message } = call;
      if (method.name.startsWith("Release")) this.#ended.add(message.name as string);
      if (method.name.startsWith("Acquire")) this.#ended.delete(message.name as string);
      for (const name of membersOf(call))
        if (this.#ended.has(name)) this.violations.add(`${method.name} has the ended ${name}`);
    }
  }

  onReceived(request: SentRequest, response: Message): void {
    const calls = this.#calls.get(request) as readonly Call[];
    if (request.method.name !== "BatchClaims") {
      this.#apply(calls[0] as Call, response, request.sentAt);
      return;
    }
    for (const { index, outcome } of (response as BatchClaimsResponse).results) {
      const call = calls[index] as Call;
      if (outcome.case === "response")
        this.#apply(call, fromBinary(call.method.output, outcome.value), request.sentAt);
    }
  }

  #apply(call: Call, response: Message, sentAt: number): void {
    if (call.method.name === "FinishRun") this.#ended.add(call.message.name as string);
    for (const [name, lease] of leasesOf(call, response)) {
      if (name === undefined || lease === undefined) continue;
      const deadline = sentAt + durationMs(lease);
      this.#deadlines.set(name, Math.max(deadline, this.#deadlines.get(name) ?? deadline));
    }
  }
}

export function callsOf({ method, message }: SentRequest): Call[] {
  if (method.name !== "BatchClaims") return [{ method, message }];
  return (message as BatchClaimsRequest).calls.map((call) => {
    const carried = METHODS.get(call.method) as Method;
    return { method: carried, message: fromBinary(carried.input, call.request) };
  });
}

/** The names in a group's renewal. Other calls have none. */
export function membersOf({ method, message }: Call): string[] {
  if (method.name === "RenewRuns")
    return (message as RenewRunsRequest).runs.map(({ name }) => name);
  if (method.name !== "RenewClaims") return [];
  const { locks, permits } = message as RenewClaimsRequest;
  return [...locks, ...permits].map(({ name }) => name);
}

function leasesOf(call: Call, response: Message): [string | undefined, Duration | undefined][] {
  if (call.method.name === "RenewRuns") {
    const { renewals } = response as RenewRunsResponse;
    return membersOf(call).map((name, i) => [name, renewals[i]?.lease]);
  }
  if (call.method.name === "RenewClaims") {
    const { lease, failed, sendAlone } = response as RenewClaimsResponse;
    const unrenewed = new Set([...failed, ...sendAlone]);
    return membersOf(call).map((name, i) => [name, unrenewed.has(i) ? undefined : lease]);
  }
  return [[call.message.name, (response as { lease?: Duration }).lease]];
}
