import { HedgerowError } from "../../errors.ts";
import { LogService } from "../../gen/hedgerow/v1/log_pb.ts";
import { type Address, type PeerRoute, serve } from "../../rpc/port.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { PrefixAnnouncerOptions } from "./prefix-announcer.ts";

const { findPrefixDeclarers } = LogService.method;

/** Milliseconds for which a member may take to respond. It responds from memory. */
const ASK_TIMEOUT_MS = 2_000;
/** Maximum declarers that an error names, so it stays one short line in a large cluster. */
const MAX_NAMED = 5;

/** What declares a state prefix at one member. */
export interface MemberDeclarers {
  /** Whether a flag or an option of the node has the prefix. */
  readonly byNode: boolean;
  /** Names of the attached processes that have a handler for the prefix. */
  readonly processes: string[];
}

export interface PrefixDeclarersOptions extends PrefixAnnouncerOptions {
  /** What declares a state prefix at this node. */
  readonly ownDeclarers: (prefix: string) => MemberDeclarers;
}

/** Asks the members whether they use a state prefix. Its removal would fail their messages and their next start. */
export class PrefixDeclarers {
  readonly routes: readonly PeerRoute[] = [
    serve(findPrefixDeclarers, async ({ prefix }) => this.options.ownDeclarers(prefix)),
  ];

  constructor(private readonly options: PrefixDeclarersOptions) {}

  /** Throws `taken` while a member or its process declares the prefix, and `unavailable` if a member does not respond. */
  async checkNone(prefix: string, { signal }: CallOptions = {}): Promise<void> {
    const members = new Set([this.options.self, ...this.options.members()]);
    const found = await Promise.all([...members].map((each) => this.#ask(each, prefix, signal)));
    const names = found.flat();
    if (names.length === 0) return;
    const rest = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : "";
    const problem = `the state prefix ${JSON.stringify(prefix)} is still declared by ${names.slice(0, MAX_NAMED).join(", ")}${rest}`;
    const fix =
      "first restart them without it in --state-prefix, statePrefixes, actors and keyStates";
    throw new HedgerowError("taken", `${problem}: ${fix}`);
  }

  /** The member's declarers, as an error names them. */
  async #ask(member: Address, prefix: string, signal?: AbortSignal): Promise<string[]> {
    const { self, peers, ownDeclarers } = this.options;
    try {
      const call = { timeoutMs: ASK_TIMEOUT_MS, signal };
      const { byNode, processes } =
        member === self
          ? ownDeclarers(prefix)
          : await peers.unary(member, findPrefixDeclarers, { prefix }, call);
      return [
        ...(byNode ? [`the node ${member}`] : []),
        ...processes.map((name) => `the process ${JSON.stringify(name)} on ${member}`),
      ];
    } catch (cause) {
      signal?.throwIfAborted();
      const problem = `cannot ask ${member} whether it declares the state prefix`;
      const fix = "try again when that node responds or has left the cluster";
      throw new HedgerowError("unavailable", `${problem}: ${fix}`, { cause });
    }
  }
}
