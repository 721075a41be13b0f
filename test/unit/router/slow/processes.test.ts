import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { createClient } from "../../../../src/client/client.ts";
import type { Fields } from "../../../../src/router/http2/hpack.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { LAST_RELEASE } from "../../../kit/released.ts";
import { freePort } from "../../../kit/ports.ts";
import { until } from "../../../kit/wait.ts";
import {
  connectClient,
  type Side,
  startApplication,
  VERSIONS,
  type Version,
} from "../endpoints.ts";

// Routers in processes of `hedgerow serve`: with signals, and beside the last release.

const PROGRAM = join(import.meta.dir, "../../../../src/main.ts");
const OK: Fields = [[":status", "200"]];

/** A node and its application. The application answers only requests for `/owner`. */
class Pod {
  readonly requests: Side[] = [];
  readonly port = freePort();
  readonly #peerAddress = `127.0.0.1:${freePort()}`;
  readonly #httpAddress = `127.0.0.1:${freePort()}`;
  readonly node: Bun.Subprocess;

  constructor(
    private readonly version: Version,
    folder: string,
    program: string,
    ...flags: string[]
  ) {
    const to = startApplication(version, (side) => {
      if (side.field(":path") !== "/owner") this.requests.push(side);
      else
        side.sendHead(
          [
            [":status", "204"],
            ["x-pod", String(this.port)],
          ],
          null,
        );
    });
    const addresses = ["--peer-addr", this.#peerAddress, "--http-addr", this.#httpAddress];
    const route = [
      "--shards",
      "31",
      "--route",
      `127.0.0.1:${this.port}`,
      "--route-to",
      `127.0.0.1:${to}`,
    ];
    const command = [process.execPath, program, "serve", ...addresses, ...route, ...flags];
    this.node = Bun.spawn(command, { cwd: folder, stderr: "ignore" });
    atEnd(() => this.node.kill("SIGKILL"));
  }

  /** Waits for the placement of two pods, and returns a key of the owner. A key of the first pod alone may still move. */
  async assignedKey(owner: Pod): Promise<string> {
    const client = createClient({ addresses: `http://${this.#httpAddress}`, timeoutMs: 30_000 });
    const { shards } = await until(
      "both pods have shards",
      async () => {
        const { owners } = await client.shards({});
        return owners.length === 2
          ? owners.find(({ address }) => address === owner.#peerAddress)
          : null;
      },
      60_000,
    );
    for (let key = 0; ; key++) {
      if (shards.includes(Number(Bun.hash.xxHash64(`${key}`) % 31n))) return `${key}`;
    }
  }

  /** Waits until this pod's router sends the key to the owner. */
  async untilRouted(owner: Pod, key: string): Promise<void> {
    for (;;) {
      const client = await connectClient(this.version, this.port).catch(() => null);
      client?.sendHead(
        [
          [":method", "GET"],
          [":path", "/owner"],
          ["x-shard-key", key],
        ],
        null,
      );
      await until(() => client?.end !== null);
      client?.abort("close");
      if (client?.field("x-pod") === String(owner.port)) return;
      await Bun.sleep(50);
    }
  }

  /** Begins an upload through this pod, and its response. Resolves when both sides have the first data. */
  async begin(owner: Pod, key: string, framing: "chunks" | "close" = "chunks") {
    await this.untilRouted(owner, key);
    const client = await connectClient(this.version, this.port);
    client.sendHead(
      [
        [":method", "POST"],
        [":path", "/"],
        ["x-shard-key", key],
      ],
      "chunks",
    );
    client.sendData("up");
    await until(() => owner.requests[0]?.body === "up");
    const application = owner.requests.pop() as Side;
    application.sendHead([...OK, ["set-cookie", "a"], ["set-cookie", "b"]], framing);
    application.sendData("down");
    await until(() => client.body === "down");
    return { client, application };
  }
}

describe.each([...VERSIONS])("%s", (version) => {
  test.each([LAST_RELEASE])(
    "routers of $name and of this release relay to each other, also at a move",
    async (release) => {
      const folder = await temporaryFolder();
      const released = new Pod(version, folder, await release.extract(join(folder, "released")));
      const current = new Pod(version, folder, PROGRAM);
      for (const [entry, owner] of [
        [released, current],
        [current, released],
      ] as const) {
        const { client, application } = await entry.begin(owner, await current.assignedKey(owner));
        client.sendEnd([["x-sent", "1"]]);
        await until(() => application.end);
        application.sendEnd([["x-received", "1"]]);
        await until(() => client.end);
        expect(application).toMatchObject({ end: "ended", trailers: [["x-sent", "1"]] });
        expect(client).toMatchObject({ end: "ended", trailers: [["x-received", "1"]] });
        expect(client.heads[0]?.filter(([name]) => name === "set-cookie")).toHaveLength(2);
      }
      const client = await connectClient(version, current.port);
      const key = await current.assignedKey(released);
      await current.untilRouted(released, key);
      client.sendHead(
        [
          [":method", "GET"],
          [":path", "/"],
          ["x-shard-key", key],
        ],
        null,
      );
      await until(() => released.requests.length === 1);
      released.node.kill("SIGTERM");
      await until(() => current.requests.length === 1);
      current.requests[0]?.sendHead([[":status", "204"]], null);
      await until(() => client.end);
      expect(client.field(":status")).toBe("204");
    },
  );

  test("when the owner is killed, clients and application see an abort, also of a response that ends with its connection", async () => {
    const folder = await temporaryFolder();
    const [owner, other] = [new Pod(version, folder, PROGRAM), new Pod(version, folder, PROGRAM)];
    await owner.untilRouted(other, await owner.assignedKey(other));
    const key = await other.assignedKey(owner);
    const requests = [
      await owner.begin(owner, key, "close"),
      await other.begin(owner, key, "close"),
    ];
    const sides = requests.flatMap(Object.values<Side>);
    owner.node.kill("SIGKILL");
    await until(() => sides.every(({ end }) => end));
    expect(sides.map(({ end }) => end)).toEqual(Array(4).fill("aborted"));
  });
});

/** A program with a node of the library, which takes the flags of `serve`. */
const LIBRARY_PROGRAM = `
  import { Hedgerow } from "${join(import.meta.dir, "../../../../src/index.ts")}";
  const flag = (name) => process.argv[process.argv.indexOf(name) + 1];
  const route = { listen: flag("--route"), to: flag("--route-to"), drain: 60_000 };
  await Hedgerow.start({ address: flag("--peer-addr"), shards: 31, route });
`;

test("with a long drain, a response finishes after SIGTERM, beyond the usual limit of a stop", async () => {
  const [forServe, forLibrary] = [await temporaryFolder(), await temporaryFolder()];
  await Bun.write(join(forLibrary, "main.ts"), LIBRARY_PROGRAM);
  const pods = [
    new Pod("HTTP/1.1", forServe, PROGRAM, "--route-drain", "1m"),
    new Pod("HTTP/1.1", forLibrary, "main.ts"),
  ];
  const stop = async (pod: Pod) => {
    const { client, application } = await pod.begin(pod, "any");
    client.sendEnd();
    pod.node.kill("SIGTERM");
    await Bun.sleep(8_500);
    application.sendEnd();
    await until(() => client.end);
    await pod.node.exited;
    return client.end;
  };
  expect(await Promise.all(pods.map(stop))).toEqual(["ended", "ended"]);
});
