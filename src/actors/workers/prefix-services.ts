import { NamedCounts } from "../../concurrency/named-counts.ts";
import type { WorkerDirectory } from "./worker-directory.ts";
import type { WorkerGroup } from "./worker-group.ts";

interface Services {
  readonly byPrefix: ReadonlyMap<string, string>;
  readonly workers: NamedCounts;
}

/** The services of the workers that a node knows. */
export class PrefixServices {
  /** null after a change of the workers. */
  #known: Services | null = null;

  constructor(private readonly directory: Pick<WorkerDirectory, "groups" | "observe">) {
    directory.observe(() => {
      this.#known = null;
    });
  }

  /** Names the service of a state prefix. The prefixes without workers count as one service. */
  serviceOf(prefix: string): string {
    return this.#services.byPrefix.get(prefix) ?? "";
  }

  /** Number of all workers of the prefix's service. */
  workerCountOf(prefix: string): number {
    return this.#services.workers.of(this.serviceOf(prefix));
  }

  get #services(): Services {
    if (this.#known !== null) return this.#known;
    const { groups } = this.directory;
    const byPrefix = servicesOf(groups);
    const workers = new NamedCounts();
    for (const { handlers, ids } of groups) {
      const service = byPrefix.get(handlers.prefixes[0] ?? "");
      if (service !== undefined) workers.add(service, ids.length);
    }
    this.#known = { byPrefix, workers };
    return this.#known;
  }
}

/**
 * Finds the services among the workers: the prefixes that one worker serves belong together, also through further
 * workers. Returns each prefix's service, which is named after its first prefix.
 */
export function servicesOf(groups: readonly Pick<WorkerGroup, "handlers">[]): Map<string, string> {
  const parents = new Map<string, string>();
  const rootOf = (prefix: string): string => {
    const parent = parents.getOrInsert(prefix, prefix);
    return parent === prefix ? prefix : rootOf(parent);
  };
  for (const { handlers } of groups) {
    const roots = handlers.prefixes.map(rootOf);
    const [first = ""] = roots.toSorted();
    for (const each of [...roots, ...handlers.prefixes]) parents.set(each, first);
  }
  return new Map(Array.from(parents.keys(), (prefix) => [prefix, rootOf(prefix)]));
}
