import type { DescMethod } from "@bufbuild/protobuf";
import { type CallOptions, makeAnyClient } from "@connectrpc/connect";
import { CLIENT_SERVICES } from "../rpc/client-services.ts";
import type { HedgerowClient } from "./api.ts";

// biome-ignore lint/suspicious/noExplicitAny: the type of HedgerowClient says what each method takes and returns.
export type ProtocolCall = (request: any, options: CallOptions) => any;

/** A client with the function that `callOf` returns for each method of the client API. null leaves the method out. */
export function protocolClientOf(
  callOf: (method: DescMethod) => ProtocolCall | null,
): HedgerowClient {
  return Object.assign({}, ...CLIENT_SERVICES.map((service) => makeAnyClient(service, callOf)));
}
