import { chance, pick } from "../../process/faults/random.ts";
import type { Endpoint, Recorder } from "../../process/faults/recorder.ts";
import { DEFECTS } from "../../process/faults/failure.ts";

/** Calls of each kind in a burst. A client sends the first ones alone, and the others in a batch. */
const CALLS = 12;
/** Bursts after which all names change. That bounds each key's history, and leaves locks behind whose grant was lost. */
const BURSTS_PER_GENERATION = 6;
const KEYS = 4;
const CLAIMS = 4;
const CLAIM_TIMEOUT_MS = 1_000;
const WORK_MS = 20;

/** Bytes that only a batch with this method's call has: the field `method` of a BatchedCall, and the tag of `request`. */
export function batchedCallOf(method: string): string {
  return `\n${String.fromCharCode(method.length)}${method}\x12`;
}

/** So many concurrent calls of one client that they share requests. All clients use the same keys, locks and permits. */
export class Bursts {
  #bursts = 0;

  constructor(private readonly recorder: Recorder) {}

  async run(client: Endpoint): Promise<void> {
    const generation = Math.floor(this.#bursts++ / BURSTS_PER_GENERATION);
    const keyAt = (i: number): string => `burst-${generation}-${i % KEYS}`;
    const each = <T>(call: (i: number) => Promise<T>): Promise<T[]> =>
      Promise.all(Array.from({ length: CALLS }, (_, i) => call(i)));
    const readAndWrite = async (): Promise<void> => {
      const found = await each((i) => this.recorder.get(client, keyAt(i), 0));
      await each((i) => {
        const ifVersion = chance(0.5) ? (found[i]?.[0] ?? "") : undefined;
        const change = { key: keyAt(i), ifVersion, isDelete: chance(0.2) };
        if (chance(0.15)) return this.recorder.transact(client, [change, { key: keyAt(i + 1) }]);
        if (chance(0.85)) return this.recorder.put(client, change);
        return this.recorder.put(client, { key: `burst-${generation}-replaced`, noAppend: true });
      });
    };
    await Promise.all([
      readAndWrite(),
      each((i) => this.#hold(client, `${generation}-${i % CLAIMS}`)),
    ]);
  }

  async #hold(client: Endpoint, suffix: string): Promise<void> {
    const method = pick(["Lock", "Permit"]);
    const request = { name: `burst-${method}-${suffix}`, workMs: WORK_MS };
    const answer = await client.call(method, request, CLAIM_TIMEOUT_MS);
    if (!answer.ok && DEFECTS.has(answer.code))
      this.recorder.defects.push(`${request.name}: ${answer.code}: ${answer.message}`);
  }
}
