// Memory limits as Kubernetes sets them, in cgroups below the test's own. Imports nothing of src.
import { accessSync, constants, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

function ownCgroup(): string | null {
  const own = /^\d+:memory:(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"));
  return own === null ? null : join("/sys/fs/cgroup/memory", own[1] as string);
}

/** The reason why no process can be limited; null if it can. */
export function missingForMemoryLimits(): string | null {
  try {
    accessSync(ownCgroup() ?? "", constants.W_OK);
    return null;
  } catch {
    return "it needs the right to create cgroups (v1) of the controller memory";
  }
}

/** A container's memory limit, at which the kernel kills. Dispose it after its processes have ended. */
export class MemoryLimit implements Disposable {
  readonly #group: string;

  /** With `Infinity` only the limit of `parent` applies. */
  constructor(mib: number, parent?: MemoryLimit) {
    const folder = parent === undefined ? (ownCgroup() as string) : parent.#group;
    this.#group = join(folder, `test-memory-limit-${crypto.randomUUID()}`);
    mkdirSync(this.#group);
    if (mib < Infinity) this.resize(mib);
    writeFileSync(join(this.#group, "memory.swappiness"), "0");
  }

  resize(mib: number): void {
    writeFileSync(join(this.#group, "memory.limit_in_bytes"), String(mib * 2 ** 20));
  }

  /** A command with these words before it starts in the cgroup, and so finds its limit. */
  get prefix(): readonly string[] {
    return ["sh", "-c", 'echo $$ > "$0" && exec "$@"', join(this.#group, "cgroup.procs")];
  }

  get peakMib(): number {
    const bytes = readFileSync(join(this.#group, "memory.max_usage_in_bytes"), "utf8");
    return Math.round(Number(bytes) / 2 ** 20);
  }

  [Symbol.dispose](): void {
    rmdirSync(this.#group);
  }
}
