// The driver of `bench client` for Node, as a bundle: `node BUNDLE JOB`. client-drivers.ts has the protocol.
import { createInterface } from "node:readline";
import { createClient } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-node";
import type { Lease } from "etcd3";
import { connect, HedgerowError, HedgerowService } from "hedgerow/client";
import { type Client, type Job, prepareWork, type Release } from "./client-work.ts";

const TTL_SECONDS = 3_600;

async function connectHedgerow(url: string, options: object = {}): Promise<Client> {
  const cluster = connect(url, { token: process.env.BENCH_TOKEN, ...options });
  const releaseOf =
    (held: { release(): Promise<unknown> }): Release =>
    () =>
      held.release();
  return {
    put: (key, value) => cluster.put(key, value),
    async get(key) {
      const [entry] = await cluster.get(key);
      return entry && { key, value: entry.value, version: entry.version, expires: !!entry.ttlMs };
    },
    async create(key, value) {
      try {
        await cluster.put(key, value, { ifVersion: "", ttl: TTL_SECONDS * 1_000 });
        return true;
      } catch (error) {
        if (HedgerowError.is(error, "conflict")) return false;
        throw error;
      }
    },
    transact: (a, b, value) =>
      cluster.transaction({
        if: [a, b].map(({ key, version }) => ({ key, version })),
        put: [a, b].map(({ key }) => ({ key, value })),
      }),
    lock: async (name) => releaseOf(await cluster.lock(name).acquire()),
    async tryLock(name) {
      try {
        return releaseOf(await cluster.lock(name).tryAcquire());
      } catch (error) {
        if (HedgerowError.is(error, "taken")) return null;
        throw error;
      }
    },
    watch: (prefix, onValue) =>
      new Promise<void>((onBegun) => {
        // A failure is an unhandled rejection, which ends the driver.
        void (async (): Promise<void> => {
          for await (const { entries } of cluster.watch({ prefix })) {
            onBegun();
            for (const { value } of entries) onValue(value);
          }
        })();
      }),
  };
}

async function connectGenerated(baseUrl: string): Promise<Client> {
  const client = createClient(
    HedgerowService,
    createConnectTransport({ baseUrl, httpVersion: "2" }),
  );
  return { ...(await connectHedgerow(baseUrl)), put: (key, value) => client.put({ key, value }) };
}

async function connectEtcd(hosts: string): Promise<Client> {
  const { Etcd3, EtcdLockFailedError } = await import("etcd3");
  // By default all clients of a process share one connection.
  const etcd = new Etcd3({ hosts, grpcOptions: { "grpc.use_local_subchannel_pool": 1 } });
  const lease: Lease = etcd.lease(TTL_SECONDS, { autoKeepAlive: false });
  const leaseId = await lease.grant();
  const lock = async (name: string): Promise<Release> => {
    const held = await etcd.lock(name).acquire();
    return () => held.release();
  };
  return {
    put: (key, value) => etcd.put(key).value(value).exec(),
    async get(key) {
      const [found] = (await etcd.get(key).exec()).kvs;
      if (found === undefined) return undefined;
      const { value, mod_revision: version } = found;
      return { key, value: value.toString(), version, expires: found.lease !== "0" };
    },
    async create(key, value) {
      const put = etcd.put(key).value(value).lease(leaseId);
      return (await etcd.if(key, "Create", "==", 0).then(put).commit()).succeeded;
    },
    async transact(a, b, value) {
      const { succeeded } = await etcd
        .if(a.key, "Mod", "==", a.version)
        .and(b.key, "Mod", "==", b.version)
        .then(etcd.put(a.key).value(value), etcd.put(b.key).value(value))
        .commit();
      if (!succeeded) throw new Error("the work was not done: a transaction met a conflict");
    },
    lock,
    // etcd3's lock does not wait. Its election is the recipe of client/v3's mutex.
    async waitForLock(name) {
      const campaign = etcd.election(name).campaign("");
      await campaign.wait();
      return () => campaign.resign();
    },
    tryLock: (name) =>
      lock(name).catch((error: unknown) => {
        if (error instanceof EtcdLockFailedError) return null;
        throw error;
      }),
    async watch(prefix, onValue) {
      const watcher = await etcd.watch().prefix(prefix).create();
      watcher.on("put", ({ value }) => onValue(value.toString()));
    },
  };
}

const job: Job = JSON.parse(process.argv[2] ?? "");
const open = {
  hedgerow: connectHedgerow,
  unshared: (url: string) => connectHedgerow(url, { shareRequests: false }),
  generated: connectGenerated,
  etcd: connectEtcd,
}[job.client];
const measure = await prepareWork(job, () => open(job.url));
console.log("{}");
for await (const seconds of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await measure(Number(seconds))));
}
process.exit(0);
