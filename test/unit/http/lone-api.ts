import type { ClientLimits } from "../../../src/http/access/client-address.ts";
import { type ClientApi, createClientApi } from "../../../src/http/api/client-api.ts";
import type { HedgerowNode } from "../../../src/node/api.ts";
import { NoCoordination } from "../../../src/node/coordination.ts";
import type { ClientClaims } from "../../../src/node/core.ts";
import { HoldDirectory } from "../../../src/node/claims/hold-directory.ts";
import type { Peers } from "../../../src/rpc/port.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";

/** The holds of a node that knows no other node. */
export function loneHolds(clock: Clock): HoldDirectory {
  return new HoldDirectory(clock, { peers: {} as Peers, others: () => [] });
}

/** The claims of a node that knows no other node, and has no store. */
export function loneClaims(clock: Clock): ClientClaims {
  const coordination = new NoCoordination({ awaited: [] });
  return { holds: loneHolds(clock), coordination, reporter: { report: async () => ({}) } };
}

/** The client API of such a node. */
export function loneApi(
  node: HedgerowNode,
  clock: Clock,
  limits?: ClientLimits,
  claims = loneClaims(clock),
): ClientApi {
  return createClientApi(node, clock, limits, claims);
}
