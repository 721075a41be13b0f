// Attached processes and nodes of the last release, beside today's.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "../../../src/client/node.ts";
import type { Participant } from "../../../src/owners/participants.ts";
import { KeyShards, ShardPlacement } from "../../../src/owners/shard-placement.ts";
import {
  counterErrors,
  deliveryErrors,
  holderErrors,
  KEYS,
  type SentMessage,
  type ServiceEvent,
  serviceEventsOf,
  TASKS,
  tenuresOf,
} from "../../interop/attach-trial/checks.ts";
import { ATTACHED_DRIVERS } from "../../interop/attach-trial/drivers.ts";
import { Driver } from "../../interop/client-trial/driver.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";
import { serve, type ServedNode, startProcess } from "../../kit/cli/serve-kit.ts";
import { LONG } from "../../kit/long.ts";
import { freePort } from "../../kit/ports.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { until } from "../../kit/wait.ts";
import { buildDrivers, releasedDrivers } from "./drivers.ts";
import { DIRECTIONS, type Version } from "./pod.ts";

const TIMEOUT_MS = 300_000;
const SHARDS = 31;
/** No granted time runs out during a test. */
const FLAGS = ["--attach", "--shards", `${SHARDS}`, "--lease", "120s"];
/** Several times as long as an idle machine needs to move released shards. */
const HOLD_MS = 3_000;

/** Python's two clients share the code that speaks to the node. */
const LANGUAGES = LONG ? Object.keys(ATTACHED_DRIVERS) : ["Node", "Python with threads", "Go"];

type Service = Driver<ServiceEvent>;

let builds = "";
let programs: Record<Version, readonly string[]>;
let drivers: Record<Version, Map<string, readonly string[]>>;

async function attachService(node: ServedNode, client: Version, language: string) {
  const proxy = await TcpProxy.before(new URL(node.url).host);
  atEnd(() => proxy[Symbol.asyncDispose]());
  const name = `${client} client at ${node.peer}`;
  const service: Service = new Driver(drivers[client].get(language) ?? [], name, [proxy]);
  atEnd(() => service[Symbol.asyncDispose]());
  await until(`the ${name} attaches`, () => {
    if (!service.running) throw new Error(service.report);
    return serviceEventsOf(service, "attached")[0];
  });
  return service;
}

function untilHasAllTasks(service: Service): Promise<unknown> {
  return until(`the ${service.name} has all tasks`, () =>
    TASKS.every((task) => tenuresOf([service], task).length > 0),
  );
}

/** Messages of all services of a test. */
class Messages {
  readonly sent: SentMessage[] = [];

  /** Sends new messages until each key's owner, the leader and all members have handled one. */
  async sendAll(service: Service): Promise<void> {
    for (const key of KEYS) await this.#sendUntilHandled(service, "SendToOwner", key);
    await this.#sendUntilHandled(service, "Send");
    await this.#sendUntilHandled(service, "Broadcast");
  }

  async #sendUntilHandled(service: Service, method: SentMessage["method"], key?: string) {
    await until(`${method} of the ${service.name}`, async () => {
      const request = { id: `${this.sent.length}`, key };
      const sentAt = Date.now();
      const answer = await service.call<Pick<SentMessage, "reply" | "failed">>(method, request);
      const result = answer.ok ? { ...answer.value, outcome: "ok" } : { outcome: answer.code };
      this.sent.push({ ...request, ...result, method, sender: service.name, sentAt });
      return answer.ok && (answer.value.failed ?? []).length === 0;
    });
  }
}

/** An address whose node should own one of the keys beside the node at `peer`. One of 64 addresses gets none. */
function rivalAddress(peer: string): string {
  const placement = new ShardPlacement(SHARDS, "rendezvous");
  const shards = KEYS.map((key) => new KeyShards(SHARDS).shardOf(key));
  for (;;) {
    const rival = `127.0.0.1:${freePort()}`;
    const both = [peer, rival].map((address) => ({ address, endpoint: address, incarnation: 1 }));
    placement.update(both as Participant[]);
    if (shards.some((shard) => placement.ownerOf(shard)?.address === rival)) return rival;
  }
}

/**
 * Kills a node whose process has all tasks, and starts `program` at its address. Returns a process at another node, which
 * gets the shards that `program` releases.
 */
async function replaceKilledNode(killed: Version, program: readonly string[]) {
  const folder = await temporaryFolder();
  const node = await serve(folder, FLAGS, programs[killed]);
  await untilHasAllTasks(await attachService(node, killed, "Node"));
  const other = await serve(folder, [...FLAGS, "--peer-addr", rivalAddress(node.peer)]);
  node.process.child.kill("SIGKILL");
  await node.process.ended();
  // The node does not get ready, since it knows no leader.
  const addresses = ["--peer-addr", node.peer, "--http-addr", "127.0.0.1:0"];
  const restarted = startProcess(["serve", ...addresses, ...FLAGS], folder, {}, program);
  await until("the node serves", () => restarted.stderr.includes("serving"));
  return attachService(other, "current", "Node");
}

describe.each([LAST_RELEASE])("$name", (release) => {
  beforeAll(async () => {
    builds = await mkdtemp(join(tmpdir(), "hedgerow-drivers-"));
    programs = { released: [await release.binary()], current: PROGRAM };
    drivers = {
      released: new Map(await releasedDrivers(release, "attach-trial", builds)),
      current: new Map(await buildDrivers(ATTACHED_DRIVERS, builds)),
    };
  }, TIMEOUT_MS);
  afterAll(() => rm(builds, { recursive: true, force: true }));

  test.each(LANGUAGES)(
    "%s: with each client at the other version's node, an update and a rollback keep one holder of each task, and lose no message",
    async (language) => {
      const folder = await temporaryFolder();
      const messages = new Messages();
      const startPod = async (version: Version, client: Version) => {
        const node = await serve(folder, FLAGS, programs[version]);
        return { node, service: await attachService(node, client, language) };
      };
      let pod = await startPod("released", "current");
      const services = [pod.service];
      await untilHasAllTasks(pod.service);

      for (const [client, version] of DIRECTIONS) {
        const former = pod;
        pod = await startPod(version, client);
        services.push(pod.service);
        await messages.sendAll(former.service);
        await messages.sendAll(pod.service);
        former.service.signal("SIGTERM");
        expect(await former.service.exited(), former.service.report).toBe(0);
        former.node.process.child.kill("SIGTERM");
        expect(await former.node.process.ended()).toBe(0);
        await untilHasAllTasks(pod.service);
        await messages.sendAll(pod.service);
      }

      const errors = holderErrors(services);
      await using cluster = connect(pod.node.url, { timeoutMs: 60_000 });
      for (const key of KEYS) {
        const history = (await cluster.get(key, { limit: -1 })).map(({ value }) => value).reverse();
        const increments = messages.sent.filter((message) => message.key === key);
        errors.push(...counterErrors(increments, history));
      }
      const handled = services.flatMap((service) => serviceEventsOf(service, "handled"));
      const sends = messages.sent.filter(({ method }) => method === "Send");
      errors.push(
        ...deliveryErrors(
          sends,
          handled.map(({ id }) => id),
        ),
      );
      expect(errors).toEqual([]);
    },
    TIMEOUT_MS,
  );

  test.each([...DIRECTIONS])(
    "a %s node is killed: a %s node at its address releases no shard that is granted to its process",
    async (killed, next) => {
      const rival = await replaceKilledNode(killed, programs[next]);
      await Bun.sleep(HOLD_MS);
      expect(serviceEventsOf(rival, "working")).toEqual([]);
    },
    TIMEOUT_MS,
  );
});
