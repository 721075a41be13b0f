import type { KeyCommit } from "../../kit/histories/step-history.ts";
import { serverStream, StreamFailure } from "../../process/faults/server-stream.ts";
import type { Entry, Node } from "../../process/processes.ts";
import { ALL_PREFIXES } from "./drivers.ts";

/** Beginning of the key of each alarm. */
export const ALARMS = "__alarms/";
/** Beginning of the id of each direct write. */
export const DIRECT = "direct-";
/** Milliseconds without progress after which the watcher takes the next node. A node sends a heartbeat after 2 s. */
const SILENCE_MS = 3_000;
const RECONNECT_MS = 100;

interface WatchResponse {
  readonly entries?: Entry[];
  readonly cursor?: string;
  readonly partial?: boolean;
  readonly outage?: object;
}

/** Watches all keys through any node, as a user would, and collects the commits of states and alarms. */
export class CommitWatcher implements AsyncDisposable {
  readonly commits: KeyCommit[] = [];
  /** The ids of the versions of all other keys. */
  readonly otherIds = new Set<string>();
  /** The errors after which a watch cannot continue. */
  readonly errors = new Set<string>();
  readonly #stop = new AbortController();
  readonly #ended: Promise<void>;
  #cursor = "";

  constructor(private readonly nodes: () => readonly Node[]) {
    this.#ended = this.#run();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    return this.#ended;
  }

  async #run(): Promise<void> {
    for (let turn = 0; !this.#stop.signal.aborted; turn++) {
      await Bun.sleep(RECONNECT_MS);
      const nodes = this.nodes();
      const node = nodes[turn % nodes.length];
      if (node === undefined) continue;
      await this.#follow(node).catch((error: unknown) => {
        // Any other error comes from a fault. A version that it loses shows in the checks.
        if (error instanceof StreamFailure && ["expired", "invalid_argument"].includes(error.code))
          this.errors.add(`43 the watch has ended with ${error.code}: ${error.message}`);
      });
    }
  }

  async #follow(node: Node): Promise<void> {
    const silence = new AbortController();
    const timer = setTimeout(() => silence.abort(), SILENCE_MS);
    const signal = AbortSignal.any([silence.signal, this.#stop.signal]);
    const request = { prefix: "", cursor: this.#cursor, timed: true };
    const batch: Entry[] = [];
    try {
      for await (const each of serverStream<WatchResponse>(node, "WatchPrefix", request, signal)) {
        if (each.outage === undefined) timer.refresh();
        batch.push(...(each.entries ?? []));
        if (each.partial) continue;
        this.#add(batch.splice(0));
        this.#cursor = each.cursor ?? "";
      }
    } finally {
      clearTimeout(timer);
    }
  }

  #add(entries: readonly Entry[]): void {
    const commits = new Map<string, KeyCommit>();
    for (const { key: row, id, timestamp, deleted, value = "" } of entries) {
      const key = row.startsWith(ALARMS) ? row.slice(ALARMS.length) : row;
      if (!key.startsWith(ALL_PREFIXES)) {
        this.otherIds.add(id);
        continue;
      }
      const json = deleted ? null : JSON.parse(value);
      const change = key === row ? { writer: json?.writer ?? "" } : { alarm: json };
      const times = { at: Date.parse(timestamp), seenAt: Date.now() };
      const name = `${id} ${key}`; // the rows of one commit share its id
      const isDirect = id.startsWith(DIRECT);
      commits.set(name, { ...commits.get(name), key, ...times, isDirect, ...change });
    }
    this.commits.push(...commits.values());
  }
}
