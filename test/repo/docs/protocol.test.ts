import { expect, test } from "bun:test";
import { join } from "node:path";
import { silentLogger } from "../../../src/observe/logger.ts";
import { Process } from "../../kit/cli/process-kit.ts";
import { start } from "../../kit/started.ts";
import { ROOT } from "./manual.ts";

test.skipIf(Bun.which("curl") === null)(
  "curl subscribes and publishes as the page of the protocol shows, at a library's listener without a store",
  async () => {
    const page = await Bun.file(join(ROOT, "docs/reference/protocol.md")).text();
    const block = /\n## Topics\n.*?```sh\n(.*?)```/s.exec(page)?.[1] ?? "";
    const local = "127.0.0.1:0";
    const node = await start({
      store: "none",
      tls: "none",
      address: local,
      http: local,
      logger: silentLogger,
    });
    const commands = block.replaceAll("http://127.0.0.1:9090", node.httpUrl ?? "").split("\n\n");
    const run = (command = "") =>
      new Process([], ROOT, { PATH: process.env.PATH ?? "" }, ["sh", "-ec", command]);
    const subscriber = run(commands[0]);
    await subscriber.waitForOutput(/\{\}/);
    expect(await run(commands[1]).ended()).toBe(0);
    await node.stop();
    expect(await subscriber.ended()).toBe(0);
    expect(subscriber.stdout).toMatch(/\{\}.{5}\{"data":\["aGVsbG8="\]\}.*the node is stopping/s);
  },
);
