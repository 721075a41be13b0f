import { errorFields, HedgerowError } from "../../errors.ts";
import type { StoredLogOptions } from "../options.ts";
import { KeyPageSource, type KeyTarget } from "./key-watch.ts";
import { type NameFilter, NameFilterBuilder } from "./name-filter.ts";
import type { PacedRounds } from "./paced-rounds.ts";
import { PrefixMap } from "./prefix-map.ts";
import { PrefixPageSource } from "./prefix-page-source.ts";
import type { PrefixTarget } from "./prefix-watch.ts";
import type { WatchedNames } from "./recent-commits.ts";
import { TargetPoller } from "./target-poller.ts";
import { type SignalKind, WatchTarget } from "./watch-target.ts";
import { WatchedKeyReader } from "./watched-key-reader.ts";
import { WatchedPrefixReader } from "./watched-prefix-reader.ts";

/** Maximum keys and prefixes that a node watches. Their periodic reads stay below ten queries a second. */
export const MAX_WATCHED_NAMES = 100_000;
/** Maximum UTF-16 code units of these names, which bounds their memory. */
const MAX_WATCHED_LENGTH = 16 * 1024 * 1024;

/** The targets of one kind by name. Each kind has its own poller, since only reads of one kind share a query. */
interface TargetsOfKind<Target extends KeyTarget | PrefixTarget> {
  readonly byName: Map<string, Target>;
  readonly poller: TargetPoller<Target>;
  create(name: string): Target;
}

/** A watcher's use of a target, until it is disposed. */
export interface TargetUse<Target> extends Disposable {
  readonly target: Target;
}

/** The keys and prefixes that are watched on this node. */
export class WatchTargets {
  readonly #keys = new Map<string, KeyTarget>();
  readonly #prefixes = new PrefixMap<PrefixTarget>();
  readonly #keyKind: TargetsOfKind<KeyTarget>;
  readonly #prefixKind: TargetsOfKind<PrefixTarget>;
  readonly #catchUps: PacedRounds<PrefixTarget>;
  readonly #filter = new NameFilterBuilder(this);
  /** Length of all keys and prefixes. */
  #length = 0;

  /** `onChange` is called when a target was added or removed. */
  constructor(
    private readonly options: StoredLogOptions,
    private readonly onChange: (change: "added" | "removed") => void,
  ) {
    const { clock } = options.runtime;
    const keyReader = new WatchedKeyReader(options);
    const prefixReader = new WatchedPrefixReader(options);
    this.#keyKind = {
      byName: this.#keys,
      poller: new TargetPoller(options),
      create: (key) => new WatchTarget(new KeyPageSource(key, keyReader), clock),
    };
    this.#prefixKind = {
      byName: this.#prefixes,
      poller: new TargetPoller(options),
      create: (prefix) => new WatchTarget(new PrefixPageSource(prefix, prefixReader), clock),
    };
    this.#catchUps = this.#prefixKind.poller.addRounds((targets) => this.#catchUp(targets));
    options.store.timeline?.onChange(() => this.#onPromotion());
  }

  get size(): number {
    return this.#keys.size + this.#prefixes.size;
  }

  /** UTF-16 code units of all keys and prefixes. */
  get length(): number {
    return this.#length;
  }

  names(): { readonly keys: string[]; readonly prefixes: string[] } {
    return { keys: [...this.#keys.keys()], prefixes: [...this.#prefixes.keys()] };
  }

  /** Returns null if the names do not fit into a filter. */
  filter(): NameFilter | null {
    return this.#filter.current();
  }

  /** Throws `overloaded`. */
  useKey(key: string): TargetUse<KeyTarget> {
    return this.#use(this.#keyKind, key);
  }

  /** Throws `overloaded`. */
  usePrefix(prefix: string): TargetUse<PrefixTarget> {
    return this.#use(this.#prefixKind, prefix);
  }

  /** Signals a change to these targets. */
  markChanged({ keys, prefixes }: WatchedNames, signal: SignalKind): void {
    for (const key of keys) this.#keys.get(key)?.markChanged(signal);
    for (const prefix of prefixes) this.#prefixes.get(prefix)?.markChanged(signal);
  }

  /** Signals a change to the targets that these keys belong to. */
  markWritten(keys: readonly string[], signal: SignalKind = "write"): void {
    this.markChanged({ keys, prefixes: [...this.#prefixes.matching(keys)] }, signal);
  }

  /** Makes all watchers read, since any key may have been written. */
  pollAll(): void {
    this.#keyKind.poller.pollAll();
    this.#prefixKind.poller.pollAll();
  }

  /** Lets each prefix skip the other keys' rows, so its next read need not. */
  catchUpPrefixes(): void {
    this.#catchUps.start();
  }

  /** Reports an outage of the store to the watchers of prefixes. The watch of a key reports no outage. */
  reportOutage(error: HedgerowError): void {
    for (const target of this.#prefixes.values()) target.reportOutage(error);
  }

  /** Ends the timers of all targets. */
  stop(): void {
    this.#keyKind.poller.stop();
    this.#prefixKind.poller.stop();
  }

  /** Drops all that was read from the former primary. Each watcher checks its position with its next read. */
  #onPromotion(): void {
    for (const target of this.#keys.values()) target.closeRead();
    for (const target of this.#prefixes.values()) {
      target.closeRead();
      target.source.forgetQuietRange();
    }
    this.pollAll();
  }

  #catchUp(targets: ReadonlySet<PrefixTarget>): void {
    const catchUps = targets.values().map((target) => target.source.catchUp(target));
    Promise.all(catchUps).catch((error: unknown) => {
      // The watchers' own reads skip these rows, and show them the failure.
      this.options.logger.debug("cannot read the table's changes", errorFields(error));
    });
  }

  #use<Target extends KeyTarget | PrefixTarget>(
    { byName, poller, create }: TargetsOfKind<Target>,
    name: string,
  ): TargetUse<Target> {
    const known = byName.get(name);
    const isFull =
      this.size >= MAX_WATCHED_NAMES || this.#length + name.length > MAX_WATCHED_LENGTH;
    if (known === undefined && isFull) {
      const message = "watch: this node watches too many keys already: use another node";
      throw new HedgerowError("overloaded", message);
    }
    const target = known ?? create(name);
    if (known === undefined) {
      byName.set(name, target);
      poller.add(target);
      this.#length += name.length;
      this.#filter.onAdded(name, byName instanceof PrefixMap);
      this.onChange("added");
    }
    target.enter();
    const leave = () => {
      if (!target.leave()) return;
      poller.delete(target);
      byName.delete(name);
      this.#length -= name.length;
      this.#filter.onRemoved();
      this.onChange("removed");
    };
    return { target, [Symbol.dispose]: leave };
  }
}
