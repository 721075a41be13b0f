// Three nodes, each with an attached Python service, for `bench states` and the measured tests of alarms.
//
// The service keeps a game for each key, and prints the key and the time when an alarm's handler starts. Its messages:
//
// - `move` counts a turn, and `read` does not. Both reply with the number of turns.
// - `fill COUNT` is a move that also stores that many notes of 60 B.
// - `alarm TIME` is a move that also sets the alarm, in milliseconds since the epoch. The recipe has no alarms.
// - `named TIME` does the same with a named alarm. Only the service `names` declares one.
// - `where` replies with the URL of the service's node.
//
// The services `methods` and `decoding` get `where`, `fill COUNT` and `move PLAYER TURNS` as the JSON of an actor's calls.
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import type { Subprocess } from "bun";
import { createClient, type HedgerowClient } from "../../../src/client/index.ts";
import { Cluster, type Node } from "../../../test/process/processes.ts";
import { afterPause } from "../client/client-cluster.ts";
import { pythonProgram } from "../client/client-drivers.ts";
import { killProcess, repository, track, waitUntil } from "../../harness/processes.ts";

export const GAMES = "games/";
export const SHARDS = 251;
/** Limit of waits and calls whose duration is not measured. */
const PATIENCE_MS = 60_000;
/** Each of three nodes owns some of this many keys, but for a chance of 1 in 10^10. */
const PROBED_KEYS = 60;

const buildService = pythonProgram("states_python.py", "threads");

/** `ALARMS_SCALE=0.01` makes the numbers of alarms small, to try the programs. */
export function scaled(count: number): number {
  return Math.ceil(count * Number(process.env.ALARMS_SCALE ?? 1));
}

export interface StateClusterOptions {
  readonly binary: string;
  /** The source tree of the Python client. Default: today's. */
  readonly root?: string;
  /** URL of the database. */
  readonly store: string;
  /**
   * `recipe`: a plain handler keeps and stores the games, and the nodes have no state prefix. `methods`: a typed actor.
   * `decoding`: steps that decode that actor's calls by hand. `names`: steps that declare a named alarm.
   */
  readonly handlers: "steps" | "names" | "recipe" | "methods" | "decoding";
  /** Default: that of the nodes. */
  readonly lease?: string;
}

export class StateCluster implements AsyncDisposable {
  /** The first start of each key's alarm handler, in milliseconds since the epoch. */
  readonly rings = new Map<string, number>();
  readonly services: Subprocess[] = [];
  readonly #clients: ReadonlyMap<Node, HedgerowClient>;
  #sent = 0;

  private constructor(
    readonly cluster: Cluster,
    private readonly format: "text" | "json",
  ) {
    const { nodes } = cluster;
    this.#clients = new Map(nodes.map((node) => [node, createClient({ addresses: node.url })]));
  }

  /** Resolves when each service owns keys. */
  static async start(options: StateClusterOptions): Promise<StateCluster> {
    const { binary, root = repository, store, handlers, lease = "" } = options;
    const program = await buildService(root);
    const flags = ["--store", store, "--attach", "--shards", `${SHARDS}`];
    if (handlers !== "recipe") flags.push("--state-prefix", GAMES);
    await using stack = new AsyncDisposableStack();
    const format = handlers === "methods" || handlers === "decoding" ? "json" : "text";
    const started = stack.use(
      new StateCluster(await Cluster.start({ binary, flags, lease }), format),
    );
    process.once("exit", started.#killNodes);
    await started.cluster.settled();
    for (const { url } of started.cluster.nodes) started.#startService([...program, handlers, url]);
    const allOwnKeys = async (): Promise<boolean> => {
      const owners = await started.#probeOwners(`${GAMES}probe-`).catch(() => []); // until a service has attached
      return new Set(owners).size === started.cluster.nodes.length;
    };
    await waitUntil("each service owns keys", PATIENCE_MS, afterPause(allOwnKeys));
    stack.move();
    return started;
  }

  /** The client of the next living node. */
  nextClient(): HedgerowClient {
    const { living } = this.cluster;
    return this.#clients.get(living[this.#sent++ % living.length] as Node) as HedgerowClient;
  }

  /** Sends through the living nodes in turn, and returns the reply. `id` makes it a call with an id. */
  async send(key: string, message: string, id?: string): Promise<string> {
    const isJson = this.format === "json";
    const request = { key, data: Buffer.from(isJson ? callOf(message) : message) };
    const call = { timeoutMs: PATIENCE_MS };
    const { data } = await (id === undefined
      ? this.nextClient().sendToOwner(request, call)
      : this.nextClient().sendToOwnerOnce({ ...request, id }, call));
    const reply = Buffer.from(data).toString();
    return isJson ? String(JSON.parse(reply)) : reply;
  }

  /** Returns a key that begins with `stem`, and that the node owns. */
  async keyOwnedBy({ url }: Node, stem: string): Promise<string> {
    const number = (await this.#probeOwners(stem)).indexOf(url);
    if (number < 0) throw new Error(`${url} owns no key that begins with ${stem}`);
    return stem + number;
  }

  /** The leader's number of pending alarms. */
  async pendingAlarms(): Promise<number> {
    const { prefixes } = await this.nextClient().alarmCounts({}, { timeoutMs: PATIENCE_MS });
    return prefixes[0]?.pending ?? 0;
  }

  /** Waits until the alarms of all these keys have rung. A failure has the end of each node's log. */
  async untilRung(keys: readonly string[], deadlineMs: number): Promise<void> {
    const haveRung = async (): Promise<boolean> => keys.every((key) => this.rings.has(key));
    await waitUntil("all alarms ring", deadlineMs, afterPause(haveRung)).catch((error: Error) => {
      const logs = this.cluster.nodes.map(({ stderr }) => stderr.slice(-2_000));
      throw new Error([error.message, ...logs].join("\n"));
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.services.map(killProcess));
    await this.cluster[Symbol.asyncDispose]();
    process.off("exit", this.#killNodes);
  }

  readonly #killNodes = (): void => {
    for (const node of this.cluster.living) node.signal("SIGKILL");
  };

  #probeOwners(stem: string): Promise<string[]> {
    return Promise.all(Array.from({ length: PROBED_KEYS }, (_, n) => this.send(stem + n, "where")));
  }

  #startService(command: string[]): void {
    const service = Bun.spawn(command, { stdin: "ignore", stderr: "inherit" });
    track(service);
    this.services.push(service);
    createInterface({ input: Readable.from(service.stdout) }).on("line", (line) => {
      const [key = "", time] = line.split(" ");
      if (!this.rings.has(key)) this.rings.set(key, Number(time));
    });
  }
}

function callOf(message: string): string {
  const [method, ...words] = message.split(" ");
  return JSON.stringify({
    method,
    args: words.map((word) => (/^\d+$/.test(word) ? Number(word) : word)),
  });
}

/** Calls `handle` for each item, with this many calls at a time. */
export async function forEachConcurrently<T>(
  items: readonly T[],
  concurrency: number,
  handle: (item: T) => Promise<unknown>,
): Promise<void> {
  const left = items.values();
  const work = async (): Promise<void> => {
    for (const item of left) await handle(item);
  };
  await Promise.all(Array.from({ length: concurrency }, work));
}

/** The value that this share of the values (0 to 1) does not exceed. */
export function quantileOf(values: readonly number[], share: number): number {
  const index = Math.max(0, Math.ceil(values.length * share) - 1);
  return values.toSorted((a, b) => a - b)[index] ?? Number.NaN;
}
