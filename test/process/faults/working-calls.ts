// The check of progress: after the faults, each kind of call succeeds again at each node. Imports nothing of src.
import { until } from "../../kit/wait.ts";
import type { Node } from "../processes.ts";
import { holdOnce, type Wanted } from "./own-claim.ts";
import { serverStream } from "./server-stream.ts";

const ATTEMPT_TIMEOUT_MS = 10_000;
const AFTER_FAILURE_MS = 100;

/** One attempt, which throws if it fails. `name` is an unused name for its key, lock or semaphore. */
type Attempt = (node: Node, name: string) => Promise<void>;

const ATTEMPTS: Readonly<Record<string, Attempt>> = {
  put: (node, key) => call(node, "Put", { key }),
  "noAppend put": (node, key) => call(node, "Put", { key, noAppend: true }),
  "direct put": (node, key) => call(node, "Put", { key, directWrite: true }),
  transaction: (node, key) => call(node, "Transact", { conditions: [{ key }], puts: [{ key }] }),
  delete: (node, key) => call(node, "Delete", { key }),
  get: (node, key) => call(node, "Get", { key }),
  list: (node, prefix) => call(node, "List", { prefix }),
  "list of claims": (node) => call(node, "Claims", {}),
  send: (node) => call(node, "Send", {}),
  broadcast,
  watch,
  lock: (node, name) => hold(node, { method: "AcquireLock", request: { name } }),
  permit: (node, name) => {
    const request = { name, limit: 1, wait: "3s" };
    return hold(node, { method: "AcquireSemaphore", request });
  },
  "readiness probe": async ({ url }) => {
    const response = await fetch(`${url}/readyz`, { signal: attemptSignal() });
    if (!response.ok) throw new Error(await response.text());
  },
};

/** Repeats each kind of call at each node until it succeeds. Throws with the last error of a kind that does not. */
export async function untilAllCallsWork(nodes: readonly Node[], withinMs: number): Promise<void> {
  await Promise.all(
    nodes.map(async (node) => {
      for (const [kind, attempt] of Object.entries(ATTEMPTS))
        await untilSuccess(node, kind, attempt, withinMs);
    }),
  );
}

async function untilSuccess(
  node: Node,
  kind: string,
  attempt: Attempt,
  withinMs: number,
): Promise<void> {
  let failure: unknown;
  const succeeds = () =>
    attempt(node, `after-faults/${crypto.randomUUID()}`).then(
      () => true,
      (error: unknown) => {
        failure = error;
        return Bun.sleep(AFTER_FAILURE_MS);
      },
    );
  await until(`a ${kind} at ${node.address} after the faults`, succeeds, withinMs).catch(
    (error: Error) => {
      throw new Error(`${error.message}: ${failure}`);
    },
  );
}

async function call(node: Node, method: string, request: object): Promise<void> {
  const answer = await node.call(method, request, ATTEMPT_TIMEOUT_MS);
  if (!answer.ok) throw new Error(`${answer.code}: ${answer.message}`);
}

async function broadcast(node: Node): Promise<void> {
  const replies = serverStream<{ error?: string }>(node, "Broadcast", {}, attemptSignal());
  for await (const { error } of replies) if (error !== undefined) throw new Error(error);
}

/** Writes a key after the watch has begun, and waits until the watch has that key. */
async function watch(node: Node, prefix: string): Promise<void> {
  type Batch = { readonly entries?: readonly unknown[]; readonly synced?: boolean };
  const done = new AbortController();
  using _ = { [Symbol.dispose]: () => done.abort() };
  const signal = AbortSignal.any([done.signal, attemptSignal()]);
  for await (const batch of serverStream<Batch>(node, "WatchPrefix", { prefix }, signal)) {
    if (batch.entries?.length) return;
    if (batch.synced) await call(node, "Put", { key: prefix });
  }
  throw new Error("the watch has ended");
}

async function hold(node: Node, wanted: Wanted): Promise<void> {
  const grants: unknown[] = [];
  await holdOnce(
    node,
    wanted,
    attemptSignal(),
    (claim) => grants.push(claim),
    async () => {},
  );
  if (grants.length === 0) throw new Error("nothing was granted");
}

function attemptSignal(): AbortSignal {
  return AbortSignal.timeout(ATTEMPT_TIMEOUT_MS);
}
