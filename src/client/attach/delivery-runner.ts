import type { AttachHandlers } from "../../api/attached-node.ts";
import type { MessageContext, MessageHandler } from "../../api/messages.ts";
import type { CallGate } from "../../concurrency/call-gate.ts";
import { KeyedMutex } from "../../concurrency/keyed-mutex.ts";
import { HedgerowError, messageOf } from "../../errors.ts";
import {
  type Delivery,
  DeliveryKind,
  type DeliveryResult,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { checkBytes } from "../../limits.ts";
import { inProgramTrace } from "../../observe/program-sdk.ts";
import { checkOnRead } from "../../runtime/abort.ts";
import { AsyncContext } from "../../runtime/async-context.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { isBytes, kindOf } from "../../runtime/value-kinds.ts";
import type { ClientAttachment } from "./client-attachment.ts";
import { type ClientGrant, LEADERSHIP } from "./client-grant.ts";

/** Maximum characters of a handler's error. The node passes on no more. */
const MAX_FAILURE_CHARACTERS = 500;

type Outcome = DeliveryResult["result"];

const REFUSED: Outcome = { case: "refused", value: true };

/** Runs the program's handlers, for all attachments of a process: rules 10 and 11 of "Attaching" in ../DESIGN.md. */
export class DeliveryRunner {
  readonly #keys = new KeyedMutex("keys");
  /** The callers of the running handler's message. Empty once that handler has ended. */
  readonly #running = new AsyncContext<{ callers: string }>();
  readonly #utf8 = new TextEncoder();
  #isStopped = false;

  constructor(
    private readonly clock: Clock,
    private readonly handlers: AttachHandlers,
    /** Counts the running handlers. */
    private readonly work: CallGate,
  ) {}

  /** The callers of a message that the running code sends; undefined outside of handlers. */
  get callers(): string | undefined {
    return this.#running.current?.callers || undefined;
  }

  /** Refuses all deliveries whose handlers have not begun. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Resolves when the delivery's handler has ended. Never rejects. */
  async run(
    delivery: Delivery,
    canceled: AbortSignal,
    { grants, node }: Pick<ClientAttachment, "grants" | "node">,
  ): Promise<Outcome> {
    const { kind, key, shard, token, timeoutMs } = delivery;
    const isBroadcast = kind === DeliveryKind.BROADCAST;
    const grant = isBroadcast ? null : grants.held(kind === DeliveryKind.KEY ? shard : LEADERSHIP);
    const handler = this.#handlerOf(delivery, grant);
    if (handler === undefined || (!isBroadcast && grant?.token !== token)) return REFUSED;
    const call = { timeoutMs, signal: canceled };
    using operation = new Operation(this.clock, "handler", call, timeoutMs, grant?.signal);
    using turn = await this.#turnOf(kind === DeliveryKind.KEY ? key : null, operation);
    if (turn === null || this.#isStopped || (!isBroadcast && operation.ended)) return REFUSED;

    const leaves = [this.work.enter(), grant?.work.enter()];
    const running = { callers: delivery.callers };
    try {
      const context = contextOf(delivery, operation, grant);
      const begin = () => inProgramTrace(delivery, () => handler(delivery.data, context));
      const reply = await (running.callers === "" ? begin() : this.#running.run(running, begin));
      return { case: "reply", value: this.#replyBytes(reply, node.maxMessageBytes) };
    } catch (error) {
      return { case: "failure", value: messageOf(error).slice(0, MAX_FAILURE_CHARACTERS) };
    } finally {
      running.callers = "";
      for (const leave of leaves) leave?.();
    }
  }

  #handlerOf({ kind, key }: Delivery, grant: ClientGrant | null): MessageHandler | undefined {
    const { onSend, onBroadcast, onKey } = this.handlers;
    if (kind === DeliveryKind.SEND) return onSend;
    if (kind === DeliveryKind.BROADCAST) return onBroadcast;
    if (kind !== DeliveryKind.KEY || onKey === undefined || grant === null) return undefined;
    return (data, context) => onKey(data, grant.ownedKey(key, context));
  }

  /** Waits until the key's previous handler has ended. Returns null if the delivery ends first, or too many wait. */
  async #turnOf(key: string | null, operation: Operation): Promise<Disposable | undefined | null> {
    try {
      return key === null ? undefined : await this.#keys.take(key, operation);
    } catch {
      return null; // the node gives the sender its error
    }
  }

  /** Copies the reply, since the handler may reuse its buffer. */
  #replyBytes(reply: unknown, maxBytes: number): Uint8Array {
    if (reply !== undefined && typeof reply !== "string" && !isBytes(reply)) {
      const fix = "return a string, a Uint8Array or nothing";
      throw new HedgerowError("handler_failed", `the handler returned ${kindOf(reply)}: ${fix}`);
    }
    const bytes = isBytes(reply) ? new Uint8Array(reply) : this.#utf8.encode(reply ?? "");
    checkBytes("reply", bytes, maxBytes);
    return bytes;
  }
}

function contextOf(
  delivery: Delivery,
  operation: Operation,
  grant: ClientGrant | null,
): MessageContext {
  const { id, attempt, from } = delivery;
  return {
    ...{ timeoutMs: operation.remainingMs(), id, attempt, from },
    // Created at first use, since most handlers never read it.
    get signal() {
      return checkOnRead(operation.signal, () => grant?.signal.aborted);
    },
  };
}
