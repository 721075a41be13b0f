import { conclusively, Inconclusive } from "../../kit/real-time.ts";
import { batchedCallOf } from "./bursts.ts";
import { eventsOf } from "./checks.ts";
import type { ClientTrial } from "./client-trial.ts";
import type { DriverProcess } from "./driver-process.ts";

/** Acts on the driver that holds the lock, or on the node that it calls, and ends its own effect. */
export type Fault = (trial: ClientTrial, holder: DriverProcess) => Promise<void>;

/** Longer than the lock's lease of 4 s. */
const OUTAGE_MS = 5_000;
/** Half of a renewal's timeout. */
const REPLY_DELAY_MS = 400;
/** The first bytes of a request for the drivers' lock: its name, and its lease of 4,000 ms. */
const LOCK_REQUEST = "\n\x05trial\x10\xa0\x1f";
/** A waiter's calls last 8 s. A lease that is cut this long after one begins ends early in the next. */
const CUT_AFTER_MS = 5_500;
/** Several leases. The request of a waiter that has no grant by then has timed out. */
const GRANT_MS = 20_000;
/** A shorter stall cannot make the waiter's request end before the cut lease. */
const GRANT_STALL_MS = 1_000;

/** Time in which a node makes the calls of a batch. */
const BATCH_MS = 100;

const restart =
  (signal: NodeJS.Signals): Fault =>
  async (trial, holder) => {
    const { node } = await trial.calledRoute(holder);
    node.signal(signal);
    await node.exited();
    await trial.written(holder);
    node.start();
  };

/** A client that counts from the reply to its last renewal works beyond its lease. */
export const lateRenewal: Fault = async (trial, holder) => {
  for (const proxy of holder.proxies) proxy.responseDelayMs = REPLY_DELAY_MS;
  await Promise.race([
    Bun.sleep(OUTAGE_MS),
    ...holder.proxies.map((proxy) => proxy.nextRequest(holder.token ?? "")),
  ]);
  await trial.cutOff(holder);
  await trial.holder(holder);
  holder.reconnect();
};

/** A client that counts from the reply that grants it the lock works beside the next holder. */
export const lateGrant: Fault = async (trial) => {
  await conclusively(async () => {
    using stalls = trial.measureStalls();
    const holder = await trial.holder();
    const [waiter, formerToken] = [trial.rivalOf(holder), holder.token];
    const nextRequest = () =>
      Promise.race(waiter.proxies.map((proxy) => proxy.nextRequest(LOCK_REQUEST)));
    // Only a new call has a timeout that outlasts the grant's lease. A repeated one has less than half of that.
    let hasRequested = false;
    void nextRequest().then(() => (hasRequested = true));
    await trial.until("the waiter begins a call", () => hasRequested);
    await Bun.sleep(CUT_AFTER_MS);
    let releases: (() => void)[] = [];
    void nextRequest().then(() => {
      releases = waiter.proxies.map((proxy) => proxy.holdBack());
    });
    await trial.cutOff(holder);
    await trial.until("the waiter requests the lock", () => releases.length > 0);
    const granted = await trial.tokenAfter(formerToken, GRANT_MS);
    holder.reconnect();
    if (granted === null) {
      const error = stalls.errorFor("the nodes have listed no grant to the waiter", GRANT_STALL_MS);
      for (const release of releases) release();
      await trial.recovered();
      throw error;
    }
    await trial.holder(waiter);
    const hasArrived = eventsOf(waiter.events, "held").some(({ token }) => token === granted);
    for (const release of releases) release();
    if (hasArrived)
      throw new Inconclusive("the grant has arrived before the replies were held back");
  });
};

/**
 * One driver reaches no node, while the other writes the watched key and publishes. No node has a fault, so only the
 * first driver's client can report a gap.
 */
export const refusedConnections: Fault = async (trial, holder) => {
  const writer = holder.key === "trial/a" ? holder : trial.rivalOf(holder);
  const driver = trial.rivalOf(writer);
  const { proxies } = driver;
  const { proxy: called } = await trial.calledRoute(driver);
  await Promise.all(proxies.map((proxy) => proxy.refuse()));
  for (let i = 0; i < 3; i++) await trial.written(writer);
  // A node that has had no subscriber may report a gap of its own.
  await called.accept();
  await trial.recovered();
  await Promise.all(proxies.filter((proxy) => proxy !== called).map((proxy) => proxy.accept()));
};

export const FAULTS: Readonly<Record<string, Fault>> = {
  "the called node is killed": restart("SIGKILL"),
  "the called node is restarted": restart("SIGTERM"),

  async "the called node is paused"(trial, holder) {
    const { node } = await trial.calledRoute(holder);
    node.signal("SIGSTOP");
    await Bun.sleep(OUTAGE_MS);
    node.signal("SIGCONT");
  },

  async "the called node is cut off from the client"(trial, holder) {
    const { proxy } = await trial.calledRoute(holder);
    proxy.blackHole();
    await trial.written(holder);
    proxy.heal(); // its connections stay silent
  },

  async "the client is paused for longer than its lease"(trial, holder) {
    const token = holder.token ?? "";
    trial.paused.add(token);
    holder.signal("SIGSTOP");
    await trial.holder(holder);
    holder.signal("SIGCONT");
    await trial.until("the former holder notices", () => holder.token !== token);
  },

  async "a proxy loses a put's reply, and breaks connections"(trial, holder) {
    const reply = (await trial.calledRoute(holder)).proxy.loseReplyTo(holder.key);
    await Promise.race([reply.passed, Bun.sleep(OUTAGE_MS)]);
    await Bun.sleep(200); // the node commits
    reply.cut();
    for (let i = 0; i < 5; i++) {
      await trial.written(holder);
      holder.reconnect();
    }
  },

  async "a proxy loses the results of batches"(trial, holder) {
    for (const method of ["Put", "AcquireLock"]) {
      let isLost = false;
      const losses = holder.proxies.map(async (proxy) => {
        const reply = proxy.loseReplyTo(batchedCallOf(method));
        await reply.passed;
        if (isLost) return reply.release(); // this proxy's batch has come after the fault
        isLost = true;
        await Bun.sleep(BATCH_MS);
        reply.cut();
      });
      await trial.burstUntil(holder, `a batch with ${method} is lost`, Promise.race(losses));
    }
  },

  "a renewal's reply comes late, then the client is cut off": lateRenewal,
  "a grant's reply comes after its lease": lateGrant,
};
