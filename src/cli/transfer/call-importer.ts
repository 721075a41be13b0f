import { timestampFromMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../../errors.ts";
import { type ExportedCall, RecordSpool } from "./export-records.ts";
import type { ImportJournal } from "./import-journal.ts";
import type { RecordCounts, RecordImport } from "./import-plan.ts";
import { KeySpool } from "./key-spool.ts";
import { countOf } from "./progress-line.ts";
import { readNewest } from "./read-cluster-keys.ts";
import { quotedKey } from "./read-input.ts";

interface CallImporterOptions extends RecordImport {
  /** The input's keys. */
  readonly keys: KeySpool;
  readonly journal: ImportJournal;
  /** Whether to leave out the calls if the cluster cannot take them. */
  readonly skipInvalid: boolean;
}

export interface ImportedCallCounts extends RecordCounts {
  invalid: number;
}

/** Queues an input's calls in a cluster. `plan` comes before the import's first write, and `queue` after its last key. */
export class CallImporter implements Disposable {
  readonly #counts: ImportedCallCounts = { created: 0, unchanged: 0, kept: 0, invalid: 0 };
  readonly #planned = new RecordSpool<ExportedCall>();
  /** The keys whose first call is planned. The value says whether their new calls are `left out`. */
  readonly #decided = new KeySpool();

  constructor(
    private readonly input: RecordSpool<ExportedCall>,
    private readonly options: CallImporterOptions,
  ) {}

  /** Decides which calls to queue. Throws `not_supported` if the cluster cannot take them. */
  async plan(): Promise<void> {
    try {
      for (const calls of this.input.batches()) await this.#planBatch(calls);
    } catch (cause) {
      if (!HedgerowError.is(cause, "not_supported")) throw cause;
      if (this.options.skipInvalid && this.#decided.count === 0) {
        this.#counts.invalid = this.input.count;
        return;
      }
      const problem = `the input has ${countOf(this.input.count, "queued call")}, so nothing was written`;
      const fix = "or add --skip-invalid to leave the calls out";
      throw new HedgerowError("not_supported", `${problem}; ${cause.message}, ${fix}`, { cause });
    }
  }

  /** Sends one batch at a time, which keeps each key's order. Returns the number of calls for each outcome. */
  async queue(): Promise<ImportedCallCounts> {
    for (const calls of this.#planned.batches()) {
      const created = this.options.dryRun ? calls.length : (await this.#send(calls, false)).size;
      this.#counts.created += created;
      this.#counts.unchanged += calls.length - created;
    }
    return this.#counts;
  }

  async #planBatch(calls: readonly ExportedCall[]): Promise<void> {
    const { client, progress, replace } = this.options;
    const newIds = await this.#send(calls, true);
    const states = replace ? [] : await readNewest(client, calls);
    for (const [i, call] of calls.entries()) {
      const { key } = call;
      const isNew = newIds.has(call.call);
      // If the key's first call has arrived, an interrupted import continues, and that call may have changed the state.
      if (!this.#decided.has(key)) {
        const isLeftOut = isNew && (await this.#isOtherState(key, states[i]?.value));
        this.#decided.add({ key, value: isLeftOut ? "left out" : "", ttlMs: null });
        if (isLeftOut) {
          const problem = "has another state, so its queued calls are left out";
          await progress.remark(`${quotedKey(key)} ${problem}: --replace queues them`);
        }
      }
      if (!isNew) this.#counts.unchanged++;
      else if (this.#decided.get(key)?.value === "left out") this.#counts.kept++;
      else this.#planned.add(call.call, call);
    }
  }

  /** A call belongs to the state in the input. Another state may have its effect already, as in the exporting cluster. */
  async #isOtherState(key: string, stored: string | undefined): Promise<boolean> {
    const { keys, journal } = this.options;
    const state = keys.get(key);
    if (stored === undefined || stored === state?.value) return false;
    await journal.load();
    return state === undefined || !journal.wasImported(state);
  }

  /** Returns the ids of the calls that the cluster did not know. */
  async #send(calls: readonly ExportedCall[], dryRun: boolean): Promise<Set<string>> {
    const { newIds } = await this.options.client.importQueuedCalls({
      dryRun,
      calls: calls.map(({ call, key, message, queuedAt, stopped }) => ({
        ...{ id: call, key, message, ...stopped },
        phase: stopped === undefined ? "waiting" : "stopped",
        queued: timestampFromMs(Date.parse(queuedAt)),
      })),
    });
    return new Set(newIds);
  }

  [Symbol.dispose](): void {
    this.#planned[Symbol.dispose]();
    this.#decided[Symbol.dispose]();
  }
}
