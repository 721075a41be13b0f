// The servers that carry the topics of `bench client`, each with its default settings.
import type { Subprocess } from "bun";
import { createClient } from "../../../src/client/index.ts";
import { freePort } from "../../../test/kit/ports.ts";
import { afterPause, startMembers, type StartStore } from "./client-cluster.ts";
import { buildBinary } from "./client-drivers.ts";
import { hedgerowMembers } from "../failover/members.ts";
import {
  accepts,
  killProcess,
  repository,
  requireProgram,
  startProgram,
  waitUntil,
} from "../../harness/processes.ts";

export interface TopicServer {
  readonly url: string;
  readonly process: Subprocess;
}

/** Starts a cluster of `count` servers. The stack kills them. */
export type StartServers = (count: number, stack: AsyncDisposableStack) => Promise<TopicServer[]>;

/** The leader is the first server, so a case can freeze another without causing an election. Default: today's binary. */
export function hedgerowServers(startStore: StartStore, binary?: string): StartServers {
  return async (count, stack) => {
    const store = await startStore(stack);
    const members = await hedgerowMembers(store, binary ?? (await buildBinary(repository)), count);
    const { processes, leader } = await startMembers(members, stack);
    for (const { url } of members) {
      const client = createClient({ addresses: url });
      const listsAll = async (): Promise<boolean> =>
        (await client.status({})).members.length === count;
      await waitUntil("each node lists all members", 30_000, afterPause(listsAll));
    }
    const servers = members.map(({ url }, i) => ({ url, process: processes[i] as Subprocess }));
    return [...servers.slice(leader), ...servers.slice(0, leader)];
  };
}

export const natsServers: StartServers = (count, stack) => {
  requireProgram("nats-server", "nats-server");
  const routes = Array.from({ length: count }, () => `nats://127.0.0.1:${freePort()}`);
  const start = async (route: string): Promise<TopicServer> => {
    const port = freePort();
    const command = [
      ["nats-server", "--addr", "127.0.0.1", "--port", `${port}`],
      ["--cluster_name", "bench", "--cluster", route, "--routes", routes.join(",")],
    ].flat();
    return { url: `nats://127.0.0.1:${port}`, process: await listening(command, port, stack) };
  };
  return Promise.all(routes.map(start));
};

/** Starts one server, whatever the count. */
export const redisServer: StartServers = async (_, stack) => {
  requireProgram("redis-server", "redis-server");
  const port = freePort();
  const command = ["redis-server", "--bind", "127.0.0.1", "--port", `${port}`, "--save", ""];
  return [{ url: `redis://127.0.0.1:${port}`, process: await listening(command, port, stack) }];
};

async function listening(
  command: readonly string[],
  port: number,
  stack: AsyncDisposableStack,
): Promise<Subprocess> {
  return stack.adopt(await startProgram(command, { ready: () => accepts(port) }), killProcess);
}
