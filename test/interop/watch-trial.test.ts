// Watches and mirrors as programs on Node, in Python and in Go see them: watch-trial/DRIVER.md. Also the manual's mailers.
import { expect, test } from "bun:test";
import { rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect, createClient } from "../../src/client/node.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import type { Process } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { expectWithin, realTimeTests, Stopwatch } from "../kit/real-time.ts";
import { TcpProxy } from "../kit/tcp-proxy.ts";
import { until } from "../kit/wait.ts";
import { BINARY } from "../process/processes.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import {
  LANGUAGES,
  type Language,
  prepareMailer,
  ROOT,
  WATCHING_DRIVERS,
} from "./watch-trial/programs.ts";

/** Without prebuild.ts, the mailer's test builds the manual's Go programs. */
const BUILD_MS = 600_000;
const PATIENCE_MS = 60_000;
const TOKEN = "the-first-token-0123456789";

const commandOf = preparedDrivers(WATCHING_DRIVERS);

interface DriverEvent {
  readonly event: string;
  readonly value: string;
  readonly at: number;
  readonly synced: boolean;
}

/** Throws if the driver has failed. */
function eventsOf(driver: Process, event: string): DriverEvent[] {
  if (driver.child.exitCode) throw new Error(`a driver has failed: ${driver.stderr}`);
  const lines = driver.stdout.split("\n").slice(0, -1);
  return lines.map((line) => JSON.parse(line) as DriverEvent).filter((it) => it.event === event);
}

const valuesOf = (driver: Process, event: string) =>
  eventsOf(driver, event).map(({ value }) => value);

async function replaceFile(path: string, text: string): Promise<void> {
  await writeFile(`${path}.new`, text, { mode: 0o600 });
  await rename(`${path}.new`, path);
}

/** Starts a node that requires a token, and a client of it. */
async function startNode() {
  const folder = await temporaryFolder();
  const [listed, given] = [join(folder, "listed"), join(folder, "given")];
  await replaceFile(listed, `rw ${TOKEN}`);
  await replaceFile(given, TOKEN);
  const { url, process } = await serve(folder, ["--client-token-file", listed], [BINARY]);
  const token = () => Bun.file(given).text();
  const client = connect(url, { token, timeoutMs: PATIENCE_MS });
  atEnd(() => client.close());
  const drive = (language: Language, role: string, at = url, keys: readonly string[] = []) =>
    startProcess([role, at, given, ...keys], folder, {}, commandOf(language));
  return { folder, url, process, listed, given, token, client, drive };
}

/** The promised 5 s, and time for the node's own read. */
const MAX_LAG_MS = 6_000;

realTimeTests(300_000)(
  "behind a slow or silent link a mirror is never synced and 5 s behind, says so, and catches up",
  async () => {
    const { url, client, drive } = await startNode();
    await client.put("load/count", "0");
    const startMirror = async (language: Language, link: "slow" | "silent") => {
      const proxy = await TcpProxy.before(new URL(url).host);
      atEnd(() => proxy.refuse());
      const driver = drive(language, "mirror", `http://${proxy.host}`);
      const last = () => eventsOf(driver, "mirror").at(-1);
      await until("the first copy", () => last()?.synced, PATIENCE_MS);
      return { name: `${language}, ${link} link`, link, proxy, driver, last };
    };
    const mirrors = await Promise.all(
      LANGUAGES.flatMap((each) => [startMirror(each, "slow"), startMirror(each, "silent")]),
    );

    const stopwatch = new Stopwatch();
    const repairs = mirrors.map(({ link, proxy }) => {
      if (link === "silent") return proxy.holdBack();
      proxy.bytesPerMs = 20;
      return () => {
        proxy.bytesPerMs = Infinity;
        proxy.breakAll();
      };
    });
    /** For each count, the time at which the next one was acknowledged. */
    const replacedAt: number[] = [];
    const haveReported = () =>
      mirrors.every(
        ({ driver, last }) => driver.stderr.includes("more than 5") && last()?.synced === false,
      );
    // A busy machine needs longer to fill the slow links.
    const write = async () => {
      const count = { key: "load/count", value: `${replacedAt.length + 1}` };
      await client.transaction({ put: [count, { key: "load/bulk", value: "x".repeat(20_000) }] });
      replacedAt.push(Date.now());
      await Bun.sleep(100);
      return stopwatch.read().ms >= 9_000 && haveReported();
    };
    await until("each mirror warns, and is not synced", write, 2 * PATIENCE_MS);
    const { stalledMs } = stopwatch.read();
    for (const { name, driver } of mirrors) {
      const lags = eventsOf(driver, "mirror")
        .filter(({ synced }) => synced)
        .map(({ at, value }) => at - (replacedAt[Number(value)] ?? at));
      expectWithin(`${name}: the report`, { ms: Math.max(...lags), stalledMs }, MAX_LAG_MS);
    }

    for (const repair of repairs) repair();
    for (const { name, last } of mirrors) {
      const isCurrent = () => last()?.synced && last()?.value === `${replacedAt.length}`;
      await until(`${name}: the recovery`, isCurrent, PATIENCE_MS);
    }
  },
);

test("while tokens are replaced in the manual's order, watches yield each version once; without a valid token they end", async () => {
  const { folder, url, process, listed, given, token, client, drive } = await startNode();
  await client.put("news", "0");
  const watchers = LANGUAGES.map((language) => drive(language, "watch"));
  const flags = ["--from", "oldest", "--json", "--server", url, "--token-file", given];
  const command = startProcess(["watch", "news", ...flags], folder, {}, [BINARY]);
  let lists = 0;
  const members = (async () => {
    for await (const _ of createClient({ addresses: url, token }).watchMembers({})) lists++;
  })().catch((error: unknown) => error);
  const untilSeen = async (values: string[]) => {
    for (const watcher of watchers) {
      for (const event of ["version", "change"]) {
        await until(event, () => valuesOf(watcher, event).length >= values.length, PATIENCE_MS);
        expect(valuesOf(watcher, event)).toEqual(values);
      }
    }
    await until(() => command.stdout.split("\n").length === values.length + 1, PATIENCE_MS);
    await until("another list of members", () => lists >= values.length);
  };
  const list = async (...tokens: string[]) => {
    const reloads = () => process.stderr.split("new client tokens in use").length;
    const before = reloads();
    await replaceFile(listed, tokens.map((each) => `rw ${each}`).join("\n"));
    await until("the node has read its tokens", () => reloads() > before);
  };
  await untilSeen(["0"]);

  const next = "the-second-token-0123456789";
  await list(TOKEN, next);
  await replaceFile(given, next);
  await list(next);
  await client.put("news", "1");
  await client.put("quiet", "at last");
  await untilSeen(["0", "1"]);
  for (const watcher of watchers) await until(() => valuesOf(watcher, "quiet").length === 1);

  await list("a-token-of-another-program");
  for (const watcher of [...watchers, command]) {
    expect(await watcher.ended()).not.toBe(0);
    expect(watcher.stderr).toContain("the token is invalid");
  }
  expect(await members).toMatchObject({ code: "unauthenticated" });
}, 300_000);

test("a watch that starts as the guide says first yields a put from before its first read, whatever the key's past", async () => {
  const { url, client, drive } = await startNode();
  const pasts: Record<string, (key: string) => Promise<unknown>> = {
    absent: async () => {},
    written: (key) => client.put(key, "old"),
    replaced: (key) =>
      client.put(key, "old").then(() => client.put(key, "old", { noAppend: true })),
    deleted: (key) => client.put(key, "old").then(() => client.delete(key)),
    purged: (key) => client.put(key, "old").then(() => client.purge(key)),
  };
  const check = async (language: Language) => {
    const keys = Object.keys(pasts).map((past) => `${language}/${past}`);
    for (const [past, write] of Object.entries(pasts)) await write(`${language}/${past}`);
    const driver = drive(language, "start", url, keys);
    await until(language, () => valuesOf(driver, "first").length === keys.length, PATIENCE_MS);
    expect(valuesOf(driver, "first")).toEqual(keys.map(() => "next"));
  };
  await Promise.all(LANGUAGES.map(check));
}, 300_000);

const mailsOf = ({ stdout }: Process) =>
  [...stdout.matchAll(/sending (\d+)\n/g)].map(([, mail]) => Number(mail));

/** Kills the mailer's holder while mail comes in. */
async function checkMailer(language: Language): Promise<void> {
  const folder = await temporaryFolder();
  const { url } = await serve(folder, [], [BINARY]);
  const client = connect(url, { timeoutMs: PATIENCE_MS });
  atEnd(() => client.close());
  const command = await prepareMailer(language, url);
  const startMailer = () => startProcess([], ROOT, { TMPDIR: folder }, command);
  let count = 0;
  const post = async (mails: number) => {
    for (let i = 0; i < mails; i++) await client.put("mail", `${count++}`);
  };

  await post(3);
  const first = startMailer();
  await until(`${language}: the first mails`, () => mailsOf(first).length >= 3, PATIENCE_MS);
  await Promise.all([
    post(30),
    until(() => mailsOf(first).length > 8).then(() => first.child.kill(9)),
  ]);
  await first.ended();
  await post(3);
  const second = startMailer();
  await until(`${language}: the last mail`, () => mailsOf(second).includes(count - 1), PATIENCE_MS);

  const [before, after] = [mailsOf(first), mailsOf(second)];
  if (after[0] === before.at(-1)) after.shift(); // the crash came before its position was stored
  expect([...before, ...after], language).toEqual([...Array(count).keys()]);
}

test(
  "after kill -9 of its holder, the manual's mailer of each client loses no mail, and repeats at most one",
  () => Promise.all(LANGUAGES.map(checkMailer)),
  BUILD_MS,
);
