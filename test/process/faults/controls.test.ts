import { test } from "bun:test";
import { untilConclusive } from "../../kit/real-time.ts";
import { Cluster, UNPROTECTED_BINARY } from "../processes.ts";
import { until } from "../../kit/wait.ts";
import { describeOnStores, type StoreKind } from "../stores.ts";
import { Holders, LOCK } from "./holders.ts";
import { Recorder } from "./recorder.ts";

/** Limit of calls and of waits for progress. */
const WAIT_MS = 60_000;
/** Long enough that no client releases anything. */
const USE_MS = Infinity;
const PAUSE_MS = 20;
/** Writes of all holders after the lock has two. */
const WRITES = 100;
const MAX_TRIES = 5;

/**
 * Clients of one node hold the lock and most permits. Suspends the node until clients of the other nodes hold them,
 * and resumes it. Returns the violations; null if the others did not get the claims. Writes have no fencing token,
 * which the store would check even for this binary.
 */
async function stopHolder(kind: StoreKind): Promise<string[] | null> {
  const binary = UNPROTECTED_BINARY;
  await using cluster = await Cluster.start({ store: await kind.make(), binary });
  const [leader, victim, other] = await cluster.leaderAndFollowers();
  // Long enough for calls that are in progress at the stop.
  const recorder = new Recorder(WAIT_MS);
  const holders = new Holders(recorder, {
    usePermitMs: () => USE_MS,
    useLockMs: () => USE_MS,
    pauseMs: PAUSE_MS,
    fenced: false,
  });
  const all = [...holders.semaphores, LOCK];
  const first = holders.given(all, WAIT_MS);
  holders.begin([victim]);
  await first;
  holders.begin([leader, other]);
  await until("they write", () => holders.guardedWrites > 10, WAIT_MS);
  victim.signal("SIGSTOP");
  const givenOn = await holders.given(all, kind.takeoverWaitMs).then(
    () => true,
    () => false,
  );
  victim.signal("SIGCONT");
  if (givenOn) {
    const before = holders.guardedWrites;
    await until("two write", () => holders.guardedWrites > before + WRITES, WAIT_MS);
  }
  await holders.stop();
  const violations = [...holders.violations(), ...(await recorder.violations(leader))];
  return givenOn ? violations : null;
}

describeOnStores("without fence and deadline checks", (kind) => {
  test(
    "control: the checkers find two holders of a lock, too many permits, and histories out of order",
    () =>
      untilConclusive(MAX_TRIES, "the control's holders have not interleaved", async () => {
        const violations = await stopHolder(kind);
        if (violations === null) return false;
        const found = (text: string) => violations.filter((each) => each.includes(text)).length;
        const counts = {
          permits: found("hold semaphore-"),
          lock: found(`hold ${LOCK}`),
          histories: found("is not linearizable"),
        };
        console.log(`control on ${kind.name}: ${JSON.stringify(counts)}`);
        // Two holders break a history only if their writes happen to interleave.
        return Object.values(counts).every((count) => count > 0);
      }),
    MAX_TRIES * 180_000,
  );
});
