// Import the client only by its entry, which stays outside this file's bundle.
import { type ClusterClient, connect, createClient } from "../client/node.ts";
import { findCommand } from "./find-command.ts";
import { TestNodeProcess } from "./test-node-process.ts";

const ATTACH_FLAGS = ["--attach", "--shards", "251"];

export interface TestNodeOptions {
  /** Whether a service can attach to the node, lead, and own the keys of 251 shards. Default false. */
  readonly attach?: boolean | undefined;
  /** Flags of `hedgerow serve`, such as `["--keep-versions", "1"]`. */
  readonly flags?: readonly string[] | undefined;
}

/** A real node with a port and a store of its own. */
export interface TestNode extends AsyncDisposable {
  /** URL of the node, for `connect` and `attach`. */
  readonly address: string;
  /** A client of the node. `stop` closes it. */
  readonly client: ClusterClient;
  /**
   * Takes a lock from its holder. Writes with its fence fail at once, and the holder notices the loss within an eighth
   * of its lease. Throws `not_found` if the lock is not held.
   */
  revokeLock(name: string): Promise<void>;
  /** Stops the node, which deletes its files. Throws if the node has failed. Idempotent. Disposing does the same. */
  stop(): Promise<void>;
}

/**
 * Returns a node that is ready, or throws the node's error. It runs the binary that `HEDGEROW_BINARY` names, or else the
 * `hedgerow` on the `PATH`, or else the command of the full package `hedgerow`. If there is none, it throws an error that
 * says how to get one. Without a call of `stop`, the node stops when this process ends or dies.
 *
 * @example
 * const node = await startNode();
 * afterAll(node.stop);
 */
export async function startNode(options: TestNodeOptions = {}): Promise<TestNode> {
  const flags = flagsOf(options);
  const env = process.env; // Jest gives each test file a copy, which child processes do not inherit
  const child = new TestNodeProcess([...findCommand(env), "test-node", ...flags], env);
  const address = await child.ready();
  const client = connect(address);
  const stop = () => client.close().finally(() => child.stop());
  return {
    address,
    client,
    async revokeLock(name) {
      await createClient({ addresses: address }).revokeLock({ name });
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

function flagsOf({ attach = false, flags = [], ...others }: TestNodeOptions): string[] {
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new TypeError(`startNode: no option "${unknown}": there are attach, flags`);
  if (!Array.isArray(flags))
    throw new TypeError(
      'startNode: flags is not an array: give one such as ["--keep-versions", "1"]',
    );
  return [...(attach ? ATTACH_FLAGS : []), ...flags];
}
