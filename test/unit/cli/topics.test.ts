import { expect, test } from "bun:test";
import { runProgram } from "../../../src/cli/program.ts";
import type { Hedgerow } from "../../../src/hedgerow.ts";
import { MAX_TOPIC_MESSAGE_BYTES } from "../../../src/limits.ts";
import { memoryNetwork } from "../../../src/peers/memory-network.ts";
import { cli, cliKit } from "../../kit/cli/cli-kit.ts";
import { start } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";

const startServer = () => start({ store: "none", network: memoryNetwork(), http: "127.0.0.1:0" });

/** Runs `subscribe` until the node has confirmed it. `end` waits for that many lines, and presses Ctrl-C. */
async function subscribe(nodes: readonly Hedgerow[], ...flags: string[]) {
  const servers = nodes.map(({ httpUrl }) => httpUrl).join();
  const { context, written, stop } = cliKit(["subscribe", "room", "--server", servers, ...flags]);
  const ended = runProgram(context);
  await until("the confirmation", () => written.stderr !== "");
  const end = async (lines: number) => {
    await until("all lines", () => written.stdout.split("\n").length > lines);
    stop.abort();
    return { code: await ended, ...written };
  };
  return { written, end };
}

test("subscribe prints a line for each message of publish, and ends with 0 at Ctrl-C", async () => {
  const node = await startServer();
  const [text, json] = [await subscribe([node]), await subscribe([node], "--json")];
  const publish = (argv: readonly string[], stdin?: Uint8Array<ArrayBuffer>) =>
    cli(["publish", ...argv], { HEDGEROW_SERVER: node.httpUrl ?? "" }, stdin);
  expect(await publish(["room", "two\nlines"])).toEqual({ code: 0, stdout: "", stderr: "" });
  await publish(["hall", "elsewhere"]);
  await publish(["room", ""]);
  const binary = await publish(["room", "-", "--json"], new Uint8Array([255]));
  expect(binary.stdout).toBe('{"topic":"room","bytes":1}\n');
  const stderr = "subscribed to room\n";
  expect(await text.end(3)).toEqual({ code: 0, stdout: "two\\nlines\n\n\ufffd\n", stderr });
  const fields = ['"data":"two\\nlines"', '"data":""', '"dataBase64":"/w=="'];
  const stdout = fields.map((field) => `{"gap":false,${field}}\n`).join("");
  expect(await json.end(3)).toEqual({ code: 0, stdout, stderr });
});

test("after its node stops, subscribe continues at the next server with a gap", async () => {
  const nodes = [await startServer(), await startServer()] as const;
  const [text, json] = [await subscribe(nodes), await subscribe(nodes, "--json")];
  await nodes[0].stop();
  await until("both gaps", () => text.written.stderr.includes("gap") && json.written.stdout !== "");
  await nodes[1].publish("room", "after");
  const { stdout, stderr } = await text.end(1);
  expect(stdout).toBe("after\n");
  expect(stderr).toEndWith("\ngap: messages may be missing\n");
  expect((await json.end(2)).stdout).toBe('{"gap":true}\n{"gap":false,"data":"after"}\n');
});

test("with --count, subscribe exits after that many messages, also within a response", async () => {
  const node = await startServer();
  const argv = ["subscribe", "rooms/*", "--count", "2", "--server", node.httpUrl ?? ""];
  const { context, written } = cliKit(argv);
  const ended = runProgram(context);
  await until("the confirmation", () => written.stderr.includes("subscribed"));
  await Promise.all(["1", "2", "3"].map((data) => node.publish("rooms/*", data)));
  expect(await ended).toBe(0);
  expect(written.stdout).toBe("1\n2\n");
  expect(written.stderr).toStartWith("topics have no wildcards");
});

test("without DATA, publish is wrong usage", async () => {
  const environment = { HEDGEROW_SERVER: (await startServer()).httpUrl ?? "" };
  const { code, stderr } = await cli(["publish", "room"], environment, new Uint8Array([104]));
  expect(code).toBe(2);
  expect(stderr).toContain("DATA");
});

test("an empty topic, and too much on stdin, end with one line", async () => {
  const environment = { HEDGEROW_SERVER: (await startServer()).httpUrl ?? "" };
  const tooLarge = new Uint8Array(MAX_TOPIC_MESSAGE_BYTES + 1);
  const ran = [
    await cli(["subscribe", ""], environment),
    await cli(["publish", "", "data"], environment),
    await cli(["publish", "room", "-"], environment, tooLarge),
  ];
  expect(ran.map(({ stderr }) => stderr)).toEqual([
    "hedgerow subscribe: topic is empty: give one\n",
    "hedgerow publish: topic is empty: give one\n",
    "hedgerow publish: stdin is over 262144 bytes: store it, and publish its key (too_large)\n",
  ]);
  expect(ran.map(({ code }) => code)).toEqual([2, 2, 2]);
});
