// One Redis node with Bun's own client. Redis syncs every write before it responds.
import { RedisClient } from "bun";
import { fill, keysFor, VALUE } from "../harness/keys.ts";
import type { Server } from "../harness/pair.ts";
import {
  accepts,
  endProcess,
  removeFolder,
  requireProgram,
  scratchFolder,
  startProgram,
} from "../harness/processes.ts";
import { freePort } from "../../test/kit/ports.ts";
import { playRole } from "../harness/roles.ts";

export async function startRedis(): Promise<Server> {
  requireProgram("redis-server", "redis-server");
  const folder = await scratchFolder();
  const port = freePort();
  const command = [
    ["redis-server", "--bind", "127.0.0.1", "--port", String(port), "--dir", folder],
    ["--appendonly", "yes", "--appendfsync", "always", "--save", ""],
  ].flat();
  const child = await startProgram(command, { ready: () => accepts(port) });
  return {
    info: { port },
    async [Symbol.asyncDispose]() {
      await endProcess(child);
      await removeFolder(folder);
    },
  };
}

if (import.meta.main) {
  await playRole({
    client: async (info) => {
      const redis = new RedisClient(`redis://127.0.0.1:${info.port}`);
      await redis.connect();
      const key = keysFor(info);
      if (!info.reads) return (n) => redis.set(key(n), VALUE);
      await fill(info, (each) => redis.set(each, VALUE));
      return (n) => redis.get(key(n));
    },
  });
}
