import { QueuedAttempts } from "../../../src/actors/inbox/queued-attempts.ts";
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
} satisfies Record<string, () => void>;

export type NodeChange = keyof typeof CHANGES;

CHANGES[process.env.TEST_CHANGE as NodeChange]();
await import("../../../src/main.ts");
