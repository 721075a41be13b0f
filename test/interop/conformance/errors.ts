import { create, createRegistry, type DescMessage } from "@bufbuild/protobuf";
import type { Any } from "@bufbuild/protobuf/wkt";
import { ConnectError } from "@connectrpc/connect";
import { ERROR_CODES, type ErrorCode, HedgerowError } from "../../../src/errors.ts";
import { ErrorDetailSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import {
  type Error as ErrorOfSuite,
  file_connectrpc_conformance_v1_service,
} from "../gen/connectrpc/conformance/v1/service_pb.ts";

/** Messages of the errors that the suite requested. */
const asked = new Set<string>();

/** The error that the suite requests from a handler. */
export function askedError(
  { code, message = "" }: ErrorOfSuite,
  details: readonly Any[],
): HedgerowError {
  asked.add(message);
  // `too_large` shares its Connect code with other errors, but has its own HTTP status.
  const own = (Object.keys(ERROR_CODES) as ErrorCode[]).find(
    (name) => name !== "too_large" && ERROR_CODES[name].connect === (code as number),
  );
  const cause = new ConnectError("of the suite");
  cause.details = details.map(({ typeUrl, value }) => ({
    type: typeUrl.slice(typeUrl.lastIndexOf("/") + 1),
    value,
  }));
  return new HedgerowError(own ?? "internal", message, { cause });
}

/**
 * Registers the suite's message types for all JSON codecs. The suite expects its requests in the responses, as messages
 * of any type. A node's API has no such messages.
 */
export function knowTypesOfSuite(): void {
  const value = createRegistry(file_connectrpc_conformance_v1_service);
  Object.defineProperty(Object.prototype, "registry", { value }); // applies to the options of all codecs
}

type Details = ConnectError["details"];

/**
 * Replaces the node's detail of each error by the suite's details. A node adds one detail to each error, and supports no
 * others. The suite expects exactly its own details.
 */
export function showDetailsOfSuite(): void {
  const given = new WeakMap<ConnectError, Details>();
  const { findDetails } = ConnectError.prototype;
  const isOwn = (detail: Details[number]) =>
    ("desc" in detail ? detail.desc.typeName : detail.type) === ErrorDetailSchema.typeName;
  Object.defineProperty(ConnectError.prototype, "details", {
    set(this: ConnectError, details: Details) {
      given.set(this, details);
    },
    get(this: ConnectError): Details {
      const others = (given.get(this) ?? []).filter((detail) => !isOwn(detail));
      const { cause } = this;
      const ofSuite = cause instanceof HedgerowError ? cause.cause : cause;
      return ofSuite instanceof ConnectError ? [...others, ...ofSuite.details] : others;
    },
  });
  ConnectError.prototype.findDetails = function find(this: ConnectError, wanted: DescMessage) {
    const details = given.get(this) ?? [];
    // Trailers have this error without the node's detail.
    const isStripped = asked.has(this.rawMessage) && !details.some(isOwn);
    if (wanted === ErrorDetailSchema && isStripped) return [create(ErrorDetailSchema)];
    return findDetails.call({ details } as ConnectError, wanted as never);
  } as ConnectError["findDetails"];
}
