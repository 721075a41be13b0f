import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Hedgerow } from "../../../src/hedgerow.ts";
import type { HedgerowOptions } from "../../../src/node/options/options.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { until } from "../wait.ts";
import { STALL_PROOF } from "../started.ts";

const text = (data: Uint8Array) => new TextDecoder().decode(data);

async function* echo(messages: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const message of messages) {
    if (text(message) === "fail") throw new Error("asked to fail");
    yield message;
  }
}

/** Nodes in this process with HTTP listeners, and with the handlers that the suite's cases expect. */
export class SuiteCluster implements AsyncDisposable {
  readonly nodes: Hedgerow[] = [];

  private constructor(
    private readonly folder: string,
    private readonly options: HedgerowOptions,
  ) {}

  /** Starts a leader and a follower. */
  static async start(options: HedgerowOptions = {}): Promise<SuiteCluster> {
    const cluster = new SuiteCluster(await mkdtemp(join(tmpdir(), "hedgerow-suite-")), options);
    await cluster.add();
    await cluster.add();
    return cluster;
  }

  get urls(): string[] {
    return this.nodes.map(({ httpUrl }) => httpUrl ?? "");
  }

  async add(options: HedgerowOptions = {}): Promise<Hedgerow> {
    const node = await Hedgerow.start({
      store: `sqlite:${join(this.folder, "hedgerow.db")}`,
      address: "127.0.0.1:0",
      http: "127.0.0.1:0",
      logger: silentLogger,
      shards: 7,
      ...STALL_PROOF,
      onSend: (data) => `leader: ${text(data)}`,
      onKey: (data) => `owner: ${text(data)}`,
      onBroadcast: (data) => `member: ${text(data)}`,
      onStream: echo,
      onStreamBroadcast: echo,
      ...this.options,
      ...options,
    });
    this.nodes.push(node);
    await until("the node knows a leader", () => node.leader !== null);
    return node;
  }

  /** Adds a node whose listener has TLS and a token. */
  async addSecure() {
    const [cert, key, tokenFile] = ["cert", "key", "tokens"].map((name) =>
      join(this.folder, name),
    ) as [string, string, string];
    const names = ["-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1"];
    await Bun.$`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 ${names} -keyout ${key} -out ${cert}`.quiet();
    const token = crypto.randomUUID();
    await writeFile(tokenFile, `rw ${token}\n`, { mode: 0o600 });
    const { httpUrl } = await this.add({
      http: { listen: "127.0.0.1:0", tokenFile, tls: { cert, key } },
    });
    return { url: httpUrl ?? "", ca: await Bun.file(cert).text(), token };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const node of this.nodes.toReversed()) await node.stop();
    await rm(this.folder, { recursive: true });
  }
}
