import { afterAll, beforeAll } from "bun:test";
import type { ConnectOptions } from "../../../../src/client/connect-options.ts";
import { connect } from "../../../../src/client/node.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { SuiteCluster } from "../../../kit/cluster-suite/suite-cluster.ts";
import type { Hedgerow } from "../../../../src/hedgerow.ts";
import { RecordingProxy } from "./recording-proxy.ts";

/** Enough calls at once for a batch. */
export const CALLS = 20;

/** Starts two nodes for the file's tests. Returns a function that connects a new client through a new proxy. */
export function sharingScenes() {
  let nodes: SuiteCluster;
  beforeAll(async () => {
    nodes = await SuiteCluster.start();
  });
  afterAll(() => nodes[Symbol.asyncDispose]());
  return async (options: Omit<ConnectOptions, "addresses"> = {}) => {
    const node = nodes.nodes[1] as Hedgerow;
    const proxy = new RecordingProxy(nodes.urls[1] as string);
    const cluster = connect(proxy.url, { logger: silentLogger, timeoutMs: 60_000, ...options });
    atEnd(() => cluster.close());
    const prefix = `${crypto.randomUUID()}/`;
    await cluster.put(`${prefix}first`, ""); // the client connects, and reads the log's time
    proxy.requests = [];
    return { node, proxy, cluster, key: (name: number | string) => `${prefix}${name};` };
  };
}

/** Starts all calls in one turn of the event loop. */
export function startAll<T>(call: (i: number) => Promise<T>, count = CALLS): Promise<T>[] {
  return Array.from({ length: count }, (_, i) => call(i));
}

export function atOnce<T>(call: (i: number) => Promise<T>, count = CALLS): Promise<T[]> {
  return Promise.all(startAll(call, count));
}

/** Resolves with "ok", or with the code of the call's error. */
export function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "ok",
    (error: { code: string }) => error.code,
  );
}

/** Lets started calls reach their queue. No timer runs and no response arrives meanwhile, so they stay there. */
export async function untilQueued(): Promise<void> {
  for (let i = 0; i < 1_000; i++) await null;
}
