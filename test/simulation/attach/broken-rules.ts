/** Each function breaks one rule in all simulated nodes or processes, until its result is disposed. */
import { spyOn } from "bun:test";
import { Attachment } from "../../../src/attach/attachment.ts";
import { CrashHistory } from "../../../src/attach/crash-history.ts";
import { GrantLedger } from "../../../src/attach/grant-ledger.ts";
import { Outbox } from "../../../src/attach/outbox.ts";
import { GrantTable } from "../../../src/client/attach/grant-table.ts";
import { KeyedMutex } from "../../../src/concurrency/keyed-mutex.ts";
import { Log } from "../../../src/keys/log.ts";
import { Core } from "../../../src/node/core.ts";
import { ShardHolder } from "../../../src/owners/shard-holder.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";

/** A process counts its grants from the response, instead of from the request. */
export function countGrantsFromResponse(): Disposable {
  const { apply } = GrantTable.prototype;
  return spyOn(GrantTable.prototype, "apply").mockImplementation(function (
    this: GrantTable,
    sequence,
    _,
    response,
  ) {
    const { clock } = Reflect.get(this, "options") as { clock: Clock };
    return apply.call(this, sequence, clock.now(), response);
  });
}

/** A node ends a grant as soon as it has withdrawn it. Leases and fences still work. */
export function releaseWithoutConfirmation(): Disposable {
  const { confirm } = GrantLedger.prototype;
  return spyOn(GrantLedger.prototype, "confirm").mockImplementation(function (
    this: GrantLedger<unknown>,
    ...request
  ) {
    Object.assign(Reflect.get(this, "options"), { protections: false });
    confirm.call(this, ...request);
  });
}

/** A node lists the token of an ended grant again. */
export function grantTokensTwice(): Disposable {
  return spyOn(GrantLedger.prototype, "isSpent").mockReturnValue(false);
}

/** A process begins a key's handler while the previous one runs. */
export function skipTurnsOfKeys(): Disposable {
  const { take } = KeyedMutex.prototype;
  let turns = 0;
  return spyOn(KeyedMutex.prototype, "take").mockImplementation(function (
    this: KeyedMutex,
    key,
    ...rest
  ) {
    return take.call(this, key.startsWith("key ") ? `${key} ${++turns}` : key, ...rest);
  });
}

/** When an attachment ends, its node assumes that the process got none of the open deliveries. */
export function redeliverAfterLoss(): Disposable {
  const { close } = Outbox.prototype;
  return spyOn(Outbox.prototype, "close").mockImplementation(function (this: Outbox, reason) {
    close.call(this, reason, 0n);
  });
}

/** Nodes drop the fence of each put. */
export function ignoreFences(): Disposable {
  const { put } = Log.prototype;
  return spyOn(Log.prototype, "put").mockImplementation(function (this: Log, key, value, options) {
    return put.call(this, key, value, { ...options, fence: undefined });
  });
}

/** A node takes no new token for a shard whose grant has ended. */
export function keepSpentTokens(): Disposable {
  return spyOn(ShardHolder.prototype, "replaceTokens").mockImplementation(() => {});
}

/** A node makes its oldest attachment the active one, even if that process has crashed. */
export function chooseCrashedProcesses(): Disposable {
  const spies = new DisposableStack();
  spies.use(ignoreCrashLoops());
  const { prototype } = Attachment;
  const original = Object.getOwnPropertyDescriptor(prototype, "seemsDead") as PropertyDescriptor;
  Object.defineProperty(prototype, "seemsDead", { get: () => false });
  spies.defer(() => void Object.defineProperty(prototype, "seemsDead", original));
  return spies;
}

/** A node gives its grants to each new process of a crash loop. */
export function ignoreCrashLoops(): Disposable {
  return spyOn(CrashHistory.prototype, "isLooping").mockReturnValue(false);
}

/** No node tells the others that it has a process. */
export function hideProcesses(): Disposable {
  return spyOn(Core.prototype, "announceProcess").mockImplementation(() => {});
}
