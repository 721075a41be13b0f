// Workers in each language behind a balancer of connections, such as a Service. Only a new connection reaches another node.
import { expect, test } from "bun:test";
import { connect, textOf } from "../../src/client/node.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { TcpProxy } from "../kit/tcp-proxy.ts";
import { until } from "../kit/wait.ts";
import { buildDrivers } from "../process/releases/drivers.ts";
import { Driver } from "./client-trial/driver.ts";
import { BRIEF_PREFIXES, PREFIX, STATE_DRIVERS } from "./state-trial/drivers.ts";

const TIMEOUT_MS = 300_000;
const LEASE_MS = 10_000;
const PREFIX_FLAGS = [PREFIX, ...BRIEF_PREFIXES].flatMap((each) => ["--state-prefix", each]);
const KEYS = Array.from({ length: 64 }, (_, i) => `${PREFIX}${i}`);
const ORDER = { id: "m", verb: "read", delayMs: 0, waitMs: 0, next: "write", nextWaitMs: 0 };

test(
  "workers keep their attachments and fail no call, although connections lead to a paused node and to nodes without the flag",
  async () => {
    const folder = await temporaryFolder();
    const commands = await buildDrivers(STATE_DRIVERS, folder);
    const flags = ["--workers", "--shards", "7", "--lease", `${LEASE_MS}ms`, ...PREFIX_FLAGS];
    const home = await serve(folder, flags);
    const withoutAttach = await serve(await temporaryFolder());
    const sidecar = await serve(await temporaryFolder(), ["--attach"]);
    const hostOf = ({ url }: { url: string }) => new URL(url).host;
    await using paused = await TcpProxy.before(hostOf(home));
    paused.blackHole();

    let targets = [hostOf(withoutAttach), hostOf(home)];
    const workers: Driver<{ event: string }>[] = [];
    for (const [name, command] of commands) {
      let next = 0;
      const balancer = await TcpProxy.before(() => targets[next++ % targets.length] as string);
      const worker = new Driver(command, name, [balancer]);
      atEnd(() => balancer[Symbol.asyncDispose]());
      atEnd(() => worker[Symbol.asyncDispose]());
      workers.push(worker);
      await until(`${name} has attached`, () => {
        if (!worker.running) throw new Error(worker.report);
        return worker.events.length > 0;
      });
    }
    await using cluster = connect(home.url, { timeoutMs: 60_000 });
    const untilEachServes = () =>
      until("each worker has replied", async () => {
        const calls = KEYS.map((key) => cluster.sendToOwner(key, JSON.stringify(ORDER)));
        const names = (await Promise.all(calls)).map((reply) => textOf(reply).split("#")[0]);
        return new Set(names).size === workers.length;
      });
    await untilEachServes();

    // The node behind all open connections pauses.
    targets = [paused.host, hostOf(withoutAttach), hostOf(sidecar), hostOf(home), hostOf(home)];
    for (const { proxies } of workers) proxies[0]?.silence();
    const leaseEnded = Bun.sleep(LEASE_MS);
    await untilEachServes();
    await leaseEnded;
    await untilEachServes();

    for (const worker of workers) worker.signal("SIGTERM");
    for (const worker of workers) expect(await worker.exited(), worker.report).toBe(0);
    expect(home.process.stderr.match(/process attached/g)).toHaveLength(workers.length);
    expect(home.process.stderr).not.toContain("stopped renewing");
  },
  TIMEOUT_MS,
);
