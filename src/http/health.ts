import { Hono } from "hono";
import { messageOf } from "../errors.ts";
import { GO_LEADER_FIX, goLeaderProblem } from "../leader/go-leader.ts";
import type { HedgerowNode } from "../api/node.ts";
import { Operation } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import { line } from "./text-response.ts";

/** Timeout in milliseconds. Kubernetes' probes give up after one second by default. */
const READY_TIMEOUT_MS = 900;
/** Timeout of the node's own checks. Shorter, so their error, which names a silent database, is reported in time. */
const CHECK_TIMEOUT_MS = 750;

/** Throws the reason if the node is not ready, or does not report its readiness in time. */
export async function checkReadiness(
  node: HedgerowNode,
  clock: Clock,
  signal?: AbortSignal,
): Promise<void> {
  using operation = new Operation(clock, "readiness", { signal }, READY_TIMEOUT_MS);
  await operation.race(node.ready({ timeoutMs: CHECK_TIMEOUT_MS }));
}

/** `/livez`: 200 while the process runs. `/readyz` and `/servingz`: 200, or 503 with the missing condition. */
export function healthRoutes(node: HedgerowNode, clock: Clock): Hono {
  const app = new Hono();
  app.get("/livez", () => line(200, "ok"));
  app.get("/readyz", async (c) => {
    try {
      await checkReadiness(node, clock, c.req.raw.signal);
      const { goLeader } = node.status();
      if (goLeader === undefined) return line(200, "ok");
      return line(200, `ok, but ${goLeaderProblem(goLeader)}: ${GO_LEADER_FIX}`);
    } catch (error) {
      return line(503, messageOf(error));
    }
  });
  app.get("/servingz", () =>
    node.serving().then(
      () => line(200, "ok"),
      (error: unknown) => line(503, messageOf(error)),
    ),
  );
  return app;
}
