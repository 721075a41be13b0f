// Lists and watches through the client API, judged by the checker of the simulation. Imports nothing of src.
import type { LatePromotion } from "../../kit/histories/log-model.ts";
import { type Batch, PrefixView } from "../../kit/histories/prefix-view.ts";
import type { TableHistory } from "../../kit/histories/table-history.ts";
import { random } from "../../kit/seeds.ts";
import type { Cluster, Entry, Node } from "../processes.ts";
import { CALL_TIMEOUT_MS, DEFECTS, failureOf } from "./failure.ts";
import { pick } from "./random.ts";
import { rowOf } from "./rows.ts";
import { serverStream, StreamFailure } from "./server-stream.ts";

const READERS = 2;
/** Streams of a reading, unless it is the last. */
const STREAMS = 6;
const PAGE_KEYS = 2;
/** Time after which a reader leaves a node that does not respond. */
const FIRST_RESPONSE_MS = 2_000;
const LOOK_EVERY_MS = 10;

export interface WatchResponse {
  readonly entries?: readonly Entry[];
  readonly cursor?: string;
  readonly synced?: boolean;
}

export type OpenWatch = (
  node: Node,
  request: object,
  signal: AbortSignal,
) => AsyncIterable<WatchResponse>;

export const openWatch: OpenWatch = (node, request, signal) =>
  serverStream(node, "WatchPrefix", request, signal);

/** A list or snapshot, and the changes that followed it. */
interface Reading {
  readonly kind: "list" | "watch";
  readonly startedAt: number;
  readonly batches: (Batch & { readonly at: number; readonly node: string })[];
  /** An error that no fault explains. */
  defect: { readonly at: number; readonly text: string } | null;
}

/**
 * Clients that list or watch a prefix. They take each page from a random node, leave their streams often, and resume by
 * cursor at a random node. They record what they get, since the table's history is known only in the end.
 */
export class PrefixReaders implements AsyncDisposable {
  readonly figures = { lists: 0, "watched entries": 0, "watches resumed at another node": 0 };
  readonly #readings: Reading[] = [];
  readonly #current = new Set<Reading>();
  readonly #stopped = new AbortController();
  readonly #readers: Promise<void>[];
  #staysOpen = false;

  /** `pauseMs`: average pause between two pages or streams. A stream lasts about five times as long. */
  constructor(
    private readonly cluster: Pick<Cluster, "living">,
    private readonly prefix: string,
    private readonly pauseMs: number,
    private readonly watch = openWatch,
  ) {
    this.#readers = Array.from({ length: READERS }, () => this.#read());
  }

  /** Keeps the streams open while `writeLast` runs. Stops when all readers have the write with its id, or after `withinMs`. */
  async catchUp(writeLast: () => Promise<string>, withinMs: number): Promise<void> {
    this.#staysOpen = true;
    const id = await writeLast();
    const isBehind = ({ batches }: Reading) =>
      batches.at(-1)?.synced !== true ||
      !batches.some(({ entries }) => entries.some((entry) => entry.id === id));
    const deadline = performance.now() + withinMs;
    while (this.#current.values().some(isBehind) && performance.now() < deadline)
      await Bun.sleep(LOOK_EVERY_MS);
    for (const reading of this.#current.values().filter(isBehind)) {
      reading.defect ??= { at: performance.now(), text: "stays behind the table" };
    }
    await this[Symbol.asyncDispose]();
  }

  /** A reading that spans a late promotion may have lost versions, so it counts only until the replica was lost. */
  violations(table: TableHistory, promotion: LatePromotion | null): string[] {
    return this.#readings.flatMap(({ kind, startedAt, batches, defect }) => {
      const isCut = promotion !== null && startedAt < promotion.primaryStoppedAt;
      const end = isCut ? promotion.replicaLostAt : Infinity;
      const clock = { now: startedAt };
      const view = new PrefixView(kind, this.prefix, table, clock);
      for (const batch of batches.filter(({ at }) => at < end)) {
        clock.now = batch.at;
        view.receive(batch);
      }
      const defects = defect !== null && defect.at < end ? [`${view.name} ${defect.text}`] : [];
      return [...view.check(), ...defects];
    });
  }

  /** The readings, for the diagnosis of a violation. */
  toJSON(): object {
    return this.#readings;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopped.abort();
    await Promise.all(this.#readers);
  }

  async #read(): Promise<void> {
    while (!this.#stopped.signal.aborted) {
      const kind = this.#readings.length % 2 === 0 ? "list" : "watch";
      const reading: Reading = { kind, startedAt: performance.now(), batches: [], defect: null };
      this.#readings.push(reading);
      this.#current.add(reading);
      if (kind === "list") await this.#list(reading);
      for (let i = 0; (i < STREAMS || this.#staysOpen) && this.#continues(reading); i++) {
        await this.#follow(reading);
        await this.#pause();
      }
      this.#current.delete(reading);
    }
  }

  /** Adds all pages as one batch. Repeats the request for a page that fails. */
  async #list(reading: Reading): Promise<void> {
    const entries: Entry[] = [];
    for (let pageToken = ""; this.#continues(reading); await this.#pause()) {
      const node = pick(this.cluster.living);
      const request = { prefix: this.prefix, limit: PAGE_KEYS, pageToken };
      const answer = await node.call<WatchResponse & { nextPageToken?: string }>(
        "List",
        request,
        CALL_TIMEOUT_MS,
      );
      if (!answer.ok) {
        onFailure(reading, failureOf(answer).code, answer.message);
        continue;
      }
      entries.push(...(answer.value.entries ?? []));
      pageToken = answer.value.nextPageToken ?? "";
      if (pageToken !== "") continue;
      this.figures.lists++;
      return addBatch(reading, node, { ...answer.value, entries, synced: true });
    }
  }

  /** Continues the reading with one stream. */
  async #follow(reading: Reading): Promise<void> {
    const node = pick(this.cluster.living);
    const last = reading.batches.at(-1);
    const leave = new AbortController();
    const leaveIn = (ms: number) => setTimeout(() => this.#staysOpen || leave.abort(), ms);
    let timer = leaveIn(FIRST_RESPONSE_MS);
    const signal = AbortSignal.any([leave.signal, this.#stopped.signal]);
    try {
      for await (const response of this.watch(
        node,
        { prefix: this.prefix, cursor: last?.cursor },
        signal,
      )) {
        if (last === reading.batches.at(-1)) {
          clearTimeout(timer);
          timer = leaveIn(10 * this.pauseMs * random());
          const hasMoved = last !== undefined && last.node !== node.address;
          if (hasMoved) this.figures["watches resumed at another node"]++;
        }
        this.figures["watched entries"] += response.entries?.length ?? 0;
        addBatch(reading, node, response);
      }
    } catch (error) {
      // Other errors come from `fetch`: the reader has left, or the node is gone.
      if (error instanceof StreamFailure) onFailure(reading, error.code, error.message);
    } finally {
      clearTimeout(timer);
    }
  }

  #continues({ defect }: Reading): boolean {
    return defect === null && !this.#stopped.signal.aborted;
  }

  async #pause(): Promise<void> {
    if (this.#stopped.signal.aborted) return;
    await Bun.sleep(this.#staysOpen ? LOOK_EVERY_MS : 2 * this.pauseMs * random());
  }
}

function addBatch({ batches }: Reading, node: Node, response: WatchResponse): void {
  const { entries = [], cursor = "", synced = false } = response;
  batches.push({
    entries: entries.map(rowOf),
    cursor,
    synced,
    at: performance.now(),
    node: node.address,
  });
}

/** No cursor may expire, since no version of the prefix is erased. */
function onFailure(reading: Reading, code: string, message: string): void {
  if (!DEFECTS.has(code) && code !== "expired") return;
  reading.defect = { at: performance.now(), text: `ended with ${code}: ${message}` };
}
