import type { HandlerSet } from "../../gen/hedgerow/v1/peer_pb.ts";

/** The handlers of one process, with the address of its node. */
export type ProcessHandlers = HandlerSet & { readonly address: string };

/** Says which processes of a role have one handler. A process for which that is unknown is in neither list. */
export interface HandlerComparison {
  readonly role: "keys" | "leadership" | "broadcasts";
  /** The handler, as messages name it. */
  readonly handler: string;
  readonly having: readonly ProcessHandlers[];
  readonly lacking: readonly ProcessHandlers[];
}

/** Returns the handlers that some processes of a role have, and others lack. */
export function compareHandlers(processes: readonly ProcessHandlers[]): HandlerComparison[] {
  const withRole = (role: string) => processes.filter(({ roles }) => roles.includes(role));
  const owners = withRole("keys");
  const prefixes = new Set(owners.flatMap(({ states }) => states.map(({ prefix }) => prefix)));
  const onKey = compareKind("keys", "onKey", owners);
  return [
    ...[...prefixes].sort().flatMap((prefix) => comparePrefix(prefix, owners)),
    { ...onKey, lacking: onKey.lacking.filter(({ forwardsKeys }) => !forwardsKeys) },
    compareKind("leadership", "onSend", withRole("leadership")),
    compareKind("broadcasts", "onBroadcast", withRole("broadcasts")),
    compareKind("leadership", "onStream", withRole("streams")),
    compareKind("broadcasts", "onStreamBroadcast", withRole("streamBroadcasts")),
  ].filter(({ having, lacking }) => having.length > 0 && lacking.length > 0);
}

function compareKind(
  role: HandlerComparison["role"],
  handler: string,
  processes: readonly ProcessHandlers[],
): HandlerComparison {
  return { role, handler, ...split(processes, ({ handlers }) => handlers.includes(handler)) };
}

function comparePrefix(prefix: string, owners: readonly ProcessHandlers[]): HandlerComparison[] {
  const name = JSON.stringify(prefix);
  const stateOf = ({ states }: ProcessHandlers) => states.find((each) => each.prefix === prefix);
  const versionOf = (process: ProcessHandlers) => stateOf(process)?.version || 1;
  const { having, lacking } = split(owners, (process) => stateOf(process) !== undefined);
  // `--on-key` passes on all prefixes. A missing flag only shows a difference if another such node has the flag.
  const isInFlags = having.some(({ forwardsKeys }) => forwardsKeys);
  const versions = [...new Set(having.map(versionOf))].sort((a, b) => a - b);
  const newest = versions.pop();
  return [
    {
      handler: `the handler of ${name}`,
      having,
      lacking: lacking.filter(({ forwardsKeys }) => isInFlags || !forwardsKeys),
    },
    {
      handler: `the alarm handler of ${name}`,
      ...split(having, (process) => stateOf(process)?.handlesAlarm === true),
    },
    {
      handler: `version ${newest} of ${name} (in place of ${versions.slice(-3).join(" or ")})`,
      ...split(having, (process) => versionOf(process) === newest),
    },
  ].map((comparison) => ({ role: "keys", ...comparison }));
}

function split(
  processes: readonly ProcessHandlers[],
  has: (process: ProcessHandlers) => boolean,
): Pick<HandlerComparison, "having" | "lacking"> {
  return { having: processes.filter(has), lacking: processes.filter((each) => !has(each)) };
}
