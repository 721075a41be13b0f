// A real cluster with something to operate: for the dashboard's tests and its picture.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Hedgerow, silentLogger } from "../../../src/index.ts";
import type { ScheduleState, StoredRun } from "../../../src/schedules/schedule-state.ts";
import { until } from "../../kit/wait.ts";
import { Cluster } from "../processes.ts";

export const TOKENS = { rw: "rw-0123456789abcdef", ro: "ro-0123456789abcdef" };
export const SHARDS = 127;
export const EXPORT_ERROR = "upload of <invoices.csv> failed: 503 Service Unavailable";
export const CHECKOUT_FLAGS = [
  '{"enabled":true,"rollout":10,"regions":["eu"],"account":12345678901234567890}',
  '{"enabled":true,"rollout":25,"regions":["eu","us"],"account":12345678901234567890}',
  '{"enabled":true,"rollout":100,"regions":["eu","us"],"account":12345678901234567890}',
] as const;

const DAY_MS = 86_400_000;
/** Outlasts a stall. The holder of a permit learns of a revocation within a third of it. */
const LEASE = "20s";

/** Daily schedules: hour and minute in UTC, and the outcomes of the last nights, newest first. */
const NIGHTS: Readonly<Record<string, readonly [number, number, string]>> = {
  "backup-orders": [1, 0, ".........."],
  "expire-carts": [4, 15, "......i..."],
  "export-invoices": [2, 30, "f...t....."],
  "rebuild-search": [3, 0, "...f......"],
  "send-reminders": [8, 0, ".........."],
  "sync-prices": [5, 45, "........f."],
};
const ENDS: Readonly<Record<string, Pick<StoredRun, "outcome" | "error">>> = {
  ".": { outcome: "ok" },
  f: { outcome: "failed", error: EXPORT_ERROR },
  t: { outcome: "timed_out", error: "the job took longer than 10 min" },
  i: { outcome: "interrupted", error: "its node stopped" },
};

/** Two `hedgerow serve` and one program with the library. */
export interface Shop extends AsyncDisposable {
  readonly cluster: Cluster;
  readonly program: Hedgerow;
  /** URL of the dashboard of a `hedgerow serve`. */
  readonly url: string;
  /** URL of the program's dashboard. */
  readonly programUrl: string;
  /** Names of the schedules whose job has run in the program. */
  readonly ran: string[];
}

/** By default all schedules are moved by whole hours, so none is due within the next hour. */
export async function startShop({
  hasTokens = true,
  shiftHours = new Date().getUTCHours() + 14,
} = {}): Promise<Shop> {
  await using opened = new AsyncDisposableStack();
  const folder = await mkdtemp(join(tmpdir(), "hedgerow-shop-"));
  opened.defer(() => rm(folder, { recursive: true }));
  const store = `sqlite:${join(folder, "hedgerow.db")}`;
  const tokenFile = join(folder, "tokens");
  await Bun.write(tokenFile, `rw ${TOKENS.rw}\nro ${TOKENS.ro}\n`);
  const flags = ["--store", store, "--shards", `${SHARDS}`];
  if (hasTokens) flags.push("--client-token-file", tokenFile);
  const cluster = opened.use(await Cluster.start({ nodes: 2, flags, lease: LEASE }));
  const isReady = ({ url }: { url: string }) =>
    fetch(`${url}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    );
  for (const node of cluster.nodes) await until("the node is ready", () => isReady(node));
  const options = { store, address: "127.0.0.1:0", shards: SHARDS, lease: LEASE };
  const http = { listen: "127.0.0.1:0", ...(hasTokens && { tokenFile }) };
  const program = opened.use(
    await Hedgerow.start({ ...options, http, name: "shop-1", logger: silentLogger }),
  );

  const ran: string[] = [];
  for (const [name, [hour, minute, outcomes]] of Object.entries(NIGHTS)) {
    const state = pastNights((hour + shiftHours) % 24, minute, outcomes);
    await program.put(`__schedule/state/${name}`, JSON.stringify(state), { noAppend: true });
    program.schedule(name, state.cron, () => ran.push(name), { timeZone: "UTC" });
  }
  for (const value of CHECKOUT_FLAGS) await program.put("flags/checkout", value);
  await program.put("flags/search", "on");
  await program.put("notes/<img src=x> & #1?", "<b>bold</b>");
  await program.put("sessions/anna", '{"cart":3}', { ttl: 3_600_000 });
  for (const key of ["config/eu/currency", "config/us/currency", "motd"])
    await program.put(key, "…");
  const all = opened.move();
  const url = cluster.nodes[0]?.url ?? "";
  const programUrl = program.httpUrl ?? "";
  return {
    cluster,
    program,
    url,
    programUrl,
    ran,
    [Symbol.asyncDispose]: () => all.disposeAsync(),
  };
}

/** The state of a schedule after ten nights, which no test can wait for. */
export function pastNights(hour: number, minute: number, outcomes: string): ScheduleState {
  const offset = (hour * 60 + minute) * 60_000;
  const last = Math.floor((Date.now() - offset) / DAY_MS) * DAY_MS + offset;
  const runs = [...outcomes].map((letter, night) => {
    const time = last - night * DAY_MS;
    const ended = time + (letter === "t" ? 600_000 : 41_000 + ((night * 7) % 10) * 1_000);
    return { time, attempt: 1, node: "shop-1", began: time, ended, ...ENDS[letter] };
  });
  return {
    cron: `${minute} ${hour} * * *`,
    timeZone: "UTC",
    since: last - 30 * DAY_MS,
    declaredBy: "",
    progress: { time: last, attempt: 1, done: true },
    crashes: 0,
    failures: 0,
    lastSuccess: runs.find(({ outcome }) => outcome === "ok")?.ended,
    runs,
  };
}
