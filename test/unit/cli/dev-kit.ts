import { inFolder, isAlive, Process } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { freePortRange } from "../../kit/ports.ts";

export interface Row {
  readonly node: number;
  readonly http: string;
  readonly peer: string;
  readonly role: string;
  readonly pid: number;
  readonly state: string;
  readonly note: string;
  readonly members: number | null;
}

export interface Dev {
  readonly process: Process;
  /** The latest row of each node. */
  rows(): Row[];
  readonly folder: string;
}

/** Runs `dev`, calls `use` when all nodes are ready, then kills all processes. */
export function withDev(
  nodes: number,
  use: (dev: Dev) => Promise<void>,
  flags: readonly string[] = [],
): Promise<void> {
  return inFolder(async (folder) => {
    const port = freePortRange(2 * nodes);
    const ports = ["--http-port", `${port}`, "--peer-port", `${port + nodes}`];
    const argv = ["dev", "--nodes", `${nodes}`, ...ports, "--lease", "2s", "--json", ...flags];
    const process = new Process(argv, folder);
    const rows = () => {
      const lines = process.stdout.split("\n").slice(0, -1);
      const all = lines.map((line) => JSON.parse(line) as Row);
      return [...new Map(all.map((row) => [row.node, row])).values()];
    };
    try {
      await until("all nodes are ready", () => {
        if (process.child.exitCode !== null) throw new Error(`dev ended: ${process.stderr}`);
        const ready = rows().filter((row) => row.state === "ready" && row.members === nodes);
        return ready.length === nodes;
      });
      await use({ process, rows, folder });
    } finally {
      process.child.kill("SIGKILL");
      for (const { pid } of rows()) if (isAlive(pid)) globalThis.process.kill(pid, "SIGKILL");
      await process.ended();
    }
  });
}
