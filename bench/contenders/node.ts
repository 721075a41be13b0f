// Complete Hedgerow nodes, started by the library: a leader, the calling node, and sometimes another member.
import { join } from "node:path";
import { Hedgerow, type HedgerowNode } from "../../src/index.ts";
import { fill, keysFor, VALUE } from "../harness/keys.ts";
import type { Call } from "../harness/load.ts";
import { roleServer, type Server } from "../harness/pair.ts";
import { removeFolder, scratchFolder, waitUntil } from "../harness/processes.ts";
import { freePort } from "../../test/kit/ports.ts";
import { type Info, playRole } from "../harness/roles.ts";

const JOIN_DEADLINE_MS = 15_000;

/** The store of a benchmark's nodes. */
export interface NodeStore extends Info {
  /** Value of `--store`. */
  readonly store: string;
  /** `host:port` of the Spanner emulator; empty for other stores. */
  readonly emulator: string;
}

/**
 * Starts nodes on a new SQLite file, or on `store`. The first one leads. If `count` is 0, the calling node leads.
 * `library` is the path of another release's library, which all nodes then run.
 */
export async function startNodes(
  count: number,
  core?: number,
  store?: NodeStore,
  library = "",
): Promise<Server> {
  const stack = new AsyncDisposableStack();
  try {
    let info: Info = { ...(store ?? (await newFile(stack))), members: 0, library };
    for (let members = 1; members <= count; members++) {
      info = stack.use(await roleServer(import.meta.path, { ...info, members }, core)).info;
    }
    return { info, [Symbol.asyncDispose]: () => stack.disposeAsync() };
  } catch (error) {
    await stack.disposeAsync();
    throw error;
  }
}

export async function newFile(stack: AsyncDisposableStack): Promise<NodeStore> {
  const folder = await scratchFolder();
  stack.defer(() => removeFolder(folder));
  return { store: `sqlite:${join(folder, "hedgerow.db")}`, emulator: "" };
}

/** All other options have their defaults: mutual TLS, fenced and durable writes. */
export async function joined(
  { store, emulator, library }: Info,
  members: number,
): Promise<HedgerowNode> {
  process.env.SPANNER_EMULATOR_HOST = String(emulator);
  const version: { Hedgerow: typeof Hedgerow } = library
    ? await import(String(library))
    : { Hedgerow };
  const node = await version.Hedgerow.start({
    store: String(store),
    address: `127.0.0.1:${freePort()}`,
    onSend: (data) => data,
    shards: 251,
    onKey: (data) => data,
    onBroadcast: (data) => data,
  });
  await waitUntil(`${members} members and a leader`, JOIN_DEADLINE_MS, () => {
    return node.leader !== null && node.members().length === members;
  });
  return node;
}

async function callOf(node: HedgerowNode, info: Info): Promise<Call> {
  const data = new Uint8Array(64);
  const key = keysFor(info);
  switch (info.call) {
    case "put":
      return (n) => node.put(key(n), VALUE);
    case "get":
      if (info.filled !== true) await fill(info, (each) => node.put(each, VALUE));
      return (n) => node.get(key(n));
    case "send":
      return () => node.send(data);
    case "sendToOwner": {
      const elsewhere = await keyOfAnother(node);
      return () => node.sendToOwner(elsewhere, data);
    }
    case "broadcast":
      return () => node.broadcast(data, { skipSelf: true });
    default:
      throw new Error(`no such call: ${info.call}`);
  }
}

/** Returns a key that another node owns. */
async function keyOfAnother(node: HedgerowNode): Promise<string> {
  const keys = Array.from({ length: 100 }, (_, key) => `key ${key}`);
  const find = () =>
    keys.find((key) => ![undefined, node.address].includes(node.ownerOf(key)?.address));
  await waitUntil("another node owns keys", JOIN_DEADLINE_MS, () => find() !== undefined);
  return find() as string;
}

if (import.meta.main) {
  await playRole({
    server: async (info) => {
      await joined(info, Number(info.members));
      return info;
    },
    client: async (info) => {
      const node = await joined(info, Number(info.members) + 1);
      if (node.isLeader !== (info.members === 0)) throw new Error("another node leads than meant");
      return callOf(node, info);
    },
  });
}
