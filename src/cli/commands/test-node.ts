import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { HedgerowNode } from "../../api/node.ts";
import { testNodeRoutes } from "../../http/test-node/routes.ts";
import { sleep } from "../../runtime/operation.ts";
import { command } from "../command.ts";
import type { CliContext } from "../context.ts";
import { refuseRunningCluster } from "../dev/running-cluster.ts";
import { stoppable } from "../exit.ts";
import type { Config, FlagSet } from "../flag.ts";
import { SERVE_FLAGS, values } from "../flags.ts";
import { runNode, type TestNodeHooks } from "../serve/serve.ts";

// The node behind the clients' test helpers: docs/guide/testing.md.

const ANY_PORT = "127.0.0.1:0";
const READY_TIMEOUT_MS = 30_000;
const READY_INTERVAL_MS = 5;

const FLAGS = withoutVariables({
  ...SERVE_FLAGS,
  peerAddr: { ...SERVE_FLAGS.peerAddr, fallback: ANY_PORT },
  httpAddr: { ...SERVE_FLAGS.httpAddr, fallback: ANY_PORT },
  demoReplies: { ...SERVE_FLAGS.demoReplies, fallback: "true" },
  logLevel: { ...SERVE_FLAGS.logLevel, fallback: "warn" },
  store: {
    ...values.optionalStoreUrl,
    fallback: "",
    section: SERVE_FLAGS.store.section,
    help: "the database: sqlite:PATH, postgres://HOST/DB or spanner:projects/P/instances/I/databases/D; default: a temporary SQLite file, removed at the end",
  },
  storeFromEnv: {
    ...values.SWITCH,
    section: SERVE_FLAGS.store.section,
    hidden: true,
    help: "take the database from HEDGEROW_STORE, since all users can read a password in the arguments",
  },
  alone: {
    ...values.SWITCH,
    section: SERVE_FLAGS.store.section,
    hidden: true,
    help: "also refuse a cluster on this machine's loopback, which may be real or of other test nodes",
  },
});

export default command({
  flags: FLAGS,
  async run(context, config) {
    const stdin = context.stdin().getReader();
    const stdinStop = new AbortController();
    // The pipe ends when the test's process dies. A test that has forked writes a line, since its children keep the pipe open.
    const onStdin = () => stdinStop.abort();
    stdin.read().then(onStdin, onStdin);
    const stop = AbortSignal.any([context.stop, stdinStop.signal]);
    try {
      return await stoppable(runTestNode)({ ...context, stop }, config);
    } finally {
      await stdin.cancel(); // an open reader would keep the process
    }
  },
});

/** Prints the node's URL when the node is ready. */
async function runTestNode(context: CliContext, config: Config<typeof FLAGS>): Promise<void> {
  const given = config.storeFromEnv ? (context.environment.HEDGEROW_STORE ?? "") : config.store;
  const joinsLocalNodes = !config.alone;
  if (given !== null)
    await refuseRunningCluster(context, { ...config, store: given, joinsLocalNodes });
  const folder = mkdtempSync(join(tmpdir(), "hedgerow-test-node-"));
  const removeFolder = () => rmSync(folder, { recursive: true, force: true });
  context.force.addEventListener("abort", removeFolder);
  const store = given ?? `sqlite:${join(folder, "hedgerow.db")}`;
  const environment = { HEDGEROW_STORE: store }; // counts as a given store
  const { runtime, stop } = context;
  const hooks: TestNodeHooks = {
    isStoreTemporary: given === null,
    testRoutesOf: (parts, logger) => testNodeRoutes(parts, { clock: runtime.clock, logger, stop }),
    async onServing(url, node) {
      await untilReady(context, node);
      context.stdout.write(`${url}\n`);
    },
  };
  try {
    await runNode({ ...context, environment }, { ...config, store, sqliteOnShare: true }, hooks);
  } finally {
    removeFolder();
  }
}

/** Throws the reason if the node is not ready in time. */
async function untilReady(
  { runtime: { clock }, stop }: CliContext,
  node: Pick<HedgerowNode, "ready">,
): Promise<void> {
  const deadline = clock.now() + READY_TIMEOUT_MS;
  for (;;) {
    try {
      return await node.ready();
    } catch (error) {
      if (clock.now() >= deadline) throw error;
      await sleep(clock, READY_INTERVAL_MS, stop);
    }
  }
}

/** A developer's variables may name the store of a real cluster. */
function withoutVariables<F extends FlagSet>(flags: F): F {
  const typed = Object.entries(flags).map(([key, flag]) => [key, { ...flag, typedOnly: true }]);
  return Object.fromEntries(typed);
}
