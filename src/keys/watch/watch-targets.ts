import { HedgerowError } from "../../errors.ts";
import type { StoredLogOptions } from "../options.ts";
import { type KeyTarget, keyTarget } from "./key-watch.ts";
import { PrefixMap } from "./prefix-map.ts";
import { type PrefixTarget, prefixTarget } from "./prefix-watch.ts";
import { MAX_NAMES, MAX_NAMES_LENGTH, type WatchedNames } from "./recent-commits.ts";

/** A watcher's use of a target, until it is disposed. */
export interface TargetUse<Target> extends Disposable {
  readonly target: Target;
}

/** The keys and prefixes that are watched on this node. */
export class WatchTargets {
  readonly #keys = new Map<string, KeyTarget>();
  readonly #prefixes = new PrefixMap<PrefixTarget>();
  /** Length of all keys and prefixes. */
  #length = 0;

  /** `onChange` is called when a target was added or removed. */
  constructor(
    private readonly options: StoredLogOptions,
    private readonly onChange: (change: "added" | "removed") => void,
  ) {}

  get size(): number {
    return this.#keys.size + this.#prefixes.size;
  }

  get hasPrefixes(): boolean {
    return this.#prefixes.size > 0;
  }

  names(): { readonly keys: string[]; readonly prefixes: string[] } {
    return { keys: [...this.#keys.keys()], prefixes: [...this.#prefixes.keys()] };
  }

  /** Throws `overloaded`. */
  useKey(key: string): TargetUse<KeyTarget> {
    return this.#use(this.#keys, key, keyTarget);
  }

  /** Throws `overloaded`. */
  usePrefix(prefix: string): TargetUse<PrefixTarget> {
    return this.#use(this.#prefixes, prefix, prefixTarget);
  }

  /** Signals a change to these targets. */
  markChanged({ keys, prefixes }: WatchedNames): void {
    for (const key of keys) this.#keys.get(key)?.markChanged();
    for (const prefix of prefixes) this.#prefixes.get(prefix)?.markChanged();
  }

  /** Signals a change to the targets that these keys belong to. null: any key may have been written. */
  markWritten(keys: readonly string[] | null): void {
    if (keys === null) this.markChanged(this.names());
    else this.markChanged({ keys, prefixes: [...this.#prefixes.matching(keys)] });
  }

  /** Reports an outage of the store to the watchers of prefixes. The watch of a key reports no outage. */
  reportOutage(error: HedgerowError): void {
    for (const target of this.#prefixes.values()) target.reportOutage(error);
  }

  /** Ends the timers of all targets. */
  stop(): void {
    for (const target of [...this.#keys.values(), ...this.#prefixes.values()]) target.stop();
  }

  #use<Target extends KeyTarget | PrefixTarget>(
    targets: Map<string, Target>,
    name: string,
    create: (name: string, options: StoredLogOptions) => Target,
  ): TargetUse<Target> {
    const known = targets.get(name);
    const isFull = this.size >= MAX_NAMES || this.#length + name.length > MAX_NAMES_LENGTH;
    if (known === undefined && isFull) {
      const message = "watch: this node watches too many keys already: use another node";
      throw new HedgerowError("overloaded", message);
    }
    const target = known ?? create(name, this.options);
    if (known === undefined) {
      targets.set(name, target);
      this.#length += name.length;
      this.onChange("added");
    }
    target.enter();
    const leave = () => {
      if (!target.leave()) return;
      target.stop();
      targets.delete(name);
      this.#length -= name.length;
      this.onChange("removed");
    };
    return { target, [Symbol.dispose]: leave };
  }
}
