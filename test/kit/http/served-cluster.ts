import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Hedgerow } from "../../../src/hedgerow.ts";
import type { HedgerowOptions } from "../../../src/node/options/options.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { ClientListeners } from "../../unit/http/client-listeners.ts";
import { until } from "../wait.ts";
import { STALL_PROOF } from "../started.ts";

/** A real node with its listeners for clients. */
export interface ListeningNode {
  readonly node: Hedgerow;
  readonly listeners: ClientListeners;
  /** URL of the HTTP listener. */
  readonly url: string;
}

export interface ServedCluster extends AsyncDisposable {
  readonly leader: ListeningNode;
  readonly follower: ListeningNode;
}

/** Starts a leader and a follower in this process. Default store: a new SQLite file. */
export async function startServedCluster(options: HedgerowOptions = {}): Promise<ServedCluster> {
  await using opened = new AsyncDisposableStack();
  const folder = await mkdtemp(join(tmpdir(), "hedgerow-served-"));
  opened.defer(() => rm(folder, { recursive: true }));
  const store = `sqlite:${join(folder, "hedgerow.db")}`;
  const startOne = async (): Promise<ListeningNode> => {
    const given = {
      store,
      address: "127.0.0.1:0",
      logger: silentLogger,
      ...STALL_PROOF,
      ...options,
    };
    const node = opened.use(await Hedgerow.start(given));
    await until("the node knows a leader", () => node.leader !== null);
    const listeners = opened.use(await ClientListeners.open(node));
    return { node, listeners, url: listeners.http.url };
  };
  const leader = await startOne();
  const follower = await startOne();
  const all = opened.move();
  return { leader, follower, [Symbol.asyncDispose]: () => all.disposeAsync() };
}
