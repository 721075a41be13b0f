// Programs with `closeOnSignal`, which have no try and no catch: `node signaled-program.mjs NAME URL LOCK`.
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { attach, connect, silentLogger } from "hedgerow/client";

const [name, url, lock] = process.argv.slice(2);
const options = { closeOnSignal: true, timeoutMs: 60_000, logger: silentLogger };
const LONG = { leaseMs: 120_000 };

/** Holds the lock until the close interrupts a timer of Node's, and then makes a last write. */
function work(cluster) {
  const sleepThenWrite = async (held) => {
    console.log("ready");
    await sleep(600_000, null, { signal: held.signal }).finally(() =>
      cluster.put(lock, "last words", { fence: held }),
    );
  };
  return cluster.withLock(lock, sleepThenWrite, LONG);
}

const PROGRAMS = {
  works: () => work(connect(url, options)),

  async waits() {
    const cluster = connect(url, options);
    await cluster.lock(lock, LONG).acquire();
    console.log("ready");
    await cluster.withLock(lock, () => {}, LONG);
  },

  async "repeats failed calls"() {
    const cluster = connect(url, options);
    const repeat = async (call) => {
      for (;;) await call().catch(() => {});
    };
    void repeat(() => cluster.get(lock));
    void repeat(() => cluster.withLock(`${lock}/other`, () => {}, LONG));
    await work(cluster);
  },

  async "has a listener"() {
    // This listener is older than the client's, and leaves when it runs.
    process.once("SIGTERM", async () => {
      await working.catch(() => {}); // only the option ends the work
      await cluster.close();
      await sleep(200);
      console.log("listeners:", process.listenerCount("SIGTERM"), process.listenerCount("SIGINT"));
      process.exit(7);
    });
    const cluster = connect(url, options);
    const working = work(cluster);
    await working;
  },

  async "has a node"() {
    const { Hedgerow } = await import("hedgerow");
    const onLeaderChange = (leads) => leads || console.log("resigned");
    const own = { store: "sqlite:own.db", address: "127.0.0.1:0", tls: "none", lease: "60s" };
    const node = await Hedgerow.start({ ...own, onLeaderChange, logger: silentLogger });
    while (!node.isLeader) await sleep(10);
    await work(connect(url, options));
  },

  async hangs() {
    const { signal } = await connect(url, options).lock(lock, LONG).acquire();
    // The close waits 5 s for this work. The second signal counts after half a second.
    signal.addEventListener("abort", () => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600);
      process.emit("SIGINT", "SIGINT");
    });
    console.log("ready");
  },

  async "finds no node"() {
    const attaching = attach("http://127.0.0.1:1", options);
    console.log("ready");
    await attaching;
  },
};

await PROGRAMS[name]();
