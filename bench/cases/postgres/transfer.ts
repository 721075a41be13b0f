import { join } from "node:path";
import {
  exportHeader,
  exportLine,
  exportTrailer,
} from "../../../src/cli/transfer/export-format.ts";
import { freePort } from "../../../test/kit/ports.ts";
import { hedgerowBinary, serveArguments } from "../../harness/binary.ts";
import type { Benchmark, Case, Running, Sample } from "../../harness/harness.ts";
import { keyOf, VALUE } from "../../harness/keys.ts";
import {
  endProcess,
  removeFolder,
  scratchFolder,
  startProgram,
  track,
} from "../../harness/processes.ts";
import { atLeastOf } from "../../harness/targets.ts";
import { benchmark as put } from "./put.ts";
import { startPostgres } from "./server.ts";

const OURS = "export | import";
/** The nodes of `bench put`, on the leader and at a follower. */
const PUTS = put.cases
  .flatMap(({ contenders }) => contenders)
  .filter(({ name }) => /^ours, [^,]+$/.test(name));

/** Starts one node of the binary, and returns its URL. */
async function startNode(
  stack: AsyncDisposableStack,
  binary: string,
  store: string,
): Promise<string> {
  const ports = { peerPort: freePort(), httpPort: freePort() };
  const url = `http://127.0.0.1:${ports.httpPort}`;
  const ready = async () => (await fetch(`${url}/readyz`).catch(() => null))?.ok === true;
  stack.adopt(
    await startProgram([binary, ...serveArguments({ store, ...ports })], { ready }),
    endProcess,
  );
  return url;
}

/** Runs a command of the shell. Throws if it fails. */
async function runShell(script: string, stdin: Blob | "ignore" = "ignore"): Promise<void> {
  const child = Bun.spawn(["bash", "-o", "pipefail", "-c", script], {
    stdin,
    stdout: "ignore",
    stderr: "pipe",
  });
  track(child);
  const stderr = await new Response(child.stderr).text();
  if ((await child.exited) !== 0) throw new Error(`${script}: ${stderr}`);
}

/** Fills a cluster on SQLite. Each round moves all its keys to a new PostgreSQL server. */
async function startTransfer(keys: number): Promise<Running> {
  await using stack = new AsyncDisposableStack();
  const binary = await hedgerowBinary();
  const folder = stack.adopt(await scratchFolder(), removeFolder);
  const source = await startNode(stack, binary, `sqlite:${join(folder, "hedgerow.db")}`);
  const commandAt = (url: string, name: string) =>
    `${Bun.$.escape(binary)} ${name} --server ${url}`;
  const lines = Array.from({ length: keys }, (_, n) =>
    exportLine({ key: keyOf(n), value: VALUE, ttlMs: null }),
  );
  await runShell(
    commandAt(source, "import"),
    new Blob([exportHeader(Date.now()), lines.join(""), exportTrailer(keys)]),
  );
  const measure = async (): Promise<Sample> => {
    await using round = new AsyncDisposableStack();
    const target = await startNode(round, binary, round.use(await startPostgres()).url);
    const startedAt = performance.now();
    await runShell(`${commandAt(source, "export")} | ${commandAt(target, "import")}`);
    return { perSecond: (keys * 1e3) / (performance.now() - startedAt) };
  };
  const running = stack.move();
  return { measure, [Symbol.asyncDispose]: () => running.disposeAsync() };
}

function transferCase(title: string, keys: number): Case {
  return {
    title,
    metrics: [{ key: "perSecond", title: "keys/s", digits: 0 }],
    contenders: [...PUTS, { name: OURS, role: "ours", start: () => startTransfer(keys) }],
    targets: PUTS.map(({ name }) => atLeastOf(OURS, 0.5, name)),
  };
}

export const benchmark: Benchmark = {
  summary: "keys of 64 B from SQLite to PostgreSQL, beside the puts of bench put",
  cases: [transferCase("100,000 keys", 100_000), transferCase("a million keys", 1_000_000)],
};
