// Real processes of the built binary, spoken to through their public listeners. Imports nothing of src.
import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "../kit/ports.ts";
import type { StoreSettings } from "./stores.ts";
import { until } from "../kit/wait.ts";

const dist = join(import.meta.dir, "../../dist");
export const BINARY = join(dist, "hedgerow");
/** The control: fence and deadline checks are off. */
export const UNPROTECTED_BINARY = join(dist, "hedgerow-unprotected");

/** Timeout of calls and waits whose duration is not a test's subject. */
const PATIENT_MS = 60_000;

export interface Entry {
  readonly key: string;
  readonly value?: string;
  readonly timestamp: string;
  readonly id: string;
  readonly leader: string;
  readonly version?: string;
  readonly deleted?: boolean;
}

export interface Status {
  readonly node: string;
  readonly leader?: string;
  readonly isLeader?: boolean;
  readonly token?: string;
  readonly members?: readonly { address: string; state: string; incarnation: string }[];
}

/** Detail of an error: a protobuf message as base64 without padding. */
export interface ErrorDetail {
  readonly type: string;
  readonly value: string;
}

/** Response of the client API, or its error. The code is "refused" if no process listens at the port. */
export type Answer<T> =
  | { readonly ok: true; readonly value: T }
  | {
      readonly ok: false;
      readonly code: string;
      readonly message: string;
      readonly details?: readonly ErrorDetail[];
    };

/** Addresses of a node, each `host:port`. */
export interface Place {
  readonly peer: string;
  readonly http: string;
  /** Whether clients need no token, though `http` is no loopback address. Default false. */
  readonly isOpen?: boolean;
  /** Default: no gRPC listener. */
  readonly grpc?: string;
  /** Words before the binary, such as `ip netns exec NAME`. */
  readonly within?: readonly string[];
  /** The token of the test's own calls to this node. Default: none. */
  readonly token?: string;
}

/** A place on 127.0.0.1, with two more ports for programs beside the node. */
export interface FreePlace extends Place {
  readonly spare: readonly [number, number];
}

export function freePlaces(count: number, { grpc = false } = {}): FreePlace[] {
  return Array.from({ length: count }, () => ({
    peer: `127.0.0.1:${freePort()}`,
    http: `127.0.0.1:${freePort()}`,
    ...(grpc && { grpc: `127.0.0.1:${freePort()}` }),
    spare: [freePort(), freePort()],
  }));
}

/** A unary call of the client API, in JSON. Without a timeout the node's own applies. */
export async function callApi<T>(
  url: string,
  method: string,
  request: object,
  timeoutMs: number | null = PATIENT_MS,
  headers: Readonly<Record<string, string>> = {},
): Promise<Answer<T>> {
  const timeout = timeoutMs === null ? {} : { "connect-timeout-ms": `${timeoutMs}` };
  try {
    const response = await fetch(`${url}/hedgerow.v1.HedgerowService/${method}`, {
      method: "POST",
      headers: { "content-type": "application/json", ...timeout, ...headers },
      body: JSON.stringify(request),
      signal: AbortSignal.timeout(timeoutMs ?? PATIENT_MS),
    });
    if (response.ok) return { ok: true, value: (await response.json()) as T };
    const error = (await response.json()) as Partial<Extract<Answer<T>, { ok: false }>>;
    return { message: "", code: `${response.status}`, ...error, ok: false };
  } catch (error) {
    const refused = error instanceof Error && "code" in error && error.code === "ConnectionRefused";
    return { ok: false, code: refused ? "refused" : "unreachable", message: String(error) };
  }
}

/** One `hedgerow serve`. */
export class Node {
  readonly url: string;
  readonly address: string;
  #child: Bun.Subprocess<"ignore", "ignore", "pipe"> | null = null;
  /** Text that the node's processes wrote to stderr. */
  stderr = "";

  constructor(
    readonly folder: string,
    readonly place: Place,
    private readonly flags: readonly string[],
    private readonly binary: string,
    private readonly env: Readonly<Record<string, string>> = {},
  ) {
    this.url = `http://${place.http}`;
    this.address = place.peer;
  }

  /** `host:port` of the gRPC listener. */
  get grpc(): string {
    if (this.place.grpc === undefined) throw new Error("it speaks no gRPC");
    return this.place.grpc;
  }

  /** The headers that each call needs. */
  get headers(): Record<string, string> {
    const { token } = this.place;
    return token === undefined ? {} : { authorization: `Bearer ${token}` };
  }

  get running(): boolean {
    return this.#child !== null && this.#child.exitCode === null && this.#child.signalCode === null;
  }

  get pid(): number {
    if (this.#child === null) throw new Error("not started");
    return this.#child.pid;
  }

  start(): void {
    const child = Bun.spawn(
      [
        ...(this.place.within ?? []),
        this.binary,
        "serve",
        ...["--peer-addr", this.address, "--http-addr", this.place.http],
        ...(this.place.grpc === undefined ? [] : ["--grpc-addr", this.place.grpc]),
        ...this.flags,
      ],
      {
        cwd: this.folder,
        // Variables, since the last release refuses unknown flags.
        env: {
          ...process.env,
          HEDGEROW_DEMO_REPLIES: "true",
          ...(this.place.isOpen && { HEDGEROW_OPEN: "true" }),
          ...this.env,
        },
        stdin: "ignore",
        stdout: "ignore",
        stderr: "pipe",
      },
    );
    this.#child = child;
    void this.#collect(child.stderr);
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  /** The exit code, null after a signal that killed it. */
  async exited(): Promise<number | null> {
    await this.#child?.exited;
    return this.#child?.exitCode ?? null;
  }

  call<T>(method: string, request: object, timeoutMs?: number | null): Promise<Answer<T>> {
    return callApi(this.url, method, request, timeoutMs, this.headers);
  }

  /** null if the node does not respond. The default timeout suits a poll of a node that may be suspended. */
  async status(timeoutMs = 1_000): Promise<Status | null> {
    const answer = await this.call<Status>("Status", {}, timeoutMs);
    return answer.ok ? answer.value : null;
  }

  put(key: string, value: string, id: string, timeoutMs?: number) {
    return this.call<{ id: string; timestamp: string }>("Put", { key, value, id }, timeoutMs);
  }

  async entries(key: string, limit = -1): Promise<Entry[]> {
    const answer = await this.call<{ entries?: Entry[] }>("Get", { key, limit: String(limit) });
    if (!answer.ok) throw new Error(`get ${key}: ${answer.code} ${answer.message}`);
    return answer.value.entries ?? [];
  }

  /** Value of a metric: `sample` is the name with its labels, as the node writes them. */
  async metric(sample: string): Promise<number> {
    const text = await (await fetch(`${this.url}/metrics`, { headers: this.headers })).text();
    const line = text.split("\n").find((each) => each.startsWith(`${sample} `));
    return Number(line?.slice(sample.length));
  }

  /** Anonymous memory of the process, in MB. */
  get memoryMb(): number {
    const status = readFileSync(`/proc/${this.pid}/status`, "utf8");
    return (Number(/^RssAnon:\s+(\d+) kB$/m.exec(status)?.[1]) * 1024) / 1e6;
  }

  async demo(path: string, body: string): Promise<{ status: number; text: string }> {
    const response = await fetch(`${this.url}${path}`, { method: "POST", body });
    return { status: response.status, text: await response.text() };
  }

  async #collect(stream: ReadableStream<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    for await (const chunk of stream) this.stderr += decoder.decode(chunk, { stream: true });
  }
}

export interface ClusterOptions {
  readonly nodes?: number;
  /** Default: "2s", for tests that wait for its end. A stall may then change the leader, so other tests give "60s". */
  readonly lease?: string;
  readonly flags?: readonly string[];
  readonly binary?: string;
  /** Disposed with the cluster. Default: a SQLite file. */
  readonly store?: StoreSettings & Partial<AsyncDisposable>;
  /** One for each node. Default: free ports of 127.0.0.1. */
  readonly places?: readonly Place[];
}

/** A stall from which a node may take its link to another for broken, and end its streams. */
export const LINK_STALL_MS = 1_000;

/** Nodes on one store, in a temporary folder. Disposing kills the nodes and removes the folder. */
export class Cluster implements AsyncDisposable {
  readonly #nodes: Node[] = [];

  private constructor(
    readonly folder: string,
    private readonly flags: readonly string[],
    private readonly store: ClusterOptions["store"],
  ) {}

  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const { nodes: count = 3, lease = "2s", binary = BINARY, store } = options;
    const places = options.places ?? freePlaces(count);
    const flags = ["--lease", lease, ...(store?.flags ?? []), ...(options.flags ?? [])];
    const folder = await mkdtemp(join(tmpdir(), "hedgerow-cluster-"));
    const cluster = new Cluster(folder, flags, store);
    for (const place of places) cluster.add(place, binary);
    return cluster;
  }

  get nodes(): readonly Node[] {
    return this.#nodes;
  }

  /** Starts a further node. */
  add(place: Place, binary: string): Node {
    const node = new Node(this.folder, place, this.flags, binary, this.store?.env ?? {});
    this.#nodes.push(node);
    node.start();
    return node;
  }

  get living(): readonly Node[] {
    return this.nodes.filter((node) => node.running);
  }

  /** Waits until all living nodes know one leader and each other. Returns the leader. */
  async settled(withinMs = PATIENT_MS): Promise<Node> {
    let leader: Node | undefined;
    const { living } = this;
    let seen: (Status | null)[] = [];
    const settled = until(
      "all nodes know one leader and each other",
      async () => {
        seen = await Promise.all(living.map((node) => node.status(5_000)));
        const named = new Set(seen.map((status) => status?.leader));
        leader = living.find((node) => named.size === 1 && named.has(node.address));
        const leads = leader !== undefined && seen[living.indexOf(leader)]?.isLeader === true;
        return leads && seen.every((status) => (status?.members?.length ?? 0) === living.length);
      },
      withinMs,
    );
    await settled.catch((error: Error) => {
      const views = living.map((node, i) => {
        const { leader: known, members } = seen[i] ?? {};
        const said = node.stderr.split("\n").slice(-6).join("\n  ");
        return `${node.address} knows ${known} and ${members?.map((m) => m.address)}\n  ${said}`;
      });
      throw new Error(`${error.message}\n${views.join("\n")}`);
    });
    if (leader === undefined) throw new Error("unreachable: settled without a leader");
    return leader;
  }

  /** Waits until the cluster is settled. Returns the leader, then the followers. */
  async leaderAndFollowers(): Promise<[Node, Node, Node]> {
    const leader = await this.settled();
    return [leader, ...this.nodes.filter((node) => node !== leader)] as [Node, Node, Node];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const node of this.living) node.signal("SIGKILL");
    await Promise.all(this.nodes.map((node) => node.exited()));
    await rm(this.folder, { recursive: true, force: true });
    await this.store?.[Symbol.asyncDispose]?.();
  }
}
