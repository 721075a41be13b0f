// The TypeScript runner's spill stores and streams: see ../transfer-call.ts, and "Batches" in ../README.md.
import type { AttachedStreamContext, AttachHandlers } from "../../../src/api/attached-node.ts";
import type { ClientSpillStore, ClientSpillWriter } from "../../../src/api/client-spill.ts";
import type { ConnectedClient } from "../../../src/api/connected-client.ts";
import type { BroadcastReply } from "../../../src/api/messages.ts";
import { HedgerowError } from "../../../src/errors.ts";
import type { CallOptions } from "../../../src/runtime/runtime.ts";
import { itemOf, wordOf } from "../batches.ts";
import type { Members, Reading, Sending, TransferCall } from "../transfer-call.ts";

/** The fields of all these calls. Each call uses only its own. */
export interface TransferFields extends Partial<Sending>, Members {
  readonly expiryMs?: number;
  readonly start?: number;
}

interface Program {
  notice(text: string): void;
  sleep(ms: number): Promise<void>;
}

interface Handling {
  readonly messages: AsyncIterable<Uint8Array>;
  readonly context: AttachedStreamContext;
}

type Element = Uint8Array | BroadcastReply;

export class Transfers {
  #store!: ClientSpillStore;
  #writer!: ClientSpillWriter;

  constructor(private readonly program: Program) {}

  async call(
    cluster: ConnectedClient,
    given: TransferFields & { readonly call: TransferCall["call"]; readonly name: string },
    limits: CallOptions,
    take: (text: string) => void,
  ): Promise<unknown> {
    const { call, name, script = "", expiryMs, start, metadata, onlySendTo, skipSelf } = given;
    const read = (elements: AsyncIterable<Element> | Element[]) =>
      this.#read(elements, given, take);
    switch (call) {
      case "spill":
        this.#store = await cluster.spill(name, { expiryMs });
        return this.#store.handle;
      case "findSpill":
        this.#store = await cluster.findSpill(name, limits);
        return this.#store.handle;
      case "writer":
        this.#writer = this.#store.writer();
        return null;
      case "append":
        return this.#writer.appendAll(script.split(" ").map(itemOf));
      case "flush":
        return this.#writer.flush();
      case "closeWriter":
        return this.#writer.close();
      case "closeStore":
        return this.#store.close();
      case "stats":
        return (await this.#store.stats(limits)).records;
      case "records":
        return read(this.#store.reader({ from: start, signal: limits.signal }));
      case "broadcastReplies":
        return read(await cluster.broadcast("hello", limits));
      case "broadcastStream":
        return read(cluster.broadcastStream("hello", limits));
      case "streamToLeader":
        return read(cluster.streamToLeader(this.#run(script), { ...limits, metadata }));
      case "streamBroadcast": {
        const options = { ...limits, metadata, onlySendTo, skipSelf };
        return read(cluster.streamBroadcast(this.#run(script), options));
      }
      default:
        throw new Error(`there is no call ${call satisfies never}`);
    }
  }

  handlers(): AttachHandlers {
    const handle = (messages: AsyncIterable<Uint8Array>, context: AttachedStreamContext) =>
      this.#run(context.metadata.script ?? "", { messages, context });
    return { onStream: handle, onStreamBroadcast: handle };
  }

  async #read(
    elements: AsyncIterable<Element> | Element[],
    { pausesMs = [], takes }: Reading,
    take: (text: string) => void,
  ): Promise<void> {
    let count = 0;
    const pause = () => pausesMs[count] && this.program.sleep(pausesMs[count] as number);
    await pause();
    for await (const element of elements) {
      take(textOf(element));
      if (++count === takes) return;
      await pause();
    }
  }

  async *#run(script: string, handling?: Handling): AsyncGenerator<Uint8Array | string> {
    const { notice, sleep } = this.program;
    const { messages, context } = (handling ?? {}) as Handling;
    for (const word of script.split(" ").filter(Boolean)) {
      if (word.startsWith("sleep:")) await sleep(Number(word.split(":")[1]));
      else if (word === "mark") notice("mark");
      else if (word === "fail") throw new HedgerowError("canceled", "failing on purpose");
      else if (word === "read") notice(`read: ${await wordsOf(messages)}`);
      else if (word === "show") yield `${context.id},${context.from}`;
      else if (word === "put") await context.node.put("k", "v", { fence: context as never });
      else if (word === "wait") {
        await new Promise((end) => context.signal.addEventListener("abort", end));
        notice("canceled");
      } else yield itemOf(word);
    }
  }
}

function textOf(element: Element): string {
  if (element instanceof Uint8Array) return wordOf(element);
  if ("data" in element) return `${element.node}: ${wordOf(element.data)}`;
  return `${element.node} fails: ${(element.error as HedgerowError).code}`;
}

async function wordsOf(messages: AsyncIterable<Uint8Array>): Promise<string> {
  const words: string[] = [];
  try {
    for await (const message of messages) words.push(wordOf(message));
    return [...words, "END"].join(" ");
  } catch (error) {
    if (!HedgerowError.is(error)) throw error;
    return [...words, "ERROR"].join(" ");
  }
}
