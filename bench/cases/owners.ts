// Measures how long messages to the owners of keys wait while keys move between nodes.
import { join } from "node:path";
import type { Subprocess } from "bun";
import { hedgerowBinary, serveArguments } from "../harness/binary.ts";
import type { Benchmark, Case, Sample, Target } from "../harness/harness.ts";
import { endProcess, removeFolder, scratchFolder, startProgram } from "../harness/processes.ts";
import { freePort } from "../../test/kit/ports.ts";
import { alwaysAtMost } from "../harness/targets.ts";

const KEYS = 50;
const PAUSE_MS = 100;
const BEFORE_MS = 500;
const TIMEOUT_MS = 20_000;

/** The nodes' shared database. */
export interface Database extends AsyncDisposable {
  readonly url: string;
}

interface Node {
  readonly url: string;
  readonly child: Subprocess;
}

/** An event for the last node, while the first one sends. */
interface Move {
  readonly title: string;
  readonly happen: (nodes: Nodes) => Promise<unknown>;
  /** Minimum milliseconds from the event until all keys have their new owners. */
  readonly settleMs: number;
  readonly target: Target;
}

class Nodes implements AsyncDisposable {
  readonly #running: Node[] = [];

  constructor(
    private readonly binary: string,
    private readonly store: string,
  ) {}

  get first(): Node {
    return this.#running[0] as Node;
  }

  get size(): number {
    return this.#running.length;
  }

  async start(): Promise<void> {
    const ports = { peerPort: freePort(), httpPort: freePort() };
    const flags = serveArguments({ store: this.store, ...ports });
    const url = `http://127.0.0.1:${ports.httpPort}`;
    const command = [this.binary, ...flags, "--shards", "251", "--demo-replies"];
    const ready = () =>
      fetch(`${url}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      );
    this.#running.push({ url, child: await startProgram(command, { ready }) });
  }

  async end(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const last = this.#running.pop();
    last?.child.kill(signal);
    await last?.child.exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#running.map(({ child }) => endProcess(child)));
  }
}

/** Returns the longest wait for a reply in milliseconds, and the number of failed messages. */
async function measure(nodes: Nodes, { happen, settleMs }: Move): Promise<Sample> {
  const method = `${nodes.first.url}/hedgerow.v1.HedgerowService/SendToOwner`;
  const headers = { "content-type": "application/json", "connect-timeout-ms": `${TIMEOUT_MS}` };
  const sample = { ms: 0, failed: 0, sent: 0 };
  let over = false;
  const senders = Array.from({ length: KEYS }, async (_, number) => {
    const body = JSON.stringify({ key: `key ${number}` });
    while (!over) {
      const began = performance.now();
      const { ok } = await fetch(method, { method: "POST", headers, body });
      sample.ms = Math.max(sample.ms, performance.now() - began);
      sample.sent++;
      if (!ok) sample.failed++;
      await Bun.sleep(PAUSE_MS);
    }
  });
  await Bun.sleep(BEFORE_MS);
  await happen(nodes);
  await Bun.sleep(settleMs);
  over = true;
  await Promise.all(senders);
  return sample;
}

function caseOf(move: Move, open: () => Promise<Database>): Case {
  return {
    title: move.title,
    metrics: [
      { key: "ms", title: "longest wait, ms", digits: 0 },
      { key: "failed", title: "failed", digits: 0 },
      { key: "sent", title: "sent", digits: 0 },
    ],
    warmUpSeconds: 0,
    targets: [move.target],
    contenders: [
      {
        name: "hedgerow, lease 5 s",
        role: "ours",
        async start() {
          const database = await open();
          const nodes = new Nodes(await hedgerowBinary(), database.url);
          return {
            async measure() {
              while (nodes.size < 3) await nodes.start();
              await Bun.sleep(2_000); // until each node has its share
              const sample = await measure(nodes, move);
              if (nodes.size > 3) await nodes.end("SIGTERM");
              return sample;
            },
            async [Symbol.asyncDispose]() {
              await nodes[Symbol.asyncDispose]();
              await database[Symbol.asyncDispose]();
            },
          };
        },
      },
    ],
  };
}

const atMost = (ms: number) => alwaysAtMost("hedgerow, lease 5 s", ms, "ms");

const MOVES: readonly Move[] = [
  {
    title: "a fourth node joins",
    happen: (nodes: Nodes) => nodes.start(),
    settleMs: 2_500,
    target: atMost(500),
  },
  {
    title: "SIGTERM",
    happen: (nodes: Nodes) => nodes.end("SIGTERM"),
    settleMs: 1_500,
    target: atMost(500),
  },
  {
    title: "SIGKILL",
    happen: (nodes: Nodes) => nodes.end("SIGKILL"),
    settleMs: 8_000,
    target: atMost(7_000),
  },
];

export function ownersBenchmark(open: () => Promise<Database>): Benchmark {
  return {
    summary:
      "three processes: longest wait for a key's owner while a node joins, stops or is killed",
    cases: MOVES.map((move) => caseOf(move, open)),
  };
}

export const benchmark = ownersBenchmark(async () => {
  const folder = await scratchFolder();
  return {
    url: `sqlite:${join(folder, "hedgerow.db")}`,
    [Symbol.asyncDispose]: () => removeFolder(folder),
  };
});
