import { Hedgerow } from "../../../../src/hedgerow.ts";
import type { HedgerowOptions } from "../../../../src/node/options/options.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { RecordingLogger } from "../../../kit/rpc/nodes.ts";
import { until } from "../../../kit/wait.ts";
import { STALL_PROOF } from "../../../kit/started.ts";

type Host = { readonly host: string };

/** For a test that waits for a renewal, or for a lease to expire. */
export const SHORT_LEASE = { lease: "2s" } as const;

export function urlOf(
  at: Host | readonly Host[],
  user = "postgres",
  database = "postgres",
): string {
  const hosts = [at].flat().map(({ host }) => host);
  return `postgres://${user}@${hosts.join(",")}/${database}`;
}

/** Starts a node that is stopped after the test. Returns it with its log, and the errors that ended it. */
export async function startNode(store: string, options: HedgerowOptions = {}) {
  const logger = new RecordingLogger();
  const fatal: Error[] = [];
  const onFatal = (error: Error) => fatal.push(error);
  const given = { address: "127.0.0.1:0", ...STALL_PROOF, logger, onFatal, ...options };
  const node = await Hedgerow.start({ ...given, store });
  atEnd(() => node.stop());
  return { node, log: () => logger.lines.join("\n"), fatal };
}

/** Starts a node, and waits until it leads. */
export async function startLeader(store: string, options: HedgerowOptions = {}) {
  const started = await startNode(store, options);
  await until("the node leads", () => started.node.isLeader);
  return started;
}

/** Waits until the nodes know each other, and agree on the leader. */
export function untilOneCluster(...nodes: readonly Hedgerow[]): Promise<unknown> {
  const leader = () => nodes.find(({ isLeader }) => isLeader)?.address;
  return until("the nodes form one cluster", () =>
    nodes.every((node) => node.members().length === nodes.length && node.leader === leader()),
  );
}
