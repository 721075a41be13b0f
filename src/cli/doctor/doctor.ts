import type { MessageInitShape } from "@bufbuild/protobuf";
import { HedgerowError } from "../../errors.ts";
import type {
  NodeSettings,
  StatusRequestSchema,
  StatusResponse,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { parseTokenList } from "../../http/access/tokens.ts";
import { isWildcard } from "../../runtime/hosts.ts";
import { joinAddress, splitAddress } from "../../node/address.ts";
import { passed, type Finding } from "../../observe/finding.ts";
import { Operation } from "../../runtime/operation.ts";
import { NO_STORE } from "../../store/open.ts";
import { describeZoneRules } from "../../schedules/zone-rules.ts";
import { OpenServers, readStatus, type ServerChoice } from "../client.ts";
import { command } from "../command.ts";
import { withOneLeader } from "../commands/attach-report.ts";
import type { CliContext } from "../context.ts";
import { checkAlarms } from "./alarms.ts";
import { checkClocks } from "./clock.ts";
import { checkCluster } from "./cluster.ts";
import { checkGrpcPort, checkHttpPort, checkPeerPort, checkPeers } from "./network.ts";
import { checkProcesses } from "./processes.ts";
import { checkStore, type StoreTarget } from "./store.ts";
import { stoppable } from "../exit.ts";
import { JSON_FLAG, SERVE_FLAGS, type ServeConfig } from "../flags.ts";
import { checkListeners } from "../serve/listeners.ts";
import { maskedOutput } from "../masked-output.ts";
import { printJson, table } from "../output.ts";

const ASK_TIMEOUT_MS = 1_000;
/** Longer than the node waits for its peers. */
const ASK_MEMBERS_TIMEOUT_MS = 6_000;
const WHOLE_CLUSTER = { askMembers: true, askProcesses: true };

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
    ...JSON_FLAG,
  },
  run: stoppable(async (context, config) => {
    const { runtime, stop } = context;
    const { clock } = runtime;
    using asking = new Operation(clock, "doctor", { signal: stop }, Infinity);
    await checkListeners(config);
    const running = await readNodeStatus(context, config, ASK_TIMEOUT_MS);
    const answered =
      running && (await readNodeStatus(context, config, ASK_MEMBERS_TIMEOUT_MS, WHOLE_CLUSTER));
    const members = running?.members.map(({ address }) => address) ?? [];
    const target = { ...storeOf(config, running?.settings), leaseMs: config.lease, members };
    const own = running?.members.find(({ name }) => name === running.node);
    const isDefaultAddr = config.peerAddr === SERVE_FLAGS.peerAddr.fallback;
    const peerAddr = (isDefaultAddr && own?.address) || config.peerAddr;
    const storage = await asking.race(checkStore(target, runtime));
    const peers = new Set([...members, ...config.join]);
    if (storage.leader !== null) peers.add(storage.leader);
    const hasOwnLeader = target.spec !== NO_STORE && !running?.goLeader;
    const findings = [
      ...storage.findings,
      passed("time zones", describeZoneRules()),
      ...checkClocks(clock, storage.writtenMs),
      await checkHttpPort(config.httpAddr, running, clock),
      ...(config.grpcAddr === null ? [] : [await checkGrpcPort(config.grpcAddr, running, clock)]),
      await checkPeerPort(peerAddr, running, clock),
      ...(await asking.race(checkPeers(peers, clock))),
      ...(running === null ? [noNodeFinding(config.httpAddr)] : []),
      ...checkCluster(
        answered?.cluster?.nodes ?? [],
        hasOwnLeader ? storage.leader : undefined,
        answered?.attach?.nodes,
      ),
      ...checkProcesses(answered?.attach && withOneLeader(answered.attach, answered.leader)),
      ...(running === null ? [] : await asking.race(checkNodeAlarms(context, config, running))),
    ];
    const rows = findings.map(({ ok, check, says }) => [ok ? "ok" : "FAIL", check, says]);
    const stdout = maskedOutput(context.stdout, context);
    if (config.json) printJson(stdout, findings);
    else stdout.write(table(rows));
    return findings.every(({ ok }) => ok) ? 0 : 1;
  }),
});

/** Only a warning, since `doctor` also runs before the first start. */
function noNodeFinding(httpAddr: string): Finding {
  const fix = "if a cluster runs, give the --http-addr of a node on this machine";
  return passed("nodes", `warning: no node was checked, since none answers on ${httpAddr}: ${fix}`);
}

type StoreFlags = Pick<ServeConfig, "store" | "lockTable" | "lockName" | "logTable">;

/** The store to check: from the flags, or else that of the running node. */
function storeOf(
  flags: StoreFlags,
  running: NodeSettings | undefined,
): Omit<StoreTarget, "leaseMs"> {
  const { store: spec, lockTable, lockName, logTable } = flags;
  const keys = ["store", "lockTable", "lockName", "logTable"] as const;
  const isDefault = keys.every((key) => flags[key] === SERVE_FLAGS[key].fallback);
  if (isDefault && running !== undefined) return { ...running, spec: running.store };
  return { spec, lockTable, lockName, logTable: logTable ?? "" };
}

type NodeFlags = Pick<
  ServeConfig,
  "httpAddr" | "clientTokenFile" | "clientTokens" | "clientTlsCert"
>;

/** The node on this machine with these flags. */
function localNode(flags: NodeFlags): ServerChoice {
  const { httpAddr, clientTokenFile: tokenFile, clientTokens, clientTlsCert } = flags;
  const { host, port } = splitAddress(httpAddr);
  const at = joinAddress(host === "" || isWildcard(host) ? "127.0.0.1" : host, port);
  const url = `${clientTlsCert === null ? "http" : "https"}://${at}`;
  const [listed] = clientTokens === null ? [] : parseTokenList(clientTokens, "--client-tokens");
  // `insecure`, since the certificate has the node's public name, not this machine's loopback address.
  return { server: [url], tokenFile, token: listed?.token ?? null, insecure: true };
}

async function checkNodeAlarms(
  context: CliContext,
  flags: NodeFlags,
  { members, leader }: StatusResponse,
): Promise<Finding[]> {
  await using node = await OpenServers.open(context, localNode(flags));
  return await checkAlarms(node.client({ retries: 0 }), members, leader);
}

/** Status of the node on this machine with these flags; null if none is running. Throws `unauthenticated`. */
async function readNodeStatus(
  context: CliContext,
  flags: NodeFlags,
  timeoutMs: number,
  request: MessageInitShape<typeof StatusRequestSchema> = {},
): Promise<StatusResponse | null> {
  try {
    return await readStatus(context, localNode(flags), timeoutMs, request);
  } catch (error) {
    if (!HedgerowError.is(error, "unauthenticated")) throw error;
    const message = `the node on ${flags.httpAddr} asks for a token: give its --client-token-file or HEDGEROW_CLIENT_TOKENS`;
    throw new HedgerowError(error.code, message, { cause: error });
  }
}
