import { HedgerowError } from "../../errors.ts";
import { onAbort } from "../../runtime/abort.ts";
import { mayRepeat } from "../transport/retry-rules.ts";
import type { TransferCalls } from "../transport/transfer-calls.ts";

/** Maximum streams of one `AwaitStreams`. Each message to an idle stream makes the others' ids travel again. */
const MAX_GROUP_STREAMS = 100;
/** Milliseconds for which streams read by themselves after `AwaitStreams` was refused. */
const FALLBACK_MS = 10_000;

const byClient = new WeakMap<TransferCalls, IdleStreams>();

/** The idle streams of one node that share a call. */
interface Group {
  readonly node: string;
  readonly members: Map<string, Member>;
  /** Aborts when the last member has left. */
  readonly emptied: AbortController;
}

interface Member {
  readonly group: Group;
  /** Whether a call has named the stream. */
  isAwaited: boolean;
  /** Resolves with the failure of the shared call, or with the milliseconds that it took. */
  readonly left: PromiseWithResolvers<HedgerowError | number>;
}

/** Lets the idle streams of a client share their long polls. The shared call has the timeout and the retries of a read. */
export class IdleStreams {
  readonly #groups = new Set<Group>();
  readonly #members = new Map<string, Member>();
  #fallbackUntil = -Infinity;

  private constructor(private readonly calls: TransferCalls) {}

  static of(calls: TransferCalls): IdleStreams {
    const idle = byClient.get(calls) ?? new IdleStreams(calls);
    byClient.set(calls, idle);
    return idle;
  }

  /**
   * Resolves when the stream should read again: at once until a shared call names it. The result is that call's
   * duration in milliseconds, which counts against the read's timeout. Throws if the node stays out of reach.
   */
  async wait(id: string, signal: AbortSignal): Promise<number> {
    if (signal.aborted || this.calls.clock.now() < this.#fallbackUntil) return 0;
    const member = this.#members.get(id) ?? this.#join(id);
    if (!member.isAwaited) return 0;
    const unfollow = onAbort(signal, () => this.leave(id));
    const outcome = await member.left.promise.finally(unfollow);
    if (typeof outcome !== "number") throw outcome;
    return outcome;
  }

  /** Called when a stream has got messages, or is over. */
  leave(id: string, outcome: HedgerowError | number = 0): void {
    const member = this.#members.get(id);
    if (member === undefined) return;
    const { group, left } = member;
    this.#members.delete(id);
    group.members.delete(id);
    left.resolve(outcome);
    if (group.members.size > 0) return;
    this.#groups.delete(group);
    group.emptied.abort();
  }

  #join(id: string): Member {
    const node = id.slice(id.indexOf("@") + 1);
    const open = [...this.#groups].find(
      (group) => group.node === node && group.members.size < MAX_GROUP_STREAMS,
    );
    const group = open ?? { node, members: new Map(), emptied: new AbortController() };
    const member = {
      group,
      isAwaited: false,
      left: Promise.withResolvers<HedgerowError | number>(),
    };
    this.#groups.add(group);
    this.#members.set(id, member);
    group.members.set(id, member);
    if (open === undefined) void this.#poll(group);
    return member;
  }

  /** Never rejects. */
  async #poll({ members, emptied: { signal } }: Group): Promise<void> {
    const { clock } = this.calls;
    while (!signal.aborted) {
      for (const member of members.values()) member.isAwaited = true;
      const startedAt = clock.now();
      try {
        const streams = [...members.keys()];
        const { ready } = await this.calls.call("awaitStreams", { streams }, { signal });
        for (const id of ready) this.leave(id, clock.now() - startedAt);
      } catch (thrown) {
        // After a refusal, each stream's own read finds out whether it is concerned. Any other error has outlasted the retries.
        const error = HedgerowError.from(thrown);
        const isRefused = !mayRepeat(error, "read");
        if (isRefused && !signal.aborted) this.#fallbackUntil = clock.now() + FALLBACK_MS;
        const outcome = isRefused ? clock.now() - startedAt : error;
        for (const id of [...members.keys()]) this.leave(id, outcome);
      }
    }
  }
}
