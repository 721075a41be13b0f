import { HedgerowError } from "../../errors.ts";
import type {
  ListRunningStepsResponse,
  NodeSettings,
  StatusResponse,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { type Finding, findingRow, passed } from "../../observe/finding.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { StoreReport } from "../../store/adapter.ts";
import { findAdapter, NO_STORE } from "../../store/open.ts";
import { describeZoneRules } from "../../schedules/zone-rules.ts";
import { readRunningSteps, silentNodesOf } from "../actor/running-steps.ts";
import { OpenServers, type ServerChoice } from "../client.ts";
import { command } from "../command.ts";
import type { CliContext } from "../context.ts";
import { checkActivities } from "./activities.ts";
import { checkAlarms } from "./alarms.ts";
import { AskedNode } from "./asked-node.ts";
import { checkClocks } from "./clock.ts";
import { checkCluster } from "./cluster.ts";
import { checkHandlerGaps } from "./handler-gaps.ts";
import { checkInbox } from "./inbox.ts";
import {
  checkGrpcPort,
  checkHttpPort,
  checkPeerPort,
  checkPeers,
  nodeNameOf,
  ownMemberOf,
} from "./network.ts";
import { checkProcesses } from "./processes.ts";
import { checkRestoreHold } from "./restore-hold.ts";
import { checkSharedSchedules } from "./schedules.ts";
import { checkSteps } from "./steps.ts";
import { checkStore, type StoreTarget } from "./store.ts";
import { checkScopes, checkTokens } from "./tokens.ts";
import { checkWorkers } from "./workers.ts";
import { interruptible } from "../exit.ts";
import { JSON_FLAG, SERVE_FLAGS, SERVER_FLAGS, type ServeConfig } from "../flags.ts";
import { checkListeners } from "../serve/listeners.ts";
import { maskedOutput } from "../masked-output.ts";
import { printJson, table } from "../output.ts";

const ASK_TIMEOUT_MS = 1_000;
/** Longer than the node waits for its peers. */
const ASK_MEMBERS_TIMEOUT_MS = 6_000;
const WHOLE_CLUSTER = { askMembers: true, askProcesses: true };
const UNCHECKED_STORE: StoreReport = {
  findings: [
    passed("store", "warning: not checked from here: give --store, or run doctor beside a node"),
  ],
  writtenMs: null,
  leader: null,
};

const { peerAddr, httpAddr, grpcAddr, clientTokenFile, clientTokens, clientTlsCert } = SERVE_FLAGS;
const { store, lockTable, lockName, logTable, lease, join } = SERVE_FLAGS;

export default command({
  flags: {
    peerAddr,
    httpAddr,
    grpcAddr,
    clientTokenFile,
    clientTokens,
    clientTlsCert,
    store,
    lockTable,
    lockName,
    logTable,
    lease,
    join,
    ...SERVER_FLAGS,
    ...JSON_FLAG,
  },
  run: interruptible(async (context, config) => {
    const { runtime, stop } = context;
    const { clock } = runtime;
    using asking = new Operation(clock, "doctor", { signal: stop }, Infinity);
    await checkListeners(config);
    const node = new AskedNode(context, config);
    const running = await node.readStatus(node.isLocal ? ASK_TIMEOUT_MS : ASK_MEMBERS_TIMEOUT_MS);
    if (running?.scope !== undefined) throw scopeError(running.scope);
    const [answered, steps] = await Promise.all([
      running && node.readStatus(ASK_MEMBERS_TIMEOUT_MS, WHOLE_CLUSTER),
      running && asking.race(readNodeSteps(context, node.choice)),
    ]);
    const members = running?.members.map(({ address }) => address) ?? [];
    const target = { ...storeOf(config, running?.settings), leaseMs: config.lease, members };
    // Another node's store may be a file of its machine, or need a password.
    const storage =
      node.isLocal || isStoreGiven(config)
        ? await asking.race(checkStore(target, runtime))
        : UNCHECKED_STORE;
    const peers = new Set([...members, ...config.join]);
    if (storage.leader !== null) peers.add(storage.leader);
    const hasOwnLeader = target.spec !== NO_STORE && !running?.goLeader;
    const ofNodes = checkCluster(
      answered?.cluster?.nodes ?? [],
      hasOwnLeader ? storage.leader : undefined,
      answered?.attach?.nodes,
      steps?.problems,
    );
    const isHeld = running?.restoreHold === true;
    const canReadStore =
      running !== null && storage.findings.every(({ ok, check }) => ok || check === "restore");
    const findings = [
      ...storage.findings,
      ...checkRestoreHold(isHeld, storage.findings),
      passed("time zones", describeZoneRules()),
      ...checkClocks(clock, storage.writtenMs),
      ...(node.isLocal && !node.isWaiting && !node.isSilent
        ? await checkPorts(config, running, clock)
        : []),
      ...(node.isLocal ? await asking.race(checkPeers(peers, clock)) : []),
      ...(node.isLocal || running === null
        ? []
        : [passed("server", `the node ${nodeNameOf(running)} responds`)]),
      ...node.checkResponse(),
      ...ofNodes,
      ...checkTokens(answered?.cluster?.nodes ?? []),
      ...(await checkScopes(config)),
      ...checkHandlerGaps(answered?.handlerGaps ?? [], ofNodes),
      ...checkProcesses(answered),
      ...checkWorkers(answered, steps === null ? [] : silentNodesOf(steps)),
      ...checkSteps(steps),
      ...(running === null ? [] : await asking.race(checkNodeActors(context, node.choice))),
      ...(canReadStore ? await asking.race(checkInbox(context, node.choice, isHeld)) : []),
      ...(canReadStore ? await asking.race(checkSharedSchedules(context, node.choice)) : []),
    ];
    asking.check(); // a signal fails the checks that it interrupts
    const stdout = maskedOutput(context.stdout, context);
    if (config.json) printJson(stdout, findings);
    else stdout.write(table(findings.map(findingRow)));
    return findings.every(({ ok }) => ok) ? 0 : 1;
  }),
});

function scopeError(scope: string): HedgerowError {
  const problem = `the scope ${scope} may not read the nodes' reports`;
  return new HedgerowError("forbidden", `${problem}: use a token that the node lists as rw or ro`);
}

async function checkPorts(
  flags: Pick<ServeConfig, "httpAddr" | "grpcAddr" | "peerAddr">,
  running: StatusResponse | null,
  clock: Clock,
): Promise<Finding[]> {
  const own = ownMemberOf(running);
  const isDefaultAddr = flags.peerAddr === SERVE_FLAGS.peerAddr.fallback;
  return [
    await checkHttpPort(flags.httpAddr, running, clock),
    ...(flags.grpcAddr === null ? [] : [await checkGrpcPort(flags.grpcAddr, running, clock)]),
    await checkPeerPort((isDefaultAddr && own?.address) || flags.peerAddr, running, clock),
  ];
}

type StoreFlags = Pick<ServeConfig, "store" | "lockTable" | "lockName" | "logTable">;

function isStoreGiven(flags: StoreFlags): boolean {
  const keys = ["store", "lockTable", "lockName", "logTable"] as const;
  return keys.some((key) => flags[key] !== SERVE_FLAGS[key].fallback);
}

/** The store to check: from the flags, or else that of the running node. */
function storeOf(
  flags: StoreFlags,
  running: NodeSettings | undefined,
): Omit<StoreTarget, "leaseMs"> {
  const { store: spec, lockTable, lockName, logTable } = flags;
  if (isStoreGiven(flags) || running === undefined)
    return { spec, lockTable, lockName, logTable: logTable ?? "" };
  const reported = running.store;
  return { ...running, spec: findAdapter(reported)?.fromReport?.(reported) ?? reported };
}

async function checkNodeActors(context: CliContext, choice: ServerChoice): Promise<Finding[]> {
  await using node = await OpenServers.open(context, choice);
  const client = node.client({ retries: 0 });
  return (await Promise.all([checkAlarms(client), checkActivities(client)])).flat();
}

async function readNodeSteps(
  context: CliContext,
  choice: ServerChoice,
): Promise<ListRunningStepsResponse> {
  await using node = await OpenServers.open(context, choice);
  return await readRunningSteps(node.client({ retries: 0 }));
}
