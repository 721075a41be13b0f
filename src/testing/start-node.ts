// Import the client only by its entry, which stays outside this file's bundle.
import {
  type ConnectedClient,
  connect,
  createClient,
  HedgerowError,
  type RunInfo,
} from "../client/node.ts";
import { findCommand } from "./find-command.ts";
import { callTestNode } from "./test-node-call.ts";
import { TestNodeProcess } from "./test-node-process.ts";

const ATTACH_FLAGS = ["--attach", "--shards", "251"];

export interface TestNodeOptions {
  /**
   * true: the node runs with `--attach --shards 251`, as in production, and never gives a demo reply. A service can also
   * attach without it. Default false.
   */
  readonly attach?: boolean | undefined;
  /** true: the node runs with `--workers`, as a shared node does, so each attached process runs actors. Default false. */
  readonly workers?: boolean | undefined;
  /** The only state prefixes that a service may use, such as `["games/"]`. Implies `attach`. Default: attaching adds any. */
  readonly statePrefixes?: readonly string[] | undefined;
  /** Flags of `hedgerow serve`, such as `["--keep-versions", "1"]`. */
  readonly flags?: readonly string[] | undefined;
}

/** A real node with a port and a store of its own. */
export interface TestNode extends AsyncDisposable {
  /** URL of the node, for `connect` and `attach`. */
  readonly address: string;
  /** A client of the node. `stop` closes it. */
  readonly client: ConnectedClient;
  /**
   * Takes a lock from its holder. Writes with its fence fail at once, and the holder notices the loss within an eighth
   * of its lease. Throws `not_found` if the lock is not held.
   */
  revokeLock(name: string): Promise<void>;
  /**
   * Takes the leadership from the attached service. When it resolves, the term's signal has aborted, and the store refuses
   * writes with its fence. The service soon leads again, under a new token.
   *
   * Throws `not_found` if no service leads or is about to. With `workers`, or without options and an attached service, it
   * throws `not_supported`.
   *
   * @example
   * const term = await new Promise<LeaderTerm>((resolve) => service.whileLeader(resolve));
   * await node.revokeLeadership();
   * console.log(term.signal.aborted); // true
   */
  revokeLeadership(): Promise<void>;
  /**
   * Like `revokeLeadership`, for the ownership of a key. The service also loses the other keys of that key's shard.
   *
   * @example
   * await node.revokeKey("tenant-1");
   */
  revokeKey(key: string): Promise<void>;
  /**
   * Fires a key's earliest alarm now, whatever its time, and resolves when the step of `onAlarm` is stored.
   *
   * Throws `not_found` if the key has no alarm, `handler_failed` with the attempt's error, and `no_handler` if no service
   * takes the alarm.
   *
   * @example
   * await node.ringAlarm("games/7");
   */
  ringAlarm(key: string): Promise<void>;
  /**
   * Like `ringAlarm`, for the alarm with this name. It fires no other alarm, even if one is earlier.
   *
   * @example
   * await node.ringNamedAlarm("subscriptions/ann", "renew");
   */
  ringNamedAlarm(key: string, name: string): Promise<void>;
  /**
   * Runs a schedule's job once, now, and resolves to the run when it has its `outcome`. A failed job is no error.
   *
   * Throws `not_found` if no service declares the schedule within 3 s, `timeout` if the job has not ended within a
   * minute, and the errors of the client's `runSchedule`.
   *
   * @example
   * const { outcome, error } = await node.runSchedule("report");
   */
  runSchedule(name: string): Promise<RunInfo>;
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
  // Jest gives each test file a copy of the variables, which child processes do not inherit.
  const { flags, env } = withHiddenPassword(flagsOf(options), process.env);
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
    async revokeLeadership() {
      await callTestNode(address, "revoke-leadership");
    },
    async revokeKey(key) {
      checkText("revokeKey: key", key);
      await callTestNode(address, "revoke-key", key);
    },
    async ringAlarm(key) {
      checkText("ringAlarm: key", key);
      await callTestNode(address, "ring-alarm", key);
    },
    async ringNamedAlarm(key, name) {
      checkText("ringNamedAlarm: key", key);
      checkText("ringNamedAlarm: name", name);
      await callTestNode(address, `ring-named-alarm?name=${encodeURIComponent(name)}`, key);
    },
    async runSchedule(name) {
      checkText("runSchedule: name", name);
      const { time } = await callTestNode<{ time: string }>(address, "run-schedule", name);
      const runs = await client.runs(name);
      const run = runs.find((each) => each.manual && each.time.toISOString() === time);
      if (run !== undefined) return run;
      const problem = `the run has left the history of ${JSON.stringify(name)}`;
      throw new HedgerowError("not_found", `${problem}: do not delete the schedule meanwhile`);
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

function checkText(what: string, value: unknown): void {
  if (typeof value !== "string") throw new TypeError(`${what} is ${typeof value}: give a string`);
}

function flagsOf(options: TestNodeOptions): string[] {
  const { attach, workers, statePrefixes = [], flags = [], ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new TypeError(
      `startNode: no option "${unknown}": there are attach, flags, statePrefixes, workers`,
    );
  if (!Array.isArray(flags))
    throw new TypeError(
      'startNode: flags is not an array: give one such as ["--keep-versions", "1"]',
    );
  if (!Array.isArray(statePrefixes))
    throw new TypeError('startNode: statePrefixes is not an array: give one such as ["games/"]');
  for (const prefix of statePrefixes) checkText("startNode: a state prefix", prefix);
  const hasStates = statePrefixes.length > 0;
  if (hasStates && attach === false)
    throw new TypeError("startNode: statePrefixes imply attach: drop attach: false");
  if (workers && attach === false)
    throw new TypeError("startNode: workers implies attach: drop attach: false");
  const stateFlags = statePrefixes.map((prefix) => `--state-prefix=${prefix}`);
  const modeFlags = [
    ...(attach || hasStates ? ATTACH_FLAGS : []),
    ...(workers ? ["--workers"] : []),
  ];
  return [...modeFlags, ...stateFlags, ...flags];
}

/** A PostgreSQL URL with a password, alone or after `--store=`. */
const URL_WITH_PASSWORD = /^(--store=)?(postgres(?:ql)?:\/\/(?:[^/]*:[^/]*@|.*password=).*)$/s;

/** Moves a `--store` with a password into the environment, since all users can list a process's arguments. */
function withHiddenPassword(
  flags: readonly string[],
  env: NodeJS.ProcessEnv,
): { flags: readonly string[]; env: NodeJS.ProcessEnv } {
  for (const [i, flag] of flags.entries()) {
    const [, name, url] = URL_WITH_PASSWORD.exec(flag) ?? [];
    if (url === undefined || (name === undefined && flags[i - 1] !== "--store")) continue;
    const before = flags.slice(0, name === undefined ? i - 1 : i);
    return {
      flags: [...before, "--store-from-env", ...flags.slice(i + 1)],
      env: { ...env, HEDGEROW_STORE: url },
    };
  }
  return { flags, env };
}
