// Nodes with a route and a service each, and clients that send exact bytes in both versions of HTTP.
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import type { Hedgerow } from "../../../src/hedgerow.ts";
import type { HedgerowOptions } from "../../../src/node/options/options.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { freePort } from "../../kit/ports.ts";
import { until } from "../../kit/wait.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";

export type RouteOptions = Omit<NonNullable<HedgerowOptions["route"]>, "listen" | "to">;

export interface Pod {
  readonly node: Hedgerow;
  /** Port of the route. */
  readonly port: number;
  readonly warnings: readonly string[];
}

export const SHARDS = 31;

export const newStore = async () => `sqlite:${await temporaryFolder()}/test.db`;

export async function startPod(store: string, to: number, options: RouteOptions): Promise<Pod> {
  const port = freePort();
  const warnings: string[] = [];
  const node = await start({
    store,
    address: "127.0.0.1:0",
    tls: "none",
    shards: SHARDS,
    ...STALL_PROOF,
    route: { listen: `127.0.0.1:${port}`, to: `127.0.0.1:${to}`, ...options },
    logger: { ...silentLogger, warn: (message) => void warnings.push(message) },
  });
  return { node, port, warnings };
}

/** Starts a service for both versions of HTTP. Returns its port. */
export function startService(fetch: (request: Request) => Response | Promise<Response>): number {
  const service = Bun.serve({ port: 0, hostname: "127.0.0.1", http2: true, fetch });
  atEnd(() => void service.stop(true));
  return service.port as number;
}

/** The value of a metric, such as `name{label="a"}`; NaN if the node has none. */
export async function metricOf({ node }: Pod, name: string): Promise<number> {
  const lines = (await node.metrics()).split("\n");
  return Number(lines.find((line) => line.startsWith(`${name} `))?.slice(name.length));
}

/** Resolves when each pod owns keys, and all pods agree on the owners. */
export async function keysShared(pods: readonly Pod[]): Promise<void> {
  const keys = Array.from({ length: 10 * SHARDS }, (_, key) => `${key}`);
  const holderOf = (key: string) => pods.find(({ node }) => node.owned(key) !== null)?.node.address;
  const isAgreed = (key: string) =>
    pods.every(({ node }) => (node.ownerOf(key)?.address ?? null) === holderOf(key));
  const isShared = () => keys.every(isAgreed) && new Set(keys.map(holderOf)).size === pods.length;
  await until("the pods share the keys", isShared);
}

export interface RawRequest {
  readonly path?: string;
  readonly host?: string;
  /** Values are sent in UTF-8. A list is sent as repeated fields. */
  readonly headers?: Readonly<Record<string, string | string[]>>;
}

/** Clients that return the status and the body of a response. */
export const CLIENTS = { "HTTP/1.1": getByHttp1, "HTTP/2": getByHttp2 };

async function getByHttp1(port: number, request: RawRequest): Promise<string> {
  const { path = "/", host = "service", headers = {} } = request;
  const lines = Object.entries(headers).flatMap(([name, values]) =>
    [values].flat().map((value) => `${name}: ${value}\r\n`),
  );
  const socket = connect(port, "127.0.0.1");
  socket.write(
    `GET ${path} HTTP/1.1\r\nHost: ${host}\r\n${lines.join("")}Connection: close\r\n\r\n`,
  );
  const response = Buffer.concat(await socket.toArray()).toString();
  return `${response.slice(9, 12)} ${response.slice(response.indexOf("\r\n\r\n") + 4).trim()}`;
}

async function getByHttp2(port: number, request: RawRequest): Promise<string> {
  const { path = "/", host = "service", headers = {} } = request;
  const bytesOf = (text: string) => Buffer.from(text).toString("latin1");
  const fields = Object.entries(headers).map(([name, values]) => [
    name.toLowerCase(),
    [values].flat().map(bytesOf),
  ]);
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  atEnd(() => session.destroy());
  const stream = session.request({
    ":path": path,
    ":authority": host,
    ...Object.fromEntries(fields),
  });
  const status = new Promise((resolve) =>
    stream.on("response", (head) => resolve(head[":status"])),
  );
  const body = Buffer.concat(await stream.end().toArray()).toString();
  session.close();
  return `${await status} ${body.trim()}`;
}
