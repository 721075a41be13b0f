// Measures the binary from exec to its first response to `/livez`, and its memory after 3 s. RSS counts the binary's mapped
// pages, which differ by some MB between its copies.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import {
  binaryWithSqliteAlone,
  compiled,
  hedgerowBinary,
  serveArguments,
} from "../harness/binary.ts";
import type { Benchmark, Contender, Sample } from "../harness/harness.ts";
import {
  contenderPath,
  endProcess,
  removeFolder,
  scratchFolder,
  track,
} from "../harness/processes.ts";
import { freePort } from "../../test/kit/ports.ts";
import { atMostAbove, atMostTimes } from "../harness/targets.ts";

const ANSWER_DEADLINE_MS = 10_000;
const IDLE_MS = 3_000;

/** Polls without a pause, so polling adds no delay to the result. */
async function untilAnswered(url: string): Promise<void> {
  const end = performance.now() + ANSWER_DEADLINE_MS;
  for (;;) {
    try {
      const response = await fetch(url);
      await response.arrayBuffer();
      return;
    } catch (error) {
      if (performance.now() > end) throw error;
    }
  }
}

async function residentMegabytes(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, "utf8");
  return Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1]) / 1024;
}

/** Measures the time from exec to the first HTTP response, and the memory of the idle process. */
async function startOnce(command: readonly string[], port: number, cwd: string): Promise<Sample> {
  const started = performance.now();
  const child = Bun.spawn([...command], {
    cwd,
    stdin: "ignore",
    stdout: "ignore",
    stderr: "inherit",
  });
  track(child);
  try {
    await untilAnswered(`http://127.0.0.1:${port}/livez`);
    const startMs = performance.now() - started;
    await Bun.sleep(IDLE_MS);
    return { startMs, residentMb: await residentMegabytes(child.pid) };
  } finally {
    await endProcess(child);
  }
}

/** Each run has its own empty folder. */
function starter(
  name: string,
  role: Contender["role"],
  binary: (folder: string) => Promise<string>,
  argumentsIn: (folder: string, port: number) => string[],
): Contender {
  return {
    name,
    role,
    async start() {
      const folder = await scratchFolder();
      const path = await binary(folder);
      return {
        async measure() {
          const cwd = await scratchFolder();
          const port = freePort();
          try {
            return await startOnce([path, ...argumentsIn(cwd, port)], port, cwd);
          } finally {
            await removeFolder(cwd);
          }
        },
        [Symbol.asyncDispose]: () => removeFolder(folder),
      };
    },
  };
}

const BARE = "bare Bun.serve";
const OURS = "hedgerow serve";
const SQLITE_ALONE = "hedgerow serve, SQLite alone";

const LIBRARY = "program with the library";
const LIBRARY_WITH_HTTP = "the same with the option http";

const sqliteNode = (folder: string, httpPort: number) =>
  serveArguments({
    store: `sqlite:${join(folder, "hedgerow.db")}`,
    peerPort: freePort(),
    httpPort,
  });

const bareServe = contenderPath("bare-serve.ts");
const libraryProgram = (folder: string) => compiled(contenderPath("library-program.ts"), folder);

const METRICS = [
  { key: "startMs", title: "ms", digits: 1 },
  { key: "residentMb", title: "RSS MB", digits: 1 },
];

export const benchmark: Benchmark = {
  summary: `compiled binary from exec to its first HTTP answer, and memory after ${IDLE_MS / 1000} s`,
  cases: [
    {
      title: "start",
      metrics: METRICS,
      warmUpSeconds: 0.1,
      contenders: [
        starter(
          BARE,
          "limit",
          (folder) => compiled(bareServe, folder),
          (_, port) => [String(port)],
        ),
        starter(OURS, "ours", hedgerowBinary, sqliteNode),
        starter(SQLITE_ALONE, "peer", binaryWithSqliteAlone, sqliteNode),
      ],
      targets: [
        atMostTimes(OURS, 5, BARE, "startMs"),
        atMostAbove(OURS, 30, BARE, "residentMb"),
        atMostTimes(OURS, 1.05, SQLITE_ALONE, "startMs"),
        atMostTimes(OURS, 1.05, SQLITE_ALONE, "residentMb"),
      ],
    },
    {
      title: "library",
      metrics: METRICS,
      warmUpSeconds: 0.1,
      contenders: [
        starter(LIBRARY, "ours", libraryProgram, (_, port) => [`${port}`]),
        starter(LIBRARY_WITH_HTTP, "peer", libraryProgram, (_, port) => [`${port}`, "127.0.0.1:0"]),
      ],
      targets: [],
    },
  ],
};
