import { expect } from "bun:test";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { HedgeClient } from "../../src/hedge-peers/hedge-client.ts";
import { parseRequest } from "../../src/hedge-peers/protocol.ts";
import { silentLogger } from "../../src/observe/logger.ts";
import { isAddress } from "../../src/runtime/hosts.ts";
import { atEnd } from "../kit/at-end.ts";
import { ask, base64, memberList, putLine } from "../kit/hedge/lines.ts";
import { mixedCluster, textOf } from "../kit/hedge/mixed-cluster.ts";
import { ManualClock } from "../kit/manual-clock.ts";
import { freePort } from "../kit/ports.ts";
import { describeWithEmulator } from "../kit/spanner/rule.ts";
import type { Prng } from "../simulation/world/prng.ts";
import { chunksOf, join, mutate, randomBytes } from "./kit/bytes.ts";
import { expectTyped } from "./kit/errors.ts";
import { rounds, test } from "./kit/rounds.ts";
import { attack, sendHostile } from "./kit/sockets.ts";
import { mutateText, text } from "./kit/texts.ts";

// Both ends of hedge's protocol. A node calls the addresses that it is told, so lines for a running node name only
// addresses of this test, and no mutation of them.

const JSON_TEXTS = [
  "null",
  "[]",
  "{}",
  '"a"',
  '{"key":1}',
  '{"key":"k","value":null}',
  '{"__proto__":{}}',
];

function payload(prng: Prng): string {
  const json = prng.pick([...JSON_TEXTS, '{"key":"\\ud800"}', `{"key":${"[".repeat(20_000)}`]);
  return prng.pick([base64(json), base64(mutateText(prng, json)), base64(text(prng)), text(prng)]);
}

/** A request without an address, often damaged. */
function message(prng: Prng): Uint8Array {
  const key =
    prng.pick(["", "k", "k", "__hedgerow/", "__hedge/semaphore/", "__caller="]) + text(prng);
  const line = prng.pick([
    () => putLine(key, text(prng), prng.pick(["", "noappend", "x"])),
    () => `${prng.pick(["PUT", "SND", "ALL", "LDR"])} ${payload(prng)}`,
    () => `SEM ${text(prng)} ${prng.pick(["1", "0", "-1", "1e3", "4294967296", ""])}`,
  ])();
  return prng.chance(0.6) ? Buffer.from(line) : mutate(prng, Buffer.from(line));
}

function lineWithAddress(prng: Prng, address: string): string {
  return prng.pick([
    `HEY ${address}`,
    `MEM ${memberList([address])}`,
    `${prng.pick(["SEA", "SER"])} ${text(prng).replace(/\s/g, "")} ${address}`,
    `SEM s ${prng.int(3)} ${address}`,
    `${prng.pick(["SEA", "SER"])} s ${address}`,
  ]);
}

test("any line is parsed, ignored or refused with a typed error, and names only valid addresses", async () => {
  await rounds(20_000, (prng) => {
    const withAddress = mutateText(prng, lineWithAddress(prng, prng.pick(["a:1", text(prng)])));
    const line = prng.pick([
      withAddress,
      `MEM ${payload(prng)}`,
      Buffer.from(message(prng)).toString("latin1"),
    ]);
    let request: ReturnType<typeof parseRequest> = null;
    try {
      request = parseRequest(line);
    } catch (error) {
      expect(expectTyped(error, "a line")).toBe("invalid_argument");
    }
    const {
      member,
      caller,
      members = [],
    } = { ...request } as { member?: string; caller?: string; members?: string[] };
    for (const address of [member, caller, ...members])
      expect(isAddress(address ?? "a:1")).toBe(true);
  });
});

test("any response of a Go node ends a call with a result or a typed error", async () => {
  let responses: Uint8Array[] = [];
  const port = freePort();
  const server = createServer((socket) => {
    socket
      .on("error", () => {})
      .on("data", () => {
        socket.write(responses.shift() ?? "");
        if (responses.length === 0) socket.end();
      });
  }).listen(port, "127.0.0.1");
  atEnd(() => server.close());
  const client = new HedgeClient({
    clock: new ManualClock(), // stands still, so no call ends by its deadline
    shutdown: new AbortController().signal,
    maxMessageBytes: 1_024,
  });
  const to = `127.0.0.1:${port}`;
  await rounds(500, async (prng) => {
    const line = Buffer.from(`${prng.pick(["ACK ", "ACK", ""])}${payload(prng)}\n`);
    const last = prng.pick([
      line,
      line,
      mutate(prng, line),
      randomBytes(prng, 100),
      Buffer.alloc(1_100_000),
    ]);
    const kind = prng.pick(["send", "broadcast", "heartbeat"] as const);
    responses = kind === "send" ? [Buffer.from("ACK\n"), last] : [last];
    const call =
      kind === "heartbeat" ? client.heartbeat(to, to) : client[kind](to, new Uint8Array(1), {});
    await call.catch((error: unknown) => expectTyped(error, kind));
  });
});

describeWithEmulator("a node with hedgePeers", () => {
  test("after damaged lines and other protocols it serves both kinds, has no internal error, and its own rows are whole", async () => {
    const { sql, startGo, startOwn } = await mixedCluster();
    const errors: unknown[] = [];
    const logger = { ...silentLogger, error: (...line: unknown[]) => void errors.push(line) };
    const node = await startOwn({ logger });
    const { address: go } = startGo();
    const ownRows = () =>
      sql.query("select key, id, value from logtable where starts_with(key, '__hedgerow/')");
    const before = await ownRows();
    const port = Number(node.address.split(":")[1]);
    const namesAddress = (bytes: Uint8Array) =>
      /^(HEY|MEM|SEA) /m.test(Buffer.from(bytes).toString("latin1"));
    await attack(15, async (prng) => {
      if (prng.chance(0.2)) return sendHostile(prng, port);
      const lines = Array.from({ length: 1 + prng.int(4) }, () => {
        const bytes = message(prng);
        const isKept = prng.chance(0.8) && !namesAddress(bytes);
        return join(isKept ? bytes : Buffer.from(lineWithAddress(prng, go)), Buffer.from("\n"));
      });
      const socket = connect({ host: "127.0.0.1", port })
        .on("error", () => {})
        .resume();
      for (const chunk of chunksOf(prng, join(...lines))) socket.write(chunk);
      if (prng.chance(0.2)) socket.resetAndDestroy();
      else await once(socket.end(), "close").catch(() => {}); // the node may reset the connection
    });
    expect(await ask(node.address, putLine("k", "v"))).toBe("ACK");
    const other = await startOwn();
    expect(textOf(await other.send("hi"))).toBe(`send ${node.address} hi`);
    expect(errors).toEqual([]);
    expect(await ownRows()).toEqual(before);
  });
});
