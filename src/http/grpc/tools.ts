import { Health } from "../../gen/grpc/health/v1/health_pb.ts";
import type { HedgerowNode } from "../../api/node.ts";
import { CLIENT_SERVICES } from "../../rpc/client-services.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { StreamGate } from "../access/client-address.ts";
import { createHealth, type ServiceHandlers } from "./health.ts";
import { registerReflection } from "./reflection.ts";

/** Maximum streams per client. Clients without a token may open streams of the health service. */
const MAX_STREAMS = 100;

/** Creates health and reflection, which tools and load balancers expect from any gRPC server. */
export function createTools(node: HedgerowNode, clock: Clock): ServiceHandlers {
  const gate = new StreamGate(MAX_STREAMS, "health and reflection");
  const health = createHealth(CLIENT_SERVICES, node, clock, gate);
  return {
    routes: health.routes,
    register(router) {
      health.register(router);
      registerReflection(router, [...CLIENT_SERVICES, Health], gate);
    },
  };
}
