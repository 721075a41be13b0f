/**
 * Each function makes all clients break a rule of renewals, until its result is disposed. It changes only their messages, so it
 * needs no knowledge of their code.
 */
import { spyOn } from "bun:test";
import { clone, fromBinary, type Message, toBinary } from "@bufbuild/protobuf";
import { type Duration, durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import type { BatchClaimsResponse } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { ClientLink, type SentRequest } from "./client-link.ts";
import { NAME } from "./cut-story.ts";
import { callsOf, membersOf } from "./lease-checker.ts";

/** The fields by which the responses of all methods renew claims. */
interface Renewal {
  lease?: Duration | undefined;
  failed?: number[];
  renewals?: Renewal[];
}

/** A client adds a request's latency to its lease. */
export function countFromResponses(): Disposable {
  return misreadResponses((response, latencyMs) => {
    for (const each of response.renewals ?? [response])
      each.lease &&= durationFromMs(Math.floor(durationMs(each.lease) + latencyMs));
  });
}

/** A client gives the lease of a group's renewed claims to the failed ones too. */
export function ignoreFailedRenewals(): Disposable {
  return misreadResponses((response) => {
    response.failed &&= [];
    for (const each of response.renewals ?? []) each.lease ??= durationFromMs(7_000);
  });
}

/** Once a group has renewed the contested claim, all its requests have that claim. */
export function keepEndedClaims(): Disposable {
  const { onSent } = ClientLink.prototype;
  const kept = new WeakMap<ClientLink, SentRequest>();
  function keeping(this: ClientLink, request: SentRequest): void {
    const members = callsOf(request).flatMap(membersOf);
    if (members.includes(NAME)) kept.set(this, request);
    else if (members.length > 0) onSent.call(this, kept.get(this) ?? request);
    onSent.call(this, request);
  }
  return spyOn(ClientLink.prototype, "onSent").mockImplementation(keeping);
}

/** Changes each response before its client reads it, also within a batch. */
function misreadResponses(change: (response: Renewal, latencyMs: number) => void): Disposable {
  const { encode } = ClientLink.prototype;
  function misreading(this: ClientLink, request: SentRequest, given: Message): Uint8Array {
    const latencyMs = this.cluster.scheduler.now - request.sentAt;
    const response = clone(request.method.output, given);
    if (request.method.name !== "BatchClaims") change(response as Renewal, latencyMs);
    const calls = callsOf(request);
    for (const { index, outcome } of (response as Partial<BatchClaimsResponse>).results ?? []) {
      const output = calls[index]?.method.output;
      if (output === undefined || outcome.case !== "response") continue;
      const carried = fromBinary(output, outcome.value);
      change(carried as Renewal, latencyMs);
      outcome.value = toBinary(output, carried);
    }
    return encode.call(this, request, response);
  }
  return spyOn(ClientLink.prototype, "encode").mockImplementation(misreading);
}
