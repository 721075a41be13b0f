import type { WorkerGroup } from "./worker-group.ts";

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
