import { availableParallelism } from "node:os";
import type { World } from "../contenders/swarm.ts";
import { contenderPath, track } from "./processes.ts";

/** Results of all simulated clusters of one contender. */
export type Shown = Readonly<Record<string, readonly number[]>>;

interface Task {
  readonly task: string;
}

/** Collects garbage as on a machine with 1 GB. A thousand nodes then need less memory, and a tenth more time. */
const ENVIRONMENT = { BUN_JSC_forceRAMSize: String(1e9) };

let free = availableParallelism();
const waiting: (() => void)[] = [];

/** Runs the simulated clusters in their own processes, one per core at a time. */
export async function showAll(worlds: readonly World[]): Promise<Shown> {
  const all = await Promise.all(worlds.map((world) => show("swarm.ts", world)));
  const names = Object.keys(all[0] ?? {});
  return Object.fromEntries(names.map((name) => [name, all.flatMap((one) => one[name] ?? [])]));
}

/** Runs a script of bench/contenders with one simulated cluster, once a core is free. */
export async function show(script: string, world: Task): Promise<Shown> {
  if (free === 0) await new Promise<void>((resolve) => waiting.push(resolve));
  else free--;
  try {
    return await run(script, world);
  } finally {
    const next = waiting.shift();
    if (next === undefined) free++;
    else next();
  }
}

async function run(script: string, world: Task): Promise<Shown> {
  const child = Bun.spawn([process.execPath, contenderPath(script), JSON.stringify(world)], {
    env: { ...process.env, ...ENVIRONMENT },
    stdin: "ignore",
    stdout: "pipe",
    stderr: "inherit",
  });
  track(child);
  const text = await new Response(child.stdout).text();
  if ((await child.exited) !== 0) throw new Error(`${world.task}: a simulated world failed`);
  // JSON has no Infinity, which stands for an event that did not occur.
  return JSON.parse(text, (_, value: unknown) => value ?? Infinity) as Shown;
}
