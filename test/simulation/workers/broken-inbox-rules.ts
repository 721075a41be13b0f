/** Each function breaks one rule of queued calls in all simulated nodes, until its result is disposed. */
import { spyOn } from "bun:test";
import { CallRow } from "../../../src/actors/inbox/call-row.ts";
import { DONE } from "../../../src/actors/inbox/call-rules.ts";
import { PrefixSweeper } from "../../../src/actors/inbox/prefix-sweeper.ts";
import { KeyRunner } from "../../../src/actors/inbox/key-runner.ts";
import { QueuedAttempts } from "../../../src/actors/inbox/queued-attempts.ts";
import { RestingCalls } from "../../../src/actors/inbox/resting-calls.ts";
import type { StoredKeys } from "../../../src/actors/steps/stored-keys.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import type { Runtime } from "../../../src/runtime/runtime.ts";
import type { InboxStore } from "../../../src/store/inbox-ports.ts";
import { InboxTable } from "../world/inbox-table.ts";

/** Milliseconds between the two statements of a split commit. A fault seldom meets a shorter gap. */
const GAP_MS = 1_000;

interface AttemptsParts {
  readonly runtime: Runtime;
  readonly keys: StoredKeys;
  readonly inbox: InboxStore;
}

function splitCommit(first: "commit" | "deletion"): Disposable {
  return spyOn(QueuedAttempts.prototype, "commitStep").mockImplementation(async function (
    this: QueuedAttempts,
    owned,
    stored,
    change,
    id,
  ) {
    const { runtime, keys, inbox } = Reflect.get(this, "options") as AttemptsParts;
    const commit = async () =>
      change === null || (await keys.commit(owned, stored, change)) !== null;
    const remove = () => inbox.remove(id);
    if (!(await (first === "commit" ? commit : remove)())) return false;
    await sleep(runtime.clock, GAP_MS);
    return await (first === "commit" ? remove : commit)();
  });
}

/** An owner deletes a call after its step's commit. */
export function deleteAfterCommit(): Disposable {
  return splitCommit("commit");
}

/** An owner deletes a call before its step's commit. */
export function deleteBeforeCommit(): Disposable {
  return splitCommit("deletion");
}

/** A key's next call follows an attempt that has failed. */
export function passFailedCalls(): Disposable {
  const { run } = QueuedAttempts.prototype;
  return spyOn(QueuedAttempts.prototype, "run").mockImplementation(async function (
    this: QueuedAttempts,
    turn,
    prefix,
    request,
  ) {
    await run.call(this, turn, prefix, { ...request, previousId: "" });
    return DONE;
  });
}

/** The nodes see a call before its transaction has ended. No code of theirs can do that, so this breaks the database. */
export function readUncommittedCalls(): Disposable {
  const { begin } = InboxTable.prototype;
  return spyOn(InboxTable.prototype, "begin").mockImplementation(function (this: InboxTable) {
    return {
      queue: (key, message) => {
        const transaction = begin.call(this);
        const row = transaction.queue(key, message);
        transaction.commit();
        return row;
      },
      commit() {},
    };
  });
}

/** A queued call ends its key's turn before its attempt. */
export function runWithoutTurn(): Disposable {
  const { run } = QueuedAttempts.prototype;
  return spyOn(QueuedAttempts.prototype, "run").mockImplementation(function (
    this: QueuedAttempts,
    turn,
    ...rest
  ) {
    turn.release();
    return run.call(this, turn, ...rest);
  });
}

/** Only the periodic sweep finds the keys that an owner has missed. */
export function omitRequestedSweeps(): Disposable {
  return spyOn(PrefixSweeper.prototype, "checkMailbox").mockImplementation((mailbox) => {
    mailbox.needsSweep = false;
  });
}

/** An owner ignores the keys of all sweeps. */
export function ignoreSweeps(): Disposable {
  const { add } = KeyRunner.prototype;
  return spyOn(KeyRunner.prototype, "add").mockImplementation(function (this: KeyRunner, keys) {
    add.call(this, { ...keys, swept: [] });
  });
}

/** An owner never takes an attempt back. */
export function keepBegunAttempts(): Disposable {
  const { write } = CallRow.prototype;
  return spyOn(CallRow.prototype, "write").mockImplementation(function (this: CallRow, progress) {
    const unended = Math.max(progress.unended, this.progress.unended);
    return write.call(this, { ...progress, unended });
  });
}

/** A probe that reaches its handler wakes no resting calls, neither at once nor when it is missed. */
export function wakeNoRestingCalls(): Disposable {
  const spies = new DisposableStack();
  spies.use(spyOn(RestingCalls.prototype, "onAccepted").mockReturnValue());
  spies.use(spyOn(RestingCalls.prototype, "dropLostProbes").mockReturnValue());
  return spies;
}
