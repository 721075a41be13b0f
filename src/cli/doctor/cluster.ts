import type {
  NodeCondition,
  NodeProcesses,
  NodeReport,
  ProcessLimits,
  StepProblem,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { SILENT_FIX } from "../../actors/admin/step-problems.ts";
import { isUnsupported, LAST_RELEASE } from "../../members/release-guard.ts";
import { sharedAddressProblem } from "../../leader/network-problems.ts";
import { flagName } from "../flag.ts";
import { failed, passed, type Finding } from "../../observe/finding.ts";

/** Maximum difference between wall clocks in milliseconds. */
const MAX_APART_MS = 1_000;

interface NodeResponse extends NodeCondition {
  readonly address: string;
}

/**
 * Compares the reports of a cluster's nodes. The first report is from the node that `doctor` called. `holder`: the
 * leader in the store; null: none; undefined: there is no store, or Go's hedge leads. `attached`: the nodes with `--attach`.
 */
export function checkCluster(
  nodes: readonly NodeReport[],
  holder: string | null | undefined,
  attached: readonly NodeProcesses[] = [],
  stepProblems: readonly StepProblem[] = [],
): Finding[] {
  // The members' own reports say more: they wait longer, and tell a silent node from a cut link.
  const addresses = new Set(nodes.map(({ address }) => address));
  const unlisted = stepProblems.filter(({ node }) => node !== "" && !addresses.has(node));
  const [asked] = nodes;
  if (asked === undefined) return unlisted.map((each) => unlistedFinding(each));
  const responses = nodes.flatMap(({ address, condition }): NodeResponse[] =>
    condition === undefined ? [] : [{ ...condition, address }],
  );
  // Such a node knows no leader, and its line `ready` has the cause.
  const isAddressShared = responses.some(({ address, problem }) =>
    problem.startsWith(sharedAddressProblem(address)),
  );
  return [
    ...checkMembers(asked.address, nodes, unlisted),
    ...responses.flatMap(({ address, problem }) =>
      problem === "" ? [] : [{ check: "ready", ok: false, says: `${address}: ${problem}` }],
    ),
    ...(holder === undefined || isAddressShared ? [] : [checkLeaders(responses, holder)]),
    checkClocks(asked.address, nodes),
    ...checkSettings(responses, attached),
    ...checkHedgePeers(responses),
    checkReleases(nodes),
    ...(holder === undefined ? [] : checkHandlers(responses, attached)),
    ...checkLimits(responses),
  ];
}

/** `unlisted`: the problems of silent nodes that are not among `nodes`, such as former members. */
function checkMembers(
  asked: string,
  nodes: readonly NodeReport[],
  unlisted: readonly StepProblem[],
): Finding[] {
  const unreached = checkReach(asked, nodes);
  if (unreached.length > 0) return [...unreached, ...unlisted.map((each) => unlistedFinding(each))];
  const count = `${nodes.length} ${nodes.length === 1 ? "node answers" : "nodes answer"}`;
  if (unlisted.length === 0) return [passed("members", count)];
  return unlisted.map((each) => unlistedFinding(each, `${count}, but `));
}

function unlistedFinding({ problem, fix, isWarning }: StepProblem, opening = ""): Finding {
  return isWarning
    ? passed("members", `warning: ${opening}${problem}: ${fix}`)
    : failed("members", opening + problem, fix);
}

function checkReach(asked: string, nodes: readonly NodeReport[]): Finding[] {
  const silent = nodes.filter(({ error }) => error !== "");
  if (silent.length === nodes.length - 1 && silent.length > 1) {
    const problem = `${asked} reaches none of the other ${silent.length} nodes`;
    const fix = "check its network, and the firewalls and network policies for the peer port";
    return [failed("members", problem, fix)];
  }
  return silent.map(({ address, error, reachedBy }) => {
    if (reachedBy.length === 0 && error === "timeout")
      return failed("members", `the node ${address} is silent`, SILENT_FIX);
    if (reachedBy.length === 0)
      return failed("members", `no node reaches ${address}`, "check that it runs, and its log");
    const problem = `${asked} does not reach ${address}, which answers ${list(reachedBy)}`;
    const fix = "open the peer port between the two: check firewalls and network policies";
    return failed("members", problem, fix);
  });
}

/** Checks that all nodes and the store name the same leader. */
function checkLeaders(responses: readonly NodeResponse[], holder: string | null): Finding {
  const byLeader = Map.groupBy(responses, ({ leader }) => leader);
  const views = [...byLeader].map(([leader, nodes]) => {
    return `${addressesOf(nodes)}: ${leader === "" ? "no leader" : leader}`;
  });
  const [known = ""] = byLeader.keys();
  if (byLeader.size === 1 && known !== "" && (holder === null || holder === known)) {
    return passed("leader", `${known}, as all nodes say`);
  }
  // During an outage of the store, its row and some nodes may still name the former leader.
  const isLeading = responses.some(({ address, leader }) => address === leader);
  if (!isLeading && (holder === null || responses.some(({ address }) => address === holder))) {
    const fix = "try again in a few seconds, then check the database and the nodes' logs";
    return failed("leader", "no node that responds leads", fix);
  }
  const isMember = responses.some(({ members }) => members.includes(holder ?? ""));
  if (isLeading && byLeader.size === 1 && !isMember) {
    const problem = `the nodes follow ${known}, but the checked lock belongs to another cluster, which ${holder} leads`;
    const fix = "give all nodes and doctor the same --store, --lock-table and --lock-name";
    return failed("leader", problem, fix);
  }
  const named = holder === null ? "" : `; the store: ${holder}`;
  return failed(
    "leader",
    `the nodes are split (${views.join("; ")}${named})`,
    "try again in a few seconds, then open the peer port between all nodes",
  );
}

function checkClocks(asked: string, nodes: readonly NodeReport[]): Finding {
  const apart = nodes.filter(({ clockAheadMs }) => Math.abs(clockAheadMs) > MAX_APART_MS);
  if (apart.length === 0) return passed("nodes' clocks", "less than a second apart");
  const views = apart.map(({ address, clockAheadMs: ms }) => {
    const seconds = (Math.abs(ms) / 1e3).toFixed(1);
    return `${address} is ${seconds} s ${ms > 0 ? "ahead of" : "behind"} ${asked}`;
  });
  return failed("nodes' clocks", views.join("; "), "synchronize the clocks, for example with NTP");
}

function checkSettings(
  responses: readonly NodeResponse[],
  attached: readonly NodeProcesses[],
): Finding[] {
  const keys = new Set(responses.flatMap(({ settings }) => Object.keys(settings)));
  const differing = [...keys].flatMap((key) => {
    const reporting = responses.filter(({ settings }) => key in settings);
    const values = [...Map.groupBy(reporting, ({ settings }) => settings[key] ?? "")];
    if (values.length < 2) return [];
    const views = values.map(
      ([value, nodes]) => `${value === "" ? "not set" : value} at ${addressesOf(nodes)}`,
    );
    const isHarmless = key === "inbox" || (key === "shards" && isFromWorkers(reporting, attached));
    return [{ isHarmless, text: `${flagName(key)} is ${views.join(", ")}` }];
  });
  if (differing.length === 0) return [passed("settings", "all reporting nodes agree")];
  return [...Map.groupBy(differing, ({ isHarmless }) => isHarmless)].map(([isHarmless, alike]) => {
    const problem = alike.map(({ text }) => text).join("; ");
    return isHarmless
      ? passed("settings", `warning: ${problem}: finish the rollout, or give all nodes the same`)
      : failed("settings", problem, "give all nodes the same");
  });
}

/** Whether only nodes with `--workers` have shards, all the same number. That flag implies them, and comes by a rollout. */
function isFromWorkers(
  responses: readonly NodeResponse[],
  attached: readonly NodeProcesses[],
): boolean {
  const sharded = responses.filter(({ settings }) => settings.shards !== "");
  // A node that has not listed its processes in time may have the flag.
  const mayHaveFlag = (at: string) =>
    attached.some(({ address, workers, error }) => address === at && (workers || error));
  const counts = new Set(sharded.map(({ settings }) => settings.shards));
  return counts.size === 1 && sharded.every(({ address }) => mayHaveFlag(address));
}

function checkHedgePeers(responses: readonly NodeResponse[]): Finding[] {
  const open = responses.filter(({ settings }) => settings.hedgePeers === "true");
  if (open.length === 0) return [];
  const problem = "hedge's protocol has no encryption and does not check who calls";
  const fix = "remove --hedge-peers when the last Go node has gone";
  return [passed("hedge peers", `warning: open at ${addressesOf(open)}: ${problem}: ${fix}`)];
}

function checkReleases(nodes: readonly NodeReport[]): Finding {
  const reporting = nodes.filter(({ condition }) => condition !== undefined);
  const releases = Map.groupBy(reporting, ({ condition }) => condition?.release || "unknown");
  const views = [...releases].map(([release, running]) => `${release} at ${addressesOf(running)}`);
  if ([...releases.keys()].some(isUnsupported))
    return failed("releases", views.join(", "), `update or stop the nodes before ${LAST_RELEASE}`);
  if (releases.size <= 1) return passed("releases", `${[...releases.keys()].join()} everywhere`);
  return passed("releases", `warning: ${views.join(", ")}: finish the update`);
}

/** Warns of nodes that may lead, but lack a handler that others have. */
function checkHandlers(
  responses: readonly NodeResponse[],
  attached: readonly NodeProcesses[],
): Finding[] {
  // A node with `--attach` reports only its process's handlers, not its task. Without such a process it leaves the leadership to others.
  const isComparable = (at: string, name: string) => {
    const processes = attached.find(({ address }) => address === at)?.processes;
    if (processes === undefined) return true;
    return name !== "whileLeader" && processes.some(({ active }) => active.includes("leadership"));
  };
  const candidates = responses.filter(({ role }) => role?.passive === false);
  const names = new Set(candidates.flatMap(({ role }) => role?.leaderHandlers ?? []));
  const gaps = [...names].flatMap((name) => {
    const lacking = candidates.filter(
      ({ address, role }) => isComparable(address, name) && !role?.leaderHandlers.includes(name),
    );
    return lacking.length === 0 ? [] : [`${addressesOf(lacking)} may lead without ${name}`];
  });
  if (gaps.length === 0) return [];
  const fix = "run the same program on all nodes, and start nodes for tools with --passive";
  return [passed("handlers", `warning: ${gaps.join("; ")}, which other nodes have: ${fix}`)];
}

function checkLimits(responses: readonly NodeResponse[]): Finding[] {
  const problems = responses.flatMap(({ address, limits }) =>
    limits === undefined ? [] : limitProblems(address, limits),
  );
  const [asked] = responses;
  if (problems.length > 0 || asked?.limits === undefined) return problems;
  return [passed("limits", `${asked.address} has ${describeLimits(asked.limits)}`)];
}

function addressesOf(nodes: readonly Pick<NodeReport, "address">[]): string {
  return list(nodes.map(({ address }) => address));
}

/** Lists at most five addresses. */
function list(addresses: readonly string[]): string {
  const shown = addresses.slice(0, 5).join(", ");
  return addresses.length > 5 ? `${shown} and ${addresses.length - 5} more` : shown;
}

/** Shares of a limit above which a process is in danger. */
const MAX_MEMORY_SHARE = 0.9;
const MAX_FILES_SHARE = 0.8;
const MAX_THROTTLED_SHARE = 0.1;

/** A finding for each limit that a process has almost reached. */
function limitProblems(process: string, limits: ProcessLimits): Finding[] {
  const { memoryLimitBytes, memoryBytes, throttled, maxOpenFiles, openFiles } = limits;
  const findings: Finding[] = [];
  if (memoryLimitBytes > 0 && Number(memoryBytes) > MAX_MEMORY_SHARE * Number(memoryLimitBytes)) {
    const problem = `${process} uses ${mb(memoryBytes)} of ${mb(memoryLimitBytes)} MB, and is killed beyond that`;
    const fix = "raise the container's limit, or lower --spill-memory";
    findings.push(failed("memory", problem, fix));
  }
  if (throttled > MAX_THROTTLED_SHARE) {
    const problem = `${process} had to wait for its processors in ${Math.round(throttled * 100)} % of its time slices, and may lose its lease`;
    findings.push(failed("processors", problem, "raise the container's limit, or remove it"));
  }
  if (maxOpenFiles > 0 && openFiles > MAX_FILES_SHARE * maxOpenFiles) {
    const problem = `${process} has ${openFiles} of ${maxOpenFiles} files and connections open`;
    findings.push(failed("open files", problem, "raise the limit with ulimit -n"));
  }
  return findings;
}

function describeLimits(limits: ProcessLimits): string {
  const { memoryLimitBytes, memoryBytes, processors, maxOpenFiles, openFiles } = limits;
  return [
    `${mb(memoryBytes)} of ${mb(memoryLimitBytes)} MB memory in use`,
    `${Number(processors.toFixed(2))} processors`,
    `${openFiles} of ${maxOpenFiles} files open`,
  ].join(", ");
}

function mb(bytes: bigint): number {
  return Math.round(Number(bytes) / 1e6);
}
