// A process with a node. The parent (load-process.ts) sends its tasks over IPC.
import { readFileSync } from "node:fs";
import { HedgerowError } from "../../../src/errors.ts";
import { Hedgerow } from "../../../src/hedgerow.ts";
import type { HedgerowOptions } from "../../../src/node/options/options.ts";

/** Effect of some work on the process. */
export interface Load {
  /** Time of the synchronous part, in which nothing else can run. */
  readonly loopMs: number;
  /** Longest turn of the event loop after that. */
  readonly blockedMs: number;
  /** Maximum processor time in one turn of the event loop. */
  readonly busyMs: number;
  /** Maximum time in one turn in which the thread waited for anything but a processor, such as the disk. */
  readonly waitedMs: number;
  readonly tookMs: number;
  /** Maximum growth of the memory. */
  readonly grownMb: number;
}

/** Processor time of this thread, and its time in the queue for a processor, in milliseconds. */
function processorMs(): [worked: number, delayed: number] {
  const [worked, delayed] = readFileSync("/proc/thread-self/schedstat", "utf8").split(" ");
  return [Number(worked) / 1e6, Number(delayed) / 1e6];
}

const residentMb = () =>
  (Number(/^VmRSS:\s+(\d+) kB$/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1]) * 1024) /
  1e6;

/** Runs the work and measures the event loop. */
export async function loadOf(work: () => Promise<unknown>): Promise<Load> {
  const before = residentMb();
  let mostMb = before;
  const begunAt = performance.now();
  const done = work();
  const returnedAt = performance.now();
  let [blockedMs, busyMs, waitedMs] = [0, 0, 0];
  let last = returnedAt;
  let [lastWorked, lastDelayed] = processorMs();
  let ended = false;
  const look = () => {
    const turnMs = performance.now() - last;
    const [worked, delayed] = processorMs();
    blockedMs = Math.max(blockedMs, turnMs);
    busyMs = Math.max(busyMs, worked - lastWorked);
    waitedMs = Math.max(waitedMs, turnMs - (worked - lastWorked) - (delayed - lastDelayed));
    mostMb = Math.max(mostMb, residentMb());
    [lastWorked, lastDelayed] = processorMs();
    last = performance.now();
    if (!ended) setTimeout(look, 1);
  };
  setTimeout(look, 0);
  await done;
  const tookMs = performance.now() - begunAt;
  await Bun.sleep(5);
  ended = true;
  return {
    loopMs: Math.round(returnedAt - begunAt),
    blockedMs: Math.round(blockedMs),
    busyMs: Math.round(busyMs),
    waitedMs: Math.round(waitedMs),
    tookMs: Math.round(tookMs),
    grownMb: Math.round(mostMb - before),
  };
}

/** Counts failed calls by code, and by message unless the code is `overloaded`. */
export class Failures {
  readonly counts: Record<string, number> = {};

  readonly add = (error: unknown): void => {
    const { code, message } = HedgerowError.from(error);
    const what = code === "overloaded" ? code : `${code}: ${message.replace(/\d+/g, "N")}`;
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  };
}

/** Starts a node on the parent's database, and answers the parent's requests with `answer`. */
export async function serveParent<Question extends object>(
  options: HedgerowOptions,
  answer: (node: Hedgerow, question: Question) => Promise<object>,
): Promise<void> {
  const events: string[] = [];
  const node = await Hedgerow.start({
    store: `sqlite:${process.argv[2]}`,
    address: "127.0.0.1:0",
    lease: "2s",
    onLeaderChange: (leads) => void events.push(leads ? "leads" : "leads no more"),
    ...options,
  });
  node.observe((members) => {
    for (const { address, suspect } of members) if (suspect) events.push(`suspects ${address}`);
  });
  process.on("message", async (question: "status" | Question) => {
    const { isLeader, token } = node;
    process.send?.(
      question === "status"
        ? { isLeader, token, members: node.members().length, events }
        : await answer(node, question),
    );
  });
  process.send?.("started");
}
