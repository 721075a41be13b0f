import { expect, test } from "bun:test";
import { durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import { createClient } from "../../../src/client/client.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import type { LeaseRequest } from "../../../src/claims/permits/permit-leases.ts";
import { atEnd } from "../../kit/at-end.ts";
import { failureOf } from "../../kit/wait.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { appFor, serveApp } from "../../kit/http/serve-node.ts";
import type { Semaphores } from "../../../src/claims/permits/semaphores.ts";
import { loneApi, loneParts } from "../../kit/http/lone-api.ts";

test("calls for leased permits reach the node, with their errors", async () => {
  const asked: LeaseRequest[] = [];
  const leases = {
    acquire: async (request: LeaseRequest) => {
      if (request.owner !== "a") throw new HedgerowError("taken", "semaphore full");
      asked.push(request);
      return 1_000;
    },
    release: async (_: string, owner: string) => owner === "a",
  };
  const clock = systemClock();
  const semaphores = { leases } as unknown as Semaphores;
  const node = fakeNode({});
  const api = loneApi(node, clock, undefined, { ...loneParts(clock), semaphores });
  const listener = serveApp(appFor(node, { api }));
  atEnd(() => listener.stop());
  const client = createClient({ addresses: listener.url, retries: 0 });
  const request = { name: "jobs", limit: 2, owner: "a" };
  const { owner, lease } = await client.acquireSemaphore({ ...request, wait: durationFromMs(500) });
  expect([owner, lease && durationMs(lease)]).toEqual(["a", 1_000]);
  await client.acquireSemaphore({ ...request, hold: "h", waited: durationFromMs(60 * 86_400_000) });
  const common = { semaphore: "jobs", limit: 2, owner: "a" };
  expect(asked).toEqual([
    { ...common, hold: "", waitMs: 500, waitedMs: 0 },
    { ...common, hold: "h", waitMs: undefined, waitedMs: 60 * 86_400_000 },
  ]);
  const other = client.acquireSemaphore({ ...request, owner: "b" });
  expect(await failureOf(other)).toMatchObject({ code: "taken", message: "semaphore full" });
  const unnamed = client.acquireSemaphore({ ...request, owner: "" });
  expect(await failureOf(unnamed)).toMatchObject({ code: "invalid_argument" });
  const release = async (of: string) => await client.releaseSemaphore({ name: "jobs", owner: of });
  expect((await release("a")).released).toBe(true);
  expect((await release("b")).released).toBe(false);
});
