// Locks and permits of clients behind a load balancer, which sends each connection or request to another node.
import { expect } from "bun:test";
import { atEnd } from "../kit/at-end.ts";
import {
  allConclusive,
  expectWithin,
  judgesTime,
  realTimeTests,
  Stopwatch,
  TIMED,
  timeUntil,
} from "../kit/real-time.ts";
import { Balancer } from "./balancer.ts";
import { failureOf } from "./faults/failure.ts";
import { HOLD, HoldCommand } from "./hold-command.ts";
import { type Answer, callApi, Cluster, type Node } from "./processes.ts";
import { TcpBalancer } from "./tcp-balancer.ts";

const NODE_LEASE_MS = TIMED ? 2_000 : 5_000;
/** Lease of the permits, and of the locks. */
const LEASE_MS = 2 * NODE_LEASE_MS + 2_000;
const KEPT_MS = LEASE_MS + 2_000;
const RELEASE_MS = 1_000;
const POLL_EVERY_MS = 500;

const LOCK = { method: "AcquireLock", request: { leaseMs: LEASE_MS } } as const;
const PERMIT = { method: "AcquireSemaphore", request: { limit: 1 } } as const;

type Claim = typeof LOCK | typeof PERMIT;

/** Acquires a claim at a URL, calls `held`, keeps the claim until `ended` aborts, and releases it. */
type Keep = (url: string, name: string, held: () => void, ended: AbortSignal) => Promise<void>;

/** Whether a stall explains a renewal's error. */
function mayMissNode(code: string): boolean {
  return !judgesTime() && code === "unavailable";
}

/** Calls `renew` until `ended` aborts. Throws if a renewal fails, or if a lease has expired. */
async function keepRenewed(
  ended: AbortSignal,
  renew: () => Promise<Answer<{ lease: string }>>,
): Promise<void> {
  let sinceRenewal = new Stopwatch();
  let leaseMs = Infinity;
  while (!ended.aborted) {
    const sinceSent = new Stopwatch();
    const answer = await renew();
    expectWithin("the next renewal", sinceRenewal.read(), leaseMs);
    if (answer.ok) {
      leaseMs = Number.parseFloat(answer.value.lease) * 1e3;
      sinceRenewal = sinceSent;
    } else if (!mayMissNode(answer.code)) {
      throw new Error([answer.message, ...cluster.nodes.map(({ stderr }) => stderr)].join("\n"));
    }
    await Bun.sleep(POLL_EVERY_MS);
  }
}

const byCommand =
  (words: (name: string) => string[]): Keep =>
  async (url, name, held, ended) => {
    const command = new HoldCommand({ url }, [...words(name), "--wait", "60s"], HOLD);
    await command.held();
    ended.addEventListener("abort", () => command.signal("SIGTERM")); // passed to the script
    held();
    expect([await command.ended(), command.stderr]).toEqual([128 + 15, ""]);
  };

const byUnaryCalls: Keep = async (url, name, held, ended) => {
  await keepRenewed(ended, async () => {
    const permit = { name, limit: 1, owner: "http" };
    const answer = await callApi<{ lease: string }>(url, "AcquireSemaphore", permit);
    held();
    return answer;
  });
  const released = await callApi(url, "ReleaseSemaphore", { name, owner: "http" });
  expect(released).toEqual({ ok: true, value: { released: true } });
};

const CLIENTS: readonly (readonly [string, Claim, Keep])[] = [
  ["lock-command", LOCK, byCommand((name) => ["lock", name, "--lease", `${LEASE_MS}ms`])],
  ["permit-command", PERMIT, byCommand((name) => ["semaphore", "acquire", name, "--limit", "1"])],
  ["permit-unary", PERMIT, byUnaryCalls],
];

let cluster: Cluster;
const testInRealTime = realTimeTests(120_000, async () => {
  cluster = await Cluster.start({ lease: `${NODE_LEASE_MS}ms` });
  atEnd(() => cluster[Symbol.asyncDispose]());
  await cluster.settled();
});

/** Tries to acquire a claim at once, and keeps it. Returns the error's code, or null if the claim was free. */
async function refusal(name: string, { method, request }: Claim) {
  const [node] = cluster.nodes as [Node];
  const hold = method === "AcquireSemaphore" && { hold: crypto.randomUUID() };
  const answer = await callApi(node.url, method, { ...request, ...hold, name, wait: "0s" });
  return answer.ok ? null : failureOf(answer).code;
}

for (const [unit, kind] of [
  ["connection", TcpBalancer],
  ["request", Balancer],
] as const) {
  testInRealTime(
    `behind a load balancer that sends each ${unit} to another node, all clients keep their claims for longer than a lease, and release them`,
    async () => {
      await using balancer = await kind.start(cluster.nodes.map(({ url }) => new URL(url).host));
      const kept = CLIENTS.map(async ([name, claim, keep]) => {
        const held = Promise.withResolvers<void>();
        const ended = new AbortController();
        const keeping = keep(balancer.url, name, held.resolve, ended.signal);
        await Promise.race([held.promise, keeping]);
        const keptUntil = performance.now() + KEPT_MS;
        const seen = new Set<string | null>();
        do {
          await Promise.race([Bun.sleep(POLL_EVERY_MS), keeping]);
          seen.add(await refusal(name, claim));
        } while (performance.now() < keptUntil);
        ended.abort();
        await keeping;
        expect([name, ...seen]).toEqual([name, "taken"]);
        const isFree = async () => (await refusal(name, claim)) === null;
        return timeUntil(`${name} is free`, isFree);
      });
      for (const release of await allConclusive(kept))
        expectWithin("a release", release, RELEASE_MS);
    },
  );
}
