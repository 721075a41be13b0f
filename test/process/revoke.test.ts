// Revokes locks and permits of real pods, again and again, and compares the times at which the pods held them.
import { expect, test } from "bun:test";
import { dirname, join } from "node:path";
import { durationMs } from "@bufbuild/protobuf/wkt";
import type { CallOptions } from "@connectrpc/connect";
import { createClient } from "../../src/client/client.ts";
import { HedgerowError } from "../../src/errors.ts";
import { type Process, testFolder } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { LONG } from "../kit/long.ts";
import { freePort } from "../kit/ports.ts";
import { LAST_RELEASE } from "../kit/released.ts";
import { until } from "../kit/wait.ts";
import { BINARY } from "./processes.ts";
import { POSTGRES, SPANNER, SQLITE, type StoreKind } from "./stores.ts";

const PROGRAM = [process.execPath, join(import.meta.dir, "children/stuck-holder.ts")];
const LIBRARY = join(import.meta.dir, "../../src/index.ts");
const REVOCATIONS = LONG ? 30 : 6;
const LIMIT_MS = 600_000;
const PERMITS = 2;
/**
 * Errors of revocations that do not count: the claim has ended since it was listed, or a pod leads that is paused, or the paused pod blocks the store.
 */
const MISSES = [
  "not_found",
  "conflict",
  "no_leader",
  "timeout",
  "unavailable",
  "outcome_unknown",
] as const;
/** Milliseconds for a revocation while a pod is paused. A pause within a transaction blocks SQLite and the emulator. */
const PAUSED_CALL_MS = 1_000;

interface Scenario {
  readonly store: StoreKind;
  /** `lock`, or the limit that the pods give. */
  readonly kind: "lock" | number;
  /** The control: releases the lock with the token that the list shows. */
  readonly releases?: boolean;
  /** With 0 the pods only acquire their claims, under a lease that outlasts a stall. */
  readonly revocations?: number;
}

/** Returns the most holders that any name had at one time. */
async function revokeUnderLoad({
  store,
  kind,
  releases = false,
  revocations = REVOCATIONS,
}: Scenario) {
  const folder = await testFolder();
  await using database = await store.make();
  await using running = new AsyncDisposableStack();
  const url = database.env.HEDGEROW_STORE ?? database.flags[1] ?? "sqlite:./hedgerow.db";
  // A permit lasts for two leases of the nodes. A lock has its own.
  const lease = kind === "lock" || revocations === 0 ? "60s" : LONG ? "4s" : "2s";
  const node = await serve(folder, ["--store", url, "--lease", lease], [BINARY], database.env);
  const client = createClient({ addresses: node.url, timeoutMs: 60_000 });
  const released = join(dirname(await LAST_RELEASE.extract(join(folder, "released"))), "index.ts");
  // The emulator has one transaction at a time, and each held lock needs three per lease.
  const lockLeaseMs = store === SPANNER ? 3_000 : 1_000;
  const count = !LONG ? 3 : kind === "lock" ? 6 : 12;
  const names = Array.from({ length: count }, (_, i) => `claim-${i}`);
  const startPod = (library: string) =>
    startProcess(
      [library, url, `127.0.0.1:${freePort()}`, `${kind}`, `${lockLeaseMs}`, ...names],
      folder,
      database.env,
      PROGRAM,
    );
  const [pausable, current] = [startPod(LIBRARY), startPod(LIBRARY)];
  const old = startPod(released);
  const pods = [pausable, current, old];
  running.defer(() => killAll([node.process, ...pods]));
  await Promise.all(pods.map((pod) => pod.waitForOutput(/^address /m)));

  const limit = kind === "lock" ? 1 : kind;
  const mostHolders = () => Math.max(...names.map((name) => mostAtOnce(spansOf(pods, name))));
  const pauses = !releases && (LONG || store === POSTGRES);
  const hits = { all: 0, released: 0, paused: 0 };
  const misses: Record<string, number> = {};
  const isDone = () =>
    hits.all >= revocations &&
    (hits.released > 0 || revocations === 0) &&
    (hits.paused > 0 || !pauses) &&
    (!releases || mostHolders() > limit);
  const countMiss = (error: unknown): undefined => {
    if (!HedgerowError.is(error, ...MISSES)) throw error;
    misses[error.code] = (misses[error.code] ?? 0) + 1;
  };
  let isPaused = false;
  let lastHitAt = 0;
  /** Returns the milliseconds until the next holder can begin. */
  const free = async (name: string, token: string, owner: string, call: CallOptions) => {
    if (releases) return client.releaseLock({ name, token }).then(() => 500);
    const revoked = await (kind === "lock"
      ? client.revokeLock({ name, token }, call)
      : client.revokePermit({ name, owner }, call));
    return durationMs(revoked.freeIn ?? expect.unreachable());
  };
  const revokeOne = async (name: string) => {
    const { locks = [], semaphores = [] } = (await client.claims({ name }).catch(countMiss)) ?? {};
    const [claim] = [...locks, ...semaphores];
    const holder = claim?.holders.find(({ revoked }) => !revoked);
    const pod = pods.find((each) => addressOf(each) === holder?.node);
    if (claim === undefined || holder === undefined || pod === undefined) return;
    // The holder sleeps through its revocation and the start of its successor.
    const pausesPod = pauses && !isPaused && pod === pausable && hits.paused <= hits.all / 25;
    if (pausesPod) {
      isPaused = true;
      pod.child.kill("SIGSTOP");
    }
    try {
      const call = pausesPod ? { timeoutMs: PAUSED_CALL_MS } : {};
      const sentAt = Date.now();
      const freeInMs = await free(name, claim.token, holder.owner, call);
      hits.all++;
      lastHitAt = sentAt;
      if (pod === old) hits.released++;
      if (pausesPod) hits.paused++;
      if (pausesPod || releases) await Bun.sleep(freeInMs + 300);
    } catch (error) {
      countMiss(error);
    } finally {
      if (pausesPod) {
        pod.child.kill("SIGCONT");
        isPaused = false;
      }
    }
  };
  const giveUpAt = Date.now() + LIMIT_MS / 2;
  const repeat = async (work: () => Promise<unknown>, pauseMs: number) => {
    for (; !isDone() && Date.now() < giveUpAt; await Bun.sleep(pauseMs)) await work();
  };
  try {
    await Promise.all([
      ...names.map((name) => repeat(() => revokeOne(name), 50 * count)),
      repeat(() => client.put({ key: "load", value: "x" }).catch(countMiss), store.pauseMs / 3),
    ]);
    expect(isDone(), JSON.stringify({ hits, misses, log: node.process.stderr.slice(-1_000) })).toBe(
      true,
    );
    expect([pausable, current, old].filter(hasEnded).map(({ stderr }) => stderr)).toEqual([]);
    const hasSuccessor = (name: string) => spansOf(pods, name).some(({ from }) => from > lastHitAt);
    await until("a revoked claim has a new holder", () => releases || names.some(hasSuccessor));
    // Each revocation may have come before the last permit's grant.
    await until("a claim has had all its holders at once", () => mostHolders() >= limit);
  } catch (error) {
    if (mostHolders() <= limit) throw error; // a lack of progress must not hide too many holders
  }
  const spans = names.map((name) => spansOf(pods, name));
  const most = mostHolders();
  if (LONG)
    console.log(
      store.name,
      JSON.stringify({ kind, hits, misses, holds: spans.flat().length, most }),
    );
  return most;
}

function hasEnded({ child }: Process): boolean {
  return child.exitCode !== null;
}

function addressOf({ stdout }: Process): string | undefined {
  return /^address (.*)$/m.exec(stdout)?.[1];
}

async function killAll(processes: readonly Process[]): Promise<void> {
  for (const { child } of processes) child.kill("SIGKILL");
  await Promise.all(processes.map(({ child }) => child.exited));
}

interface Span {
  readonly from: number;
  readonly to: number;
}

function spansOf(pods: readonly Process[], name: string): Span[] {
  return pods.flatMap(({ stdout }) => {
    const lines = [...stdout.matchAll(new RegExp(`^held ${name} (\\d+) (\\d+)\\n`, "gm"))];
    const ends = new Map(lines.map(([, from, to]) => [Number(from), Number(to)]));
    return [...ends].map(([from, to]) => ({ from, to }));
  });
}

function mostAtOnce(spans: readonly Span[]): number {
  const holdersAt = (time: number) => spans.filter(({ from, to }) => from <= time && time <= to);
  return Math.max(...spans.map(({ from }) => holdersAt(from).length));
}

for (const store of LONG ? [SQLITE, POSTGRES, SPANNER] : [POSTGRES]) {
  store.describe(`revocations on ${store.name}`, () => {
    test(
      "revoked locks, also of a released node, never have two holders",
      async () => expect(await revokeUnderLoad({ store, kind: "lock" })).toBe(1),
      LIMIT_MS,
    );
    test(
      "revoked permits, also of a released node, never exceed the limit",
      async () => expect(await revokeUnderLoad({ store, kind: PERMITS })).toBe(PERMITS),
      LIMIT_MS,
    );
  });
}

test(
  "control: ReleaseLock with the listed token gives two holders",
  async () => {
    const most = await revokeUnderLoad({
      store: SQLITE,
      kind: "lock",
      releases: true,
      revocations: 6,
    });
    expect(most).toBeGreaterThan(1);
  },
  LIMIT_MS,
);

test(
  "control: pods that give a greater limit exceed the checked one",
  async () => {
    expect(
      await revokeUnderLoad({ store: SQLITE, kind: PERMITS + 1, revocations: 0 }),
    ).toBeGreaterThan(PERMITS);
  },
  LIMIT_MS,
);
