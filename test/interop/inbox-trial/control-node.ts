// The program with one change of its queued calls, which TEST_CHANGE names. The first three are defects.
import { HedgerowError } from "../../../src/errors.ts";
import { PeerClients } from "../../../src/peers/peer-clients.ts";
import { CallSender } from "../../../src/states/inbox/call-sender.ts";
import { QueuedAttempts } from "../../../src/states/inbox/queued-attempts.ts";
import { PostgresInbox } from "../../../src/store/postgres/inbox/postgres-inbox.ts";

/** Stores a step and deletes its call in two statements, which `run` orders. */
function splitCommit(
  run: (store: () => Promise<unknown>, remove: () => Promise<unknown>) => Promise<unknown>,
): void {
  QueuedAttempts.prototype.commitStep = async function (owned, stored, change, id) {
    // biome-ignore lint/complexity/useLiteralKeys: the member is private
    const { keys, inbox } = this["options"];
    await run(
      async () => change && keys.commit(owned, stored, change),
      () => inbox.remove(id),
    );
    return true;
  };
}

const CHANGES = {
  "delete a call after its step's commit": () =>
    splitCommit((store, remove) => store().then(remove)),
  "delete a call before its step's commit": () =>
    splitCommit((store, remove) => remove().then(store)),

  "run the newest call first"() {
    const { nextCalls } = PostgresInbox.prototype;
    PostgresInbox.prototype.nextCalls = async function (...given) {
      return (await nextCalls.apply(this, given)).toReversed();
    };
  },

  /** The drainer then sends each call to this node, as to one of 0.10.0. */
  "take no keys"() {
    const { unary } = PeerClients.prototype;
    const unknown = new HedgerowError("not_supported", "unknown", { reason: "unknown_method" });
    PeerClients.prototype.unary = function (this: PeerClients, ...call) {
      return call[1].name === "TakeQueuedKeys" ? Promise.reject(unknown) : unary.apply(this, call);
    } as typeof unary;
  },

  /** A signal from outside would rarely come between the drainer's read and its request. */
  "pause before the first request"() {
    const { send } = CallSender.prototype;
    CallSender.prototype.send = function (...given) {
      CallSender.prototype.send = send;
      console.error("the drainer pauses");
      process.kill(process.pid, "SIGSTOP");
      return send.apply(this, given).finally(() => console.error("the late request has ended"));
    };
  },
} satisfies Record<string, () => void>;

export type NodeChange = keyof typeof CHANGES;

CHANGES[process.env.TEST_CHANGE as NodeChange]();
await import("../../../src/main.ts");
