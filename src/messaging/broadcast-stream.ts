import type { StreamPools } from "../concurrency/bulk-pool.ts";
import { HedgerowError } from "../errors.ts";
import type { Address, Replies, StreamCallOptions, PeerStreamInput } from "../rpc/port.ts";
import { interruptedError } from "../rpc/refusals.ts";
import type { Operation } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { BroadcastReply } from "../api/messages.ts";
import { FanOut, STALL_MS, stalledError } from "./stream-fan-out.ts";
import { Mailbox } from "./mailbox.ts";

/** Milliseconds within which a stream must reach its member. */
const OPENING_MS = 10_000;

interface BroadcastStream {
  /** The lifetime of all streams: its end cancels them. It is disposed when they have ended. */
  readonly lifetime: Operation;
  readonly clock: Clock;
  readonly input: PeerStreamInput;
  /** Count the messages that wait for a member, and the replies that wait for the reader. */
  readonly pools?: StreamPools | undefined;
  /** Called when the input yields a message after all streams have ended. */
  readonly onLateMessage?: (() => void) | undefined;
  readonly targets: readonly Address[];
  open(to: Address, input: PeerStreamInput, call: StreamCallOptions): Promise<Replies>;
  /** Called once, when all streams have ended. */
  onEnd(): void;
}

/**
 * Opens the streams at once, and merges the members' replies. The slowest member and the reader of the replies set the
 * pace: at most one reply per member waits for the reader.
 */
export function broadcastStream(stream: BroadcastStream): Mailbox<BroadcastReply> {
  const { clock, input, lifetime, targets, pools } = stream;
  const replies = new Mailbox<BroadcastReply>({ onLeave: () => lifetime.abandon() });
  const members = targets.map(() => new AbortController());
  const { branches } = new FanOut({
    clock,
    input,
    branches: targets.length,
    pool: pools?.outgoing,
    stallMs: STALL_MS,
    onLateMessage: stream.onLateMessage,
    onStalled: (index) => members[index]?.abort(stalledError("the member")),
  });
  const { signal } = lifetime;
  const end = (reason: HedgerowError) => {
    for (const member of members) member.abort(reason);
  };
  const interrupt = () => end(interruptedError(lifetime.what, signal.reason));
  signal.addEventListener("abort", interrupt, { once: true });
  if (signal.aborted) end(signal.reason);
  const give = (reply: BroadcastReply) => new Promise<void>((taken) => replies.put(reply, taken));
  const follow = async (node: Address, index: number) => {
    const branch = branches[index] as (typeof branches)[number];
    try {
      const onMemoryWait = (isWaiting: boolean) => branch.setWaitsForMemory(isWaiting);
      const call = { signal: members[index]?.signal, timeoutMs: OPENING_MS, onMemoryWait };
      for await (const data of await stream.open(node, branch, call)) {
        pools?.incoming.change(data.length);
        await give({ node, data });
        pools?.incoming.change(-data.length);
      }
    } catch (error) {
      await give({ node, error: HedgerowError.from(error) });
    }
    void branch.return(); // the member may never have opened the stream
  };
  void Promise.all(targets.map(follow)).then(() => {
    lifetime[Symbol.dispose]();
    stream.onEnd();
    replies.end("done");
  });
  return replies;
}
