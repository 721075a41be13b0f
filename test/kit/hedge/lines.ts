// Lines of hedge's protocol, as its caller sees them. Imports nothing of src.
import { connect } from "node:net";

export const base64 = (text: string) => Buffer.from(text).toString("base64");
export const fromBase64 = (text: string) => Buffer.from(text, "base64").toString();

/** Sends a line on a new connection. Returns the response; null if the connection ends without one. */
export function ask(address: string, line: string): Promise<string | null> {
  const { hostname: host, port } = new URL(`tcp://${address}`);
  return new Promise((resolve) => {
    const socket = connect({ host, port: Number(port) }, () => socket.write(`${line}\n`));
    let received = "";
    socket.setEncoding("latin1").on("data", (chunk: string) => {
      received += chunk;
      if (!chunk.includes("\n")) return;
      resolve(received.slice(0, received.indexOf("\n")));
      socket.destroy();
    });
    socket.on("error", () => resolve(null)).on("close", () => resolve(null));
  });
}

export function putLine(key: string, value: string, flag = ""): string {
  const entry = { key, value, timestamp: "0001-01-01T00:00:00Z" };
  return `PUT ${base64(JSON.stringify(entry))} ${flag}`.trimEnd();
}

export function memberList(addresses: Iterable<string>): string {
  return base64(JSON.stringify(Object.fromEntries([...addresses].sort().map((at) => [at, {}]))));
}

export function membersOf(list: string): string[] {
  return Object.keys(JSON.parse(fromBase64(list)) as object);
}

/** The handlers of both kinds of nodes in tests: `fail` fails, `empty` has an empty reply. */
export function testReply(kind: "send" | "broadcast", address: string, message: string): string {
  if (message === "fail") throw new Error("handler failed");
  return message === "empty" ? "" : `${kind} ${address} ${message}`;
}

type Exchange = readonly [request: string, response: string | null];

/** Responses of hedge v2.2.0 with the handlers of `testReply`, whether it leads or not. */
function memberExchanges(address: string): Exchange[] {
  return [
    ["HEY", "ACK"],
    [`ALL ${base64("grüß\n")}`, `ACK ${base64(`broadcast ${address} grüß\n`)}`],
    ["ALL ", `ACK ${base64(`broadcast ${address} `)}`],
    [`ALL ${base64("empty")}`, "ACK "],
    [`ALL ${base64("fail")}`, base64("handler failed")],
    ["ALL", null],
    ["PUT", null],
  ];
}

/** Responses of hedge v2.2.0 at this address while another node leads, in this order. */
export function followerExchanges(address: string, leader: string): Exchange[] {
  return [
    ...memberExchanges(address),
    ["LDR", ""],
    [putLine("k", "v"), ""],
    [`SND ${base64("hello")}`, base64("hedge: no leader available")],
    [`MEM ${memberList([address, leader])}`, "ACK"],
  ];
}

/** Responses of hedge v2.2.0 at this address while it leads alone, in this order. The callers must respond to pings. */
export function leaderExchanges(address: string, a: string, b: string): Exchange[] {
  const failed = (text: string) => `ACK ${base64(text)}`;
  return [
    ...memberExchanges(address),
    ["LDR", "ACK"],
    [putLine("k", "ä b\n"), "ACK"],
    [putLine("k", "", "noappend"), "ACK"],
    [`SND ${base64("hello")}`, `ACK ${base64(`send ${address} hello`)}`],
    [`SND ${base64("empty")}`, "ACK "],
    [`SND ${base64("fail")}`, base64("handler failed")],
    [`HEY ${a}`, memberList([address, a])],
    [`SEA unknown ${a}`, failed("0:unknown not found")],
    [`SEM größe 1 ${a}`, "ACK"],
    [`SEM größe 1 ${b}`, "ACK"],
    [`SEM größe 2 ${b}`, failed("semaphore already exists with a different limit")],
    [`SEA größe ${a}`, "ACK"],
    [`SEA größe ${a}`, failed("0:already acquired")],
    [`SEA größe ${b}`, failed("1:hedge/semaphore: semaphore full")],
    [`SER größe ${b}`, "ACK"],
    [`SER größe ${a}`, "ACK"],
    // A semaphore that was full ends with its last permit.
    [`SEM größe 2 ${b}`, "ACK"],
    [`SEA größe ${b}`, "ACK"],
    [`SER größe ${b}`, "ACK"],
    [`SEM größe 3 ${a}`, failed("semaphore already exists with a different limit")],
  ];
}

/** Sends the requests one after the other. Returns them with the responses that they got. */
export async function replay(address: string, exchanges: readonly Exchange[]): Promise<Exchange[]> {
  const seen: Exchange[] = [];
  for (const [request] of exchanges) seen.push([request, await ask(address, request)]);
  return seen;
}
