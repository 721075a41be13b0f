import { beforeEach, expect, test } from "bun:test";
import { chmod, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  type CallbacksOptions,
  openCallbacks,
  RELOAD_KEYS_MS,
} from "../../../src/sidecar/callbacks.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";
import { until } from "../../kit/wait.ts";
import { atEnd, bytes, context, runtime, service } from "./kit.ts";

const KEY = "k".repeat(32);

let keyFile = "";
beforeEach(async () => {
  keyFile = join(await testFolder(), "keys");
});

async function write(text: string, mode = 0o600): Promise<void> {
  await writeFile(keyFile, text);
  await chmod(keyFile, mode);
}

async function open(replaced: Partial<CallbacksOptions>) {
  const logger = new RecordingLogger();
  const callbacks = await openCallbacks({
    onSend: null,
    onBroadcast: null,
    onKey: null,
    keyFile: null,
    concurrency: null,
    graceMs: 60_000,
    fetchLimit: 256,
    nodeHeaders: async () => ({ label: "l", node: "10.0.0.1:8080", token: "" }),
    runtime,
    logger,
    ...replaced,
  });
  atEnd(() => callbacks.close());
  return { ...callbacks, logger };
}

test("each kind of message goes to its own URL, and a kind without a URL has no handler", async () => {
  const echo = (request: Request) => new Response(request.headers.get("hedgerow-kind"));
  const [onSend, onBroadcast, onKey] = [service(echo), service(echo), service(echo)];
  const { handlers, logger } = await open({ onSend, onBroadcast, onKey });
  const replies = Object.entries(handlers).map(async ([name, handler]) => {
    const handle = handler as (data: Uint8Array, given: unknown) => Promise<Uint8Array>;
    return [name, new TextDecoder().decode(await handle(bytes("x"), context()))];
  });
  const kinds = { onSend: "send", onBroadcast: "broadcast", onKey: "key" };
  expect(Object.fromEntries(await Promise.all(replies))).toEqual(kinds);
  expect(Object.keys((await open({ onBroadcast })).handlers)).toEqual(["onBroadcast"]);
  expect(logger.lines).toEqual([]); // services on loopback need no key
});

test("keys that are given as text sign the requests, and exclude a key file", async () => {
  const onSend = service((request) => new Response(request.headers.get("hedgerow-signature")));
  const keyLines = "first-0123456789abcdef\nsecond-0123456789abcdef";
  const { handlers } = await open({ onSend, keyLines });
  const reply = (await handlers.onSend?.(bytes("x"), context())) as Uint8Array;
  expect(new TextDecoder().decode(reply).match(/[\da-f]{64}/g)).toHaveLength(2);
  await expect(open({ onSend, keyLines, keyFile })).rejects.toThrow("give one of them");
});

test("more requests than Bun can make are refused, with a limit that fits", async () => {
  const url = service(() => new Response());
  const asked = { onSend: url, onKey: url, concurrency: 600 };
  await expect(open({ ...asked, fetchLimit: 1_024 })).rejects.toThrow(
    "--callback-concurrency 600: Bun runs only 1024 fetches at once: set BUN_CONFIG_MAX_HTTP_REQUESTS=1200",
  );
  await open({ ...asked, fetchLimit: 1_200 });
});

test("an added key signs after the next read of the file; an invalid file changes nothing", async () => {
  await write(`${KEY}1\n`);
  const clock = new ManualClock();
  const url = service(
    (request) => new Response(String(request.headers.get("hedgerow-signature")?.split(",").length)),
  );
  const { handlers, logger } = await open({
    onSend: url,
    keyFile,
    runtime: { clock, random: runtime.random },
  });
  const signatures = async () =>
    Buffer.from((await handlers.onSend?.(bytes("x"), context())) ?? "").toString();
  const readAgain = async () => {
    clock.pass(RELOAD_KEYS_MS);
    await until("the file has been read", () => clock.timers.size === 1);
  };
  expect(await signatures()).toBe("1");
  await write(`${KEY}1\n${KEY}2\n`);
  await readAgain();
  expect(await signatures()).toBe("2");
  await write("short\n");
  await readAgain();
  expect(await signatures()).toBe("2");
  expect(logger.lines.map((line) => line.split(" {")[0])).toEqual([
    "new callback keys in use",
    "invalid callback keys: the previous ones stay in use",
  ]);
  expect(logger.lines.join()).not.toContain(KEY);
});

test.each(["onSend", "onBroadcast", "onKey"])("%s at another host needs a key", async (kind) => {
  await expect(open({ [kind]: new URL("http://service.example.com:9000/") })).rejects.toThrow(
    "the service at service.example.com:9000 could not know who sends it messages: give --callback-key-file or HEDGEROW_CALLBACK_KEYS to sign them",
  );
});

test("a key that all users can read causes a warning", async () => {
  const away = new URL("http://service.example.com:9000/send");
  await write(KEY, 0o644);
  const shown = await open({ onSend: away, keyFile });
  expect(shown.logger.lines).toEqual([
    `every user of this machine may read --callback-key-file ${keyFile}: chmod o= it {}`,
  ]);
});

test("a file without a key is rejected at the start", async () => {
  const url = service(() => new Response());
  await write("# none\n");
  await expect(open({ onSend: url, keyFile })).rejects.toThrow(
    `--callback-key-file ${keyFile} holds no key: openssl rand -hex 32 makes one`,
  );
  await rm(keyFile);
  await expect(open({ onSend: url, keyFile })).rejects.toMatchObject({ code: "invalid_argument" });
});
