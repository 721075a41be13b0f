// Nodes that run from source, each in a process of its own.
import { join } from "node:path";
import { atEnd } from "../../kit/at-end.ts";
import { freePlaces, Node, type Place } from "../../process/processes.ts";
import { until } from "../../kit/wait.ts";

const PROGRAM = join(import.meta.dir, "../../../src/main.ts");

interface SourceNodeOptions {
  readonly flags?: readonly string[];
  /** Default: free ports. */
  readonly place?: Place | undefined;
  /** Default: today's source. */
  readonly program?: string;
}

/** Starts a node whose database is in the folder. The node is killed when the test is over. */
export function startNode(folder: string, options: SourceNodeOptions = {}): Node {
  const { flags = [], place = freePlaces(1)[0] as Place, program = PROGRAM } = options;
  const node = new Node(folder, { ...place, within: [process.execPath] }, flags, program);
  atEnd(async () => {
    node.signal("SIGKILL");
    await node.exited();
  });
  node.start();
  return node;
}

/** Waits until these nodes, and no others, are one cluster. Returns its leader. */
export async function clusterOf(...expected: Node[]): Promise<Node> {
  const addresses = expected.map(({ address }) => address).sort();
  let leader: Node | undefined;
  await until(`a cluster of ${addresses}`, async () => {
    const seen = await Promise.all(expected.map((node) => node.status()));
    leader = expected.find((_, i) => seen[i]?.isLeader);
    return seen.every(
      (status) =>
        status?.leader === leader?.address &&
        Bun.deepEquals(status?.members?.map(({ address }) => address).sort(), addresses),
    );
  }).catch((error: Error) => {
    throw new Error([error.message, ...expected.map(({ stderr }) => stderr)].join("\n"));
  });
  return leader as Node;
}
