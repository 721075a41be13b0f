// Only for an older release: the routers of 0.1.0 relay HTTP/2 in this format.
import type { Field, Fields } from "./hpack.ts";
import { KIND, PeerStream } from "./peer-stream.ts";
import { END, type Part } from "./stream.ts";

/**
 * One call with such a router. Fields are objects in JSON, a direction ends with the pipe's direction, and a reset is a
 * failure of the pipe. There are no interim responses.
 */
export class OlderPeerStream extends PeerStream {
  override send({ content, isLast }: Part): boolean {
    if (this.isClosed || this.hasSentLast) return true;
    this.hasSentLast = isLast;
    let mayContinue = true;
    if (content instanceof Uint8Array) {
      if (content.length > 0) mayContinue = this.write(KIND.data, content);
    } else if (!content.some(([name, value]) => name === ":status" && value[0] === "1")) {
      mayContinue = this.write(isLast ? KIND.lastFields : KIND.fields, toJson(content));
    }
    if (isLast) this.options.pipe.endWriting();
    return mayContinue;
  }

  override reset(code: number): void {
    this.options.pipe.abort();
    if (!this.options.isOwner) this.close(code);
  }

  override data(message: Buffer): void {
    const payload = message.subarray(1);
    const content = message[0] === KIND.data ? payload : fromJson(payload);
    this.receive({ content, isLast: message[0] === KIND.lastFields });
  }

  ended(): void {
    if (!this.hasReceivedLast) this.receive(END);
  }

  override closed(): void {
    if (!this.options.isOwner && this.options.pipe.failure === null) this.ended();
    super.closed();
  }
}

function toJson(fields: Fields): Buffer {
  const groups = Map.groupBy(fields, ([name]) => name);
  const entries = [...groups].map(([name, group]) => {
    const values = group.map(([, value]) => value);
    return [name, values.length === 1 ? values[0] : values];
  });
  return Buffer.from(JSON.stringify(Object.fromEntries(entries)));
}

function fromJson(bytes: Buffer): Fields {
  const object = JSON.parse(bytes.toString()) as Record<string, number | string | string[]>;
  const fields = Object.entries(object).flatMap(([name, values]) =>
    [values].flat().map((value): Field => [name, String(value)]),
  );
  const isPseudo = ([name]: Field) => name[0] === ":";
  return [...fields.filter(isPseudo), ...fields.filter((field) => !isPseudo(field))];
}
