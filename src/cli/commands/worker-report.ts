import type {
  AttachReport,
  CutLink,
  PrefixWorkers,
  VersionWorkers,
  WorkerReport,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";

type Problem = [problem: string, fix: string];

/** Maximum addresses that a sentence names. */
const MAX_NAMED = 5;

/** The heading, and a row for each version of each prefix. A prefix without workers has a row, too. */
export function workerReportRows({ prefixes }: WorkerReport): string[][] {
  const rows = prefixes.flatMap(({ prefix, versions }) =>
    versions.length === 0
      ? [[prefix, "-", "none", "-"]]
      : versions.map((each) => [prefix, `${each.version}`, `${each.count}`, namesText(each)]),
  );
  return [["PREFIX", "VERSION", "WORKERS", "PROCESSES"], ...rows];
}

function namesText({ names, count }: VersionWorkers): string {
  if (names.length === 0) return "-";
  const shown = names.map((name) => name || "unnamed");
  return shortList(shown, count);
}

export function workerReportJson({ prefixes, cutLinks }: WorkerReport) {
  return {
    prefixes: prefixes.map(({ prefix, versions, hasSidecars }) => ({
      prefix,
      versions: versions.map(({ version, count, names }) => ({ version, count, names })),
      hasSidecars,
    })),
    cutLinks: cutLinks.map(({ owner, home }) => ({ owner, home })),
  };
}

/** The report without the nodes that have `--workers`; undefined if no other node is known to take processes. */
export function withoutWorkerNodes(report: AttachReport | undefined): AttachReport | undefined {
  const nodes = report?.nodes.filter(({ workers }) => workers === undefined) ?? [];
  return report && nodes.some(({ error }) => error === "") ? { ...report, nodes } : undefined;
}

/**
 * null if a process serves the prefix. The processes of a node that has not responded are unknown: `attach` has such
 * members, and `silentNodes` also former ones.
 */
export function noWorkerProblem(
  { prefix, versions, hasSidecars }: PrefixWorkers,
  attach: AttachReport | undefined,
  silentNodes: readonly string[],
): Problem | null {
  if (versions.length > 0 || hasSidecars) return null;
  const failed = attach?.nodes.flatMap(({ address, error }) => (error === "" ? [] : address)) ?? [];
  const silent = [...new Set([...failed, ...silentNodes])];
  if (silent.length > 0)
    return [
      `${prefix} has no known worker, and ${addressList(silent)} did not respond`,
      "resume or restart that node, since it may have the workers; if it is gone, check that the service runs, and has the address of another node",
    ];
  return [
    `${prefix} has no worker, so its calls fail, and its alarms and queued calls wait`,
    "start its service, and check that service's log, address and token",
  ];
}

/** One problem for each node whose workers some owners do not reach. */
export function cutLinkProblems(links: readonly CutLink[]): Problem[] {
  return [...Map.groupBy(links, ({ home }) => home)].map(([home, cut]) => {
    const owners = cut.map(({ owner }) => owner);
    const verb = owners.length === 1 ? "does" : "do";
    return [
      `${addressList(owners)} ${verb} not reach the workers of ${home}`,
      "unless that node is silent, open the peer port between them in firewalls and network policies",
    ];
  });
}

export function addressList(addresses: readonly string[]): string {
  return shortList(addresses.slice(0, MAX_NAMED), addresses.length);
}

function shortList(shown: readonly string[], total: number): string {
  return shown.join(", ") + (total > shown.length ? ` and ${total - shown.length} more` : "");
}
