// Tokens that are removed from a node's file while streams with them are open.
import { expect } from "bun:test";
import { rename, writeFile } from "node:fs/promises";
import { connect } from "node:http2";
import { join } from "node:path";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { expectWithin, realTimeTests, timeUntil } from "../kit/real-time.ts";
import { Cluster, freePlaces, type Node } from "./processes.ts";
import { until } from "../kit/wait.ts";

/** The file is read again every second. */
const WITHIN_MS = 4_000;
const testInRealTime = realTimeTests(120_000);
const PROTOCOLS = ["http", "grpc"] as const;
type Protocol = (typeof PROTOCOLS)[number];

/** Ends of streams in the words of each protocol. */
const UNAUTHENTICATED = { http: "unauthenticated", grpc: "16" };
const PERMISSION_DENIED = { http: "permission_denied", grpc: "7" };

/** Tokens, and how their streams end after the change of the file: one removed, one made read-only, one kept. */
const REMOVED = { token: "removed-0123456789abcdef", endOf: () => UNAUTHENTICATED };
const READ_ONLY = {
  token: "read-only-0123456789abcdef",
  endOf: (method: string) => (method.startsWith("Watch") ? null : PERMISSION_DENIED),
};
const KEPT = { token: "kept-0123456789abcdef", endOf: () => null };
type Client = typeof REMOVED | typeof READ_ONLY | typeof KEPT;

/** Methods whose requests go on while the stream is open, and methods that send nothing until then. */
const WITH_OPEN_REQUEST = ["StreamToLeader", "SpillWrite"];
const SILENT = ["WatchLog", "SpillWrite"];

/** A stream of messages in JSON or protobuf. */
class Stream {
  /** Connect's code, gRPC's number, or "cut"; null while the stream is open. */
  end: string | null = null;
  /** The end after the change of the file. */
  readonly expected: string | null;
  isAnswered = false;

  constructor(
    node: Node,
    private readonly protocol: Protocol,
    { token, endOf }: Client,
    readonly method: string,
    request: object | Uint8Array,
  ) {
    this.expected = endOf(method)?.[protocol] ?? null;
    const isBinary = request instanceof Uint8Array;
    const session = connect(protocol === "http" ? node.url : `http://${node.grpc}`);
    atEnd(() => session.destroy());
    session.on("error", () => {}); // its stream ends
    const stream = session.request({
      ":method": "POST",
      ":path": `/hedgerow.v1.HedgerowService/${method}`,
      "content-type": `application/${protocol === "http" ? "connect" : "grpc"}+${isBinary ? "proto" : "json"}`,
      authorization: `Bearer ${token}`,
      te: "trailers",
    });
    stream.on("error", () => {}); // "close" follows
    stream.on("trailers", (trailers) => (this.end = String(trailers["grpc-status"])));
    stream.on("data", (chunk: Buffer) => {
      this.isAnswered = true;
      const code = /"error":\{"code":"(\w+)"/.exec(chunk.toString())?.[1];
      if (code !== undefined) this.end = code;
    });
    stream.on("close", () => (this.end ??= "cut"));
    const message = isBinary ? request : Buffer.from(JSON.stringify(request));
    const head = Buffer.alloc(5);
    head.writeUInt32BE(message.length, 1);
    stream.write(Buffer.concat([head, message]));
    if (!WITH_OPEN_REQUEST.includes(method)) stream.end();
  }

  toString(): string {
    return `${this.protocol} ${this.method}`;
  }
}

testInRealTime(
  "when a token is removed from the file, its streams end, and others stay",
  async () => {
    const file = join(await temporaryFolder(), "tokens");
    /** Replaces the file, as Kubernetes does when a Secret changes. */
    const list = async (...lines: string[]) => {
      await writeFile(`${file}.new`, lines.join("\n"), { mode: 0o600 });
      await rename(`${file}.new`, file);
    };
    await list(`rw ${KEPT.token}`, `rw ${REMOVED.token}`, `rw ${READ_ONLY.token}`);
    const flags = ["--client-token-file", file];
    await using cluster = await Cluster.start({
      places: freePlaces(1, { grpc: true }),
      flags,
      lease: "60s",
    });
    const [node] = cluster.nodes as [Node];
    await until("the node is ready", () =>
      fetch(`${node.url}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );

    const streams = PROTOCOLS.flatMap((protocol) =>
      [REMOVED, READ_ONLY, KEPT].flatMap((client) => {
        const name = `${protocol}-${client.token}`;
        const requests: [string, object | Uint8Array][] = [
          ["WatchMembers", {}],
          ["WatchMembers", new Uint8Array()],
          ["StreamToLeader", { data: "aGk=" }],
          ["WatchLog", { key: `${name}-none` }],
          ["SpillWrite", { name }],
        ];
        return requests.map((each) => new Stream(node, protocol, client, ...each));
      }),
    );
    const answering = streams.filter(({ method }) => !SILENT.includes(method));
    await until("the streams flow", () => answering.every(({ isAnswered }) => isAnswered));
    expect(streams.filter(({ end }) => end !== null).map(String)).toEqual([]);

    await list(`rw ${KEPT.token}`, `ro ${READ_ONLY.token}`);
    const ending = streams.filter(({ expected }) => expected !== null);
    const took = await timeUntil("their streams have ended", () =>
      ending.every(({ end }) => end !== null),
    );
    const ends = streams.map((stream) => `${stream}: ${stream.end}`);
    expect(ends).toEqual(streams.map((stream) => `${stream}: ${stream.expected}`));
    expectWithin("their streams have ended", took, WITHIN_MS);
  },
);
