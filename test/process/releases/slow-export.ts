// An export that stalls in the middle of its read, and the check of its file.
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { ALARMS } from "../../interop/state-trial/commit-watcher.ts";
import { PREFIX } from "../../interop/state-trial/drivers.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { startProcess } from "../../kit/cli/serve-kit.ts";
import type { KeyCommit } from "../../kit/histories/step-history.ts";
import { until } from "../../kit/wait.ts";

/** Keys that sort before all states and alarms, and fill the first pages of 1 MiB. */
export const BALLAST = Array.from({ length: 40 }, (_, i) => `0-ballast/${i}`);
export const BALLAST_VALUE = "x".repeat(100_000);
/** Bytes of responses after which an export stalls: within its second page. */
const STALL_BYTES = 1_800_000;

export interface ExportResult {
  readonly startedAt: number;
  readonly exitCode: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Starts an export through a relay before `host`, and returns when it has stalled. The returned function breaks its
 * connections, lets it continue at the node that has this address by then, and waits for its end.
 */
export async function startSlowExport(
  program: readonly string[],
  host: string,
): Promise<() => Promise<ExportResult>> {
  const { hostname, port } = new URL(`http://${host}`);
  const sockets = new Set<Socket>();
  let bytesLeft = STALL_BYTES;
  const relay = createServer((client) => {
    const node = connect(Number(port), hostname);
    client.pipe(node);
    node.on("data", (chunk) => {
      bytesLeft -= chunk.length;
      if (bytesLeft > 0) client.write(chunk);
    });
    node.on("close", () => bytesLeft > 0 && client.end());
    for (const socket of [client, node]) sockets.add(socket.on("error", () => {})); // "close" follows
  });
  const breakAll = () => {
    for (const socket of sockets) socket.destroy();
  };
  await new Promise<void>((resolve) => relay.listen(0, "127.0.0.1", resolve));
  atEnd(() => {
    relay.close();
    breakAll();
  });
  const server = `http://127.0.0.1:${(relay.address() as AddressInfo).port}`;
  const words = ["export", "--server", server, "--timeout", "20m"];
  const startedAt = Date.now();
  const command = startProcess(words, await temporaryFolder(), {}, program);
  await until("the export stalls", () => {
    if (command.child.exitCode !== null) throw new Error(`the export has ended: ${command.stderr}`);
    return bytesLeft <= 0;
  });
  return async () => {
    breakAll();
    bytesLeft = Infinity;
    const exitCode = await command.ended();
    return { startedAt, exitCode, stdout: command.stdout, stderr: command.stderr };
  };
}

/** Whether the file has the ballast, and all states and alarms of one moment after the export's start. */
export function isWholeExport(
  { startedAt, stdout }: Pick<ExportResult, "startedAt" | "stdout">,
  commits: readonly KeyCommit[],
): boolean {
  const lines = stdout.trim().split("\n").slice(1, -1);
  const values = new Map<string, string>(
    lines.map((line) => JSON.parse(line)).map(({ key, value }) => [key, value]),
  );
  if (!BALLAST.every((key) => values.get(key) === BALLAST_VALUE)) return false;
  const exported = new Map<string, string>();
  for (const [key, value] of values) {
    if (key.startsWith(PREFIX)) exported.set(key, JSON.parse(value).writer);
    if (key.startsWith(ALARMS)) exported.set(key, value);
  }
  const differing = new Set(exported.keys());
  const store = (key: string, value: string) => {
    if ((exported.get(key) ?? "") === value) differing.delete(key);
    else differing.add(key);
  };
  for (const { key, writer, alarm, seenAt } of commits) {
    if (differing.size === 0 && seenAt >= startedAt) return true;
    if (writer !== undefined) store(key, writer);
    if (alarm !== undefined) store(ALARMS + key, alarm === null ? "" : JSON.stringify(alarm));
  }
  return differing.size === 0;
}
