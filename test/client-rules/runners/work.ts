// The TypeScript runner's jobs and tasks that follow a script: see "Scripts of work" in ../README.md.
import type { AttachedClient } from "../../../src/api/attached-node.ts";
import { onAbort } from "../../../src/runtime/abort.ts";
import { realTime } from "../../../src/runtime/real-time.ts";
import type { Program } from "./program.ts";

export interface Work {
  readonly cluster: AttachedClient;
  readonly signal: AbortSignal;
  /** Ends the schedule or task. A handler has none. */
  readonly end?: () => void;
  /** A handler has none. */
  readonly notice?: (text: string) => void;
  /** A handler has none. */
  readonly program?: Program;
}

export async function runWork(script: string, work: Work): Promise<void> {
  for (const word of script.split(" ")) if (word !== "") await runWorkWord(word.split(":"), work);
}

export async function runWorkWord(word: string[], work: Work): Promise<void> {
  const [verb, argument] = word;
  const { cluster, end, notice, program } = work;
  const signal = argument === "signal" ? work.signal : undefined;
  const put = () => cluster.put("k", "v");
  const read = async (elements: AsyncIterable<unknown>) => void (await Array.fromAsync(elements));
  if (verb === "fail") throw new Error("failing on purpose");
  if (verb === "put") await put();
  else if (verb === "sleep")
    await new Promise<void>((wake) => realTime.after(Number(argument), wake));
  else if (verb === "lock") await cluster.withLock("orders", put, { signal });
  else if (verb === "tryLock") await cluster.withLock("orders", put, { timeoutMs: 0 });
  else if (verb === "permit") await cluster.semaphore("orders", 3).withPermit(put, { signal });
  else if (verb === "watch") await read(cluster.watch("k", { fromId: "" }));
  else if (verb === "watchPrefix") await read(cluster.watch({ prefix: "k/" }));
  else if (verb === "subscribe") await read(await cluster.subscribe("t"));
  else if (verb === "stream") await read(cluster.streamToLeader([], { signal }));
  else if (verb === "close") await cluster.close();
  else if (verb === "end" && end !== undefined) end();
  else if (verb === "hold" && notice !== undefined) {
    notice("working");
    await new Promise<void>((resolve) => onAbort(work.signal, resolve));
    notice("signaled");
  } else if (program !== undefined) await program.runWord(word);
  else throw new Error(`no word ${verb}`);
}
