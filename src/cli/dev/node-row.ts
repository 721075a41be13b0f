import type { StatusResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { type ProcessJson, processJson } from "../commands/attach-report.ts";
import { type MemberRole, roleOf } from "../commands/members.ts";
import type { LocalNode } from "./local-node.ts";
import { DEV_HOST, type PlannedNode } from "./plan.ts";

export type NodeState =
  | "starting"
  | "joining"
  | "ready"
  | "paused"
  | "cut off"
  | "silent"
  | "stopping"
  | "stopped"
  | "dead";

/** A row of the live table. */
export interface NodeRow {
  readonly node: number;
  readonly http: string;
  readonly peer: string;
  readonly role: MemberRole;
  readonly token: string;
  /** null if the node does not respond. */
  readonly members: number | null;
  readonly pid: number;
  readonly state: NodeState;
  /** Reason for the state, if there is one. */
  readonly note: string;
  /** The attached processes. Absent without `--attach`, and if the node does not respond. */
  readonly processes?: readonly ProcessJson[];
  /** Number of the attached workers. With `--workers` it replaces `processes`. */
  readonly workers?: number;
}

/** State of a node's process. */
export type ProcessState = Pick<
  LocalNode,
  "planned" | "pid" | "exit" | "lastLine" | "hasAnswered" | "isStopping" | "isPaused" | "isCutOff"
>;

export function httpUrl(node: PlannedNode): string {
  return `http://${DEV_HOST}:${node.httpPort}`;
}

/** `status`: response of the node; null: none in time. `leaderless`: the nodes have no store, and so no leader. */
export function nodeRow(
  node: ProcessState,
  status: StatusResponse | null,
  leaderless: boolean,
): NodeRow {
  const { planned, pid, exit, lastLine } = node;
  const shown = exit === null ? status : null;
  const state = stateOf(node, status, leaderless);
  const how = exit?.signal ?? `exit code ${exit?.code}`;
  // A killed node logs nothing more, so its last line would be mistaken for the cause.
  const cause = lastLine === "" || how === "SIGKILL" ? `${how}` : `${how}: ${lastLine}`;
  const own = shown?.attach?.nodes[0];
  return {
    node: planned.number,
    http: httpUrl(planned),
    peer: `${DEV_HOST}:${planned.peerPort}`,
    role: shown === null ? "" : roleOf(shown.leader, shown.isLeader),
    token: shown?.token ?? "",
    members: shown?.members.length ?? null,
    pid,
    state,
    note: state === "dead" ? cause : "",
    ...(own?.workers && { workers: own.processes.length }),
    ...(own && !own.workers && { processes: own.processes.map(processJson) }),
  };
}

function stateOf(
  { exit, hasAnswered, isStopping, isPaused, isCutOff }: ProcessState,
  status: StatusResponse | null,
  leaderless: boolean,
): NodeState {
  if (exit !== null) return isStopping && exit.code === 0 ? "stopped" : "dead";
  if (isStopping) return "stopping";
  if (isPaused) return "paused";
  if (isCutOff) return "cut off";
  if (status === null) return hasAnswered ? "silent" : "starting";
  return status.leader === "" && !leaderless ? "joining" : "ready";
}
