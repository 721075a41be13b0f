import { errorFields, HedgerowError, usageError } from "../../errors.ts";
import { DrainerService, OwnedInboxService } from "../../gen/hedgerow/v1/inbox_pb.ts";
import type { StatePrefixes } from "../../keys/state-prefixes/state-prefixes.ts";
import { callNode, type LeaderAccess } from "../../leader/call-leader.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { outsideTraces } from "../../observe/trace-context.ts";
import type { Owners } from "../../owners/owners.ts";
import { type PeerRoute, type ServedCall, serve } from "../../rpc/port.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Timer } from "../../runtime/runtime.ts";
import type { InboxStore } from "../../store/inbox-ports.ts";
import type { RestoreHold } from "../../store/restore-hold.ts";
import { findStatePrefix, noActorError } from "../admin/actor-key.ts";
import { keyMovedError } from "../../owners/step-errors.ts";
import { againIn, type CallResult, WAIT_MS, waitMsOf } from "./call-rules.ts";
import { Drainer } from "./drainer.ts";
import { DrainerLink } from "./drainer-link.ts";
import { type RunTarget, KeyRunner } from "./key-runner.ts";
import { type KeyRequest, type NamedKeys, SILENCE_MS } from "./named-keys.ts";
import type { CallRequest, QueuedAttempts } from "./queued-attempts.ts";

/** Milliseconds between the checks whether this node should drain, and still has its probes. They need no I/O. */
const CHECK_EVERY_MS = 1_000;
/** Milliseconds for which a queued call waits for its key's turn. The key's next run waits again. */
const TURN_TIMEOUT_MS = 15_000;
/** Maximum prefixes of a request, far more than any cluster has. */
const MAX_PREFIXES = 10_000;
const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

interface NodeInboxOptions extends LeaderAccess {
  readonly inbox: InboxStore;
  readonly prefixes: StatePrefixes;
  readonly owners: Pick<
    Owners,
    "messages" | "ownerOf" | "ownerAddresses" | "placementRevision" | "observe"
  >;
  readonly attempts: QueuedAttempts;
  readonly restoreHold: RestoreHold;
  /** Addresses of all members. */
  readonly members: () => readonly string[];
}

/** A node's part in queued calls. Each node runs the calls of its own keys, and one node also has the `Drainer`. */
export class NodeInbox {
  readonly #warner: RateLimitedWarner;
  readonly #runner: KeyRunner;
  #drainer: Drainer | null = null;
  #link: DrainerLink | null = null;
  #nextCheck: Timer | null = null;

  constructor(private readonly options: NodeInboxOptions) {
    const { runtime, logger, attempts } = options;
    this.#warner = new RateLimitedWarner(runtime.clock, logger);
    const signal = options.shutdown;
    this.#runner = new KeyRunner({ ...this.#shared, signal, target: this.#ownKeys() });
    attempts.resting.onSweepNeeded = (prefix) => this.#runner.requestSweep(prefix);
  }

  /** Handlers for requests from other nodes. A node without an inbox owns no key that has queued calls. */
  static routes(inbox: NodeInbox | null): PeerRoute[] {
    return [
      // A drainer of 0.11.0 sends this request to an owner that has not asked it for keys yet.
      serve(OwnedInboxService.method.runQueuedCall, async (request, call) => {
        // An invalid id would fail the statement that it shares with other calls.
        if (!UUID.test(request.id) || !UUID.test(request.previousId || request.id))
          throw usageError("queued call: an id is invalid: give a UUID");
        if (inbox === null) throw keyMovedError(request.key);
        return await inbox.#runCall(request, call);
      }),
      serve(DrainerService.method.takeQueuedKeys, async (request) => {
        if (request.owner === "" || request.prefixes.length > MAX_PREFIXES)
          throw usageError(`queued keys: give an owner, and at most ${MAX_PREFIXES} prefixes`);
        const drainer = inbox === null ? undefined : inbox.#drainer;
        if (!drainer) throw new HedgerowError("moved", "this node does not drain: ask the drainer");
        return { prefixes: await drainer.take(request) };
      }),
    ];
  }

  get isDraining(): boolean {
    return this.#drainer?.isDraining ?? false;
  }

  start(): void {
    const { prefixes, owners, shutdown } = this.options;
    prefixes.observe(this.#check);
    owners.observe(this.#check);
    owners.observe(() => {
      // The runner has dropped the keys that were named before their shards came.
      for (const prefix of prefixes.all()) this.#runner.requestSweep(prefix);
    });
    onAbort(shutdown, this.#check);
    this.#check();
  }

  get #shared() {
    const { runtime, owners } = this.options;
    const ownerOf = (key: string) => owners.ownerOf(key)?.address;
    return { ...this.options, clock: runtime.clock, ownerOf, onError: this.#warn };
  }

  #ownKeys(): RunTarget {
    const { owners, attempts, prefixes } = this.options;
    return {
      has: (key) => owners.messages.owned(key) !== null,
      capacityOf: (prefix) => attempts.capacityOf(prefix),
      windowOf: (prefix) => attempts.windowOf(prefix),
      isDown: (prefix) => attempts.isDown(prefix),
      admits: (prefix, cause, key) => attempts.resting.admits(prefix, cause, key),
      run: (key, call, previousId) =>
        this.#runCall({ key, id: call.id, previousId }, { timeoutMs: TURN_TIMEOUT_MS }).catch(
          (error: unknown) => {
            if (HedgerowError.is(error, "moved", "stopped")) return againIn(WAIT_MS.min);
            // The key's prefix was removed. If it returns, its first sweep names the key again.
            if (HedgerowError.is(error, "invalid_argument") && prefixes.prefixOf(key) === null)
              return { ...againIn(waitMsOf(call)), isResting: true };
            this.#warn(error);
            return againIn(waitMsOf(call));
          },
        ),
    };
  }

  async #runCall(request: CallRequest, call: ServedCall): Promise<CallResult> {
    const { prefixes, owners, attempts } = this.options;
    const { key } = request;
    const prefix = await findStatePrefix(prefixes, key, call);
    if (prefix === null) throw noActorError(prefixes, key);
    const turn = await owners.messages.takeTurn(key, "queued call", TURN_TIMEOUT_MS, call.signal);
    return await attempts.run(turn, prefix, request).finally(turn.release);
  }

  readonly #check = (): void => {
    const { runtime, prefixes, owners, attempts, shutdown, self } = this.options;
    const { clock } = runtime;
    const hasActors = !shutdown.aborted && prefixes.all().length > 0;
    this.#nextCheck?.cancel();
    if (hasActors) this.#nextCheck = clock.schedule(CHECK_EVERY_MS, this.#check);
    const address = hasActors ? this.drainerAddress : null;
    const addresses = hasActors ? owners.ownerAddresses() : [];
    // A traced call may have led here, and each later poll would join its trace.
    outsideTraces(() => {
      this.#setDraining(address === self);
      this.#follow(addresses.includes(self) ? address : null);
    });
    this.#drainer?.checkOwners(owners.placementRevision);
    this.#link?.checkOwners(owners.placementRevision);
    attempts.resting.dropLostProbes((key) => owners.messages.owned(key) !== null);
  };

  #setDraining(shouldDrain: boolean): void {
    if (!shouldDrain) {
      this.#drainer?.stop();
      this.#drainer = null;
    } else if (this.#drainer === null) {
      const onChange = (isDraining: boolean) =>
        this.options.logger.info(
          isDraining ? "draining the inbox" : "no longer draining the inbox",
        );
      this.#drainer = new Drainer({ ...this.#shared, onChange });
    }
  }

  /** Takes this node's keys from the drainer with this address, or from none. */
  #follow(address: string | null): void {
    if (address === (this.#link?.address ?? null)) return;
    this.#link?.stop();
    const options = { ...this.#shared, runner: this.#runner, take: this.#takeKeys };
    this.#link = address === null ? null : new DrainerLink(options, address);
  }

  readonly #takeKeys = async (
    drainer: string,
    request: KeyRequest,
    signal: AbortSignal,
  ): Promise<NamedKeys[]> => {
    const { runtime, shutdown } = this.options;
    using operation = new Operation(runtime.clock, "queued keys", { signal }, SILENCE_MS, shutdown);
    const { takeQueuedKeys } = DrainerService.method;
    const limits = { ...operation.limits(), what: operation.what };
    const taken = callNode(this.options, drainer, takeQueuedKeys, request, limits);
    return (await operation.race(taken)).prefixes;
  };

  /**
   * Address of the first owner of keys that is a member; null while the calls are held. Nodes may disagree
   * for a moment, since two drainers do no harm.
   */
  get drainerAddress(): string | null {
    const { owners, members, restoreHold } = this.options;
    if (restoreHold.isHeld) return null;
    const present = new Set(members());
    return (
      owners
        .ownerAddresses()
        .toSorted()
        .find((address) => present.has(address)) ?? null
    );
  }

  readonly #warn = (error: unknown): void => {
    const fields = errorFields(error);
    if (!this.options.shutdown.aborted) this.#warner.warn(fields.code, "queued calls wait", fields);
  };
}
