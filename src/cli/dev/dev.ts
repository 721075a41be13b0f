import { rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DEFAULT_DISK_BYTES, defaultMemoryBytes } from "../../node/spill/spill-capacity.ts";
import { findAdapter, NO_STORE } from "../../store/open.ts";
import { command } from "../command.ts";
import { stoppable } from "../exit.ts";
import { resolveFlags } from "../flag.ts";
import { ControlServer } from "./control-server.ts";
import { LocalNode, spawnNode } from "./local-node.ts";
import { CONTROL_VARIABLE } from "./node-commands.ts";
import { checkPortsFree, nodeEnvironment, planNodes, serveArguments } from "./plan.ts";
import { refuseRunningCluster } from "./running-cluster.ts";
import { DevSession } from "./session.ts";
import { devView } from "./view.ts";
import { refuseWorkersWithoutStore } from "../serve/attach.ts";
import { impliedFlags } from "../serve/implied-flags.ts";
import { JSON_FLAG, SERVE_FLAGS, typedFlags, values } from "../flags.ts";

const TABLE_FLAGS = { lockTable: SERVE_FLAGS.lockTable, logTable: SERVE_FLAGS.logTable };

export default command({
  flags: {
    ...typedFlags("Cluster", {
      nodes: { ...values.integer(1, 20), fallback: "3", help: "number of nodes" },
      httpPort: {
        ...values.integer(1, 65_535),
        value: "PORT",
        fallback: "9090",
        help: "the first node's port for clients and the dashboard; further nodes take the next ports",
      },
      peerPort: {
        ...values.integer(1, 65_535),
        value: "PORT",
        fallback: "8080",
        help: "the first node's port for other nodes; further nodes take the next ports",
      },
      grpcPort: {
        ...values.optionalInteger(1, 65_535),
        value: "PORT",
        help: "the first node's port for gRPC clients; further nodes take the next ports; default: no gRPC",
      },
      store: {
        ...values.optionalStoreUrl,
        help: "the database: sqlite:PATH, postgres://HOST/DB or spanner:projects/P/instances/I/databases/D; default: a temporary SQLite file, removed at the end",
      },
      lease: {
        ...values.duration(2000),
        fallback: "5s",
        help: "how long the other nodes wait before they replace a crashed leader, at least 2s",
      },
      keepVersions: SERVE_FLAGS.keepVersions,
      keepAge: SERVE_FLAGS.keepAge,
      shards: SERVE_FLAGS.shards,
      placement: SERVE_FLAGS.placement,
      statePrefix: SERVE_FLAGS.statePrefix,
      inbox: {
        ...SERVE_FLAGS.inbox,
        help: "on PostgreSQL, let a further role queue calls to the actors of a prefix, as in subs/=billing; without this flag, each state prefix gets its SQL function for the role of --store",
      },
      attach: {
        ...SERVE_FLAGS.attach,
        help: "let services attach to the nodes, and lead, own keys and handle messages in their place; on the temporary database, services can attach without --attach, --shards and --state-prefix",
      },
      workers: {
        ...SERVE_FLAGS.workers,
        help: "run actors in any process that attaches to any node, as on shared nodes; on the temporary database, attaching adds its prefixes unless you give --state-prefix",
      },
      spillMemory: {
        ...SERVE_FLAGS.spillMemory,
        help: "memory that each node gives to spill stores; default: an equal share of half of the free memory",
      },
      spillDisk: {
        ...SERVE_FLAGS.spillDisk,
        help: "disk space that each node gives to spill stores; 0 means none",
      },
    }),
    ...JSON_FLAG,
  },
  run: stoppable(async (context, config) => {
    // Checks everything before there is anything to clean up.
    refuseWorkersWithoutStore(config);
    const planned = planNodes(config.nodes, config);
    checkPortsFree(planned);
    if (config.store !== null) {
      const { lockTable, logTable } = resolveFlags(TABLE_FLAGS, {}, {});
      const check = { store: config.store, lockTable, logTable, joinsLocalNodes: false };
      await refuseRunningCluster(context, check);
    }
    const temporary = config.store === null ? await mkdtemp(join(tmpdir(), "hedgerow-dev-")) : null;
    const store = config.store ?? `sqlite:${join(temporary ?? "", "hedgerow.db")}`;
    const removeTemporary = () => {
      if (temporary !== null) rmSync(temporary, { recursive: true, force: true });
    };
    const { clock } = context.runtime;
    using control = new ControlServer(context.runtime);
    const environment = {
      ...nodeEnvironment(context.environment),
      HEDGEROW_STORE: store,
      [CONTROL_VARIABLE]: control.url,
    };
    const isStoreTemporary = temporary !== null;
    const { attach, attachMode } = impliedFlags(config, { isStoreTemporary });
    const shared = {
      ...config,
      store,
      isStoreTemporary,
      spillMemory: config.spillMemory ?? Math.floor(defaultMemoryBytes() / config.nodes),
      spillDisk: config.spillDisk ?? DEFAULT_DISK_BYTES,
    };
    const takesWrites = async () => (await findAdapter(store)?.takesWrites?.(store)) ?? true;
    try {
      const nodes = planned.map((node) => {
        const argv = [...context.program, ...serveArguments(node, shared)];
        return new LocalNode(node, clock, () => spawnNode(argv, environment), takesWrites);
      });
      const killAll = () => {
        for (const node of nodes) node.kill();
        removeTemporary();
      };
      context.force.addEventListener("abort", killAll, { once: true });
      await new DevSession(context, nodes, {
        control,
        view: devView(context.stdout, config.json, context.environment),
        leaderless: store === NO_STORE,
        attach: attach && !attachMode.isOptional,
        workers: config.workers,
        ownsStore: isStoreTemporary,
        removesOld: config.keepVersions !== null || config.keepAge !== null,
      }).run();
    } finally {
      removeTemporary();
    }
  }),
});
