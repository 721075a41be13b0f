import { afterAll, expect } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { messageOf } from "../../src/errors.ts";
import { readClientTls } from "../../src/http/access/client-tls.ts";
import { openTokenFile } from "../../src/http/access/token-file.ts";
import { silentLogger } from "../../src/observe/logger.ts";
import { openFileCredentials } from "../../src/tls/file-credentials.ts";
import { readSecretFile } from "../../src/runtime/secret-file.ts";
import { openCallbacks } from "../../src/sidecar/callbacks.ts";
import { TestCluster } from "../kit/rpc/cluster.ts";
import { runtime } from "../kit/rpc/nodes.ts";
import type { Prng } from "../simulation/world/prng.ts";
import { mutate, randomBytes } from "./kit/bytes.ts";
import { expectTyped } from "./kit/errors.ts";
import { rounds, test } from "./kit/rounds.ts";
import { mutateText, text } from "./kit/texts.ts";

// Files that the operator names by a flag. The node accepts a file, or rejects it in a line that names the flag and
// shows no secret.

const folder = mkdtempSync(join(tmpdir(), "hedgerow-fuzz-files-"));
afterAll(() => rmSync(folder, { recursive: true }));

const shared = { runtime, clock: runtime.clock, logger: silentLogger };
const TOKENS = ["0123456789abcdef", "fedcba9876543210fedcba9876543210", "short", "a/b+c.d_e~f-g=="];
const SECRETS = TOKENS.slice(0, 2);

/** Writes the content, often changed or replaced. Returns the file's path. */
function write(name: string, good: string, prng: Prng): string {
  const content = prng.pick([
    () => good,
    () => good,
    () => good,
    () => mutateText(prng, good),
    () => mutate(prng, Buffer.from(good)),
    () => randomBytes(prng, 300),
  ])();
  const path = join(folder, name);
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}

async function isAccepted(flag: string, secrets: readonly string[], open: () => Promise<unknown>) {
  try {
    await open();
    return true;
  } catch (error) {
    expect(expectTyped(error, flag)).toBe("invalid_argument");
    expect(messageOf(error)).toStartWith(flag);
    for (const hidden of ["\n", ...secrets]) expect(messageOf(error)).not.toContain(hidden);
    return false;
  }
}

const BOTH = new Set([true, false]);

test("a token file is accepted, or rejected without showing a token", async () => {
  const outcomes = await rounds(400, (prng) => {
    const listed = Array.from({ length: 1 + prng.int(3) }, () => prng.pick(TOKENS));
    const good = listed.map((token) => `${prng.pick(["rw", "ro"])} ${token}\n`).join("# x\n\n");
    const path = write("tokens", good, prng);
    return isAccepted("--client-token-file", SECRETS, async () => {
      const tokens = await openTokenFile(path, shared);
      tokens.close();
      for (const token of [...TOKENS, text(prng)]) {
        expect<unknown[]>([null, "read", "write"]).toContain(tokens.permissionOf(token));
      }
      for (const token of ["", "rw", "ro", "short"]) expect(tokens.permissionOf(token)).toBeNull();
    });
  });
  expect(new Set(outcomes)).toEqual(BOTH);
});

test("a file of callback keys is accepted, or rejected without showing a key", async () => {
  const outcomes = await rounds(300, (prng) => {
    const keys = Array.from({ length: 1 + prng.int(5) }, () => prng.pick(TOKENS));
    const keyFile = write("keys", `# keys\n${keys.join("\n")}\n`, prng);
    return isAccepted("--callback-key-file", SECRETS, async () => {
      const { close } = await openCallbacks({
        ...shared,
        onSend: new URL("http://127.0.0.1:1/"),
        onBroadcast: null,
        onKey: null,
        ...{ concurrency: null, graceMs: 0, fetchLimit: 256 },
        keyFile,
        nodeHeaders: async () => ({ label: "", node: "", token: "" }),
      });
      close();
    });
  });
  expect(new Set(outcomes)).toEqual(BOTH);
});

test("TLS files for clients and for nodes are accepted, or rejected without showing a key", async () => {
  const own = new TestCluster();
  const { cert, key } = own.member("a");
  const { cert: ca } = own.authority;
  const otherKey = new TestCluster().member("b").key;
  const secrets = [
    "PRIVATE KEY",
    ...`${key}${otherKey}`.split("\n").filter((line) => line.length > 20),
  ];
  const outcomes = await rounds(150, async (prng) => {
    const files = {
      cert: write("tls.crt", prng.pick([cert, `${cert}${ca}`, key]), prng),
      key: write("tls.key", prng.pick([key, key, otherKey]), prng),
    };
    const forNodes = { ...files, ca: write("ca.crt", prng.pick([ca, ca, key]), prng) };
    return {
      forClients: await isAccepted("--client-tls-", secrets, () =>
        readClientTls(files, runtime.clock),
      ),
      forNodes: await isAccepted("--tls-", secrets, async () => {
        const credentials = await openFileCredentials({ ...shared, files: forNodes });
        credentials.close();
        expect(credentials.current()?.ca.length).toBeGreaterThan(0);
      }),
    };
  });
  expect(new Set(outcomes.map(({ forClients }) => forClients))).toEqual(BOTH);
  expect(new Set(outcomes.map(({ forNodes }) => forNodes))).toEqual(BOTH);
});

test("an unreadable file is rejected in one line", async () => {
  for (const path of [folder, join(folder, "absent"), "", "a\0b", `/${"x".repeat(5_000)}`]) {
    expect(await isAccepted("--flag ", [], () => readSecretFile("--flag", path))).toBe(false);
  }
});
