import { expect } from "bun:test";
import { hostname } from "node:os";
import { connect } from "../../../src/client/index.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { until } from "../../kit/wait.ts";
import { testProgram } from "./test-program.ts";

const PAGE = "docs/operate/from-hedge.md";

/** A time in RFC 3339, or as Go prints it. */
const TIME = /\d{4}-\d\d-\d\d(T[\d:]{8}Z| [\d:.]+ \+0000 UTC)/g;

testProgram(PAGE, "attach", "leads, replies, and knows the members", async (page) => {
  const { url } = await serve(page.folder, ["--attach"]);
  const program = await page.start({ url });
  for (const line of ["members: 1", "tenant-1 is here: true", "leader here: true"]) {
    await until(line, () => program.stdout.includes(`${line}\n`), 60_000);
  }
  await using cluster = connect([url]);
  const text = (data: Uint8Array) => new TextDecoder().decode(data);
  expect(text(await cluster.send("Ada"))).toBe("hello Ada");
  expect((await cluster.get("greeted"))[0]?.value).toBe("Ada");
  const replies = await cluster.broadcast("news");
  expect(replies.map((reply) => "data" in reply && text(reply.data))).toEqual(["broadcast news"]);
  await page.stop(program);
});

testProgram(PAGE, "demo", "beside two nodes, each endpoint has hedge's text", async (page) => {
  const startPod = async () => {
    const { url, peer } = await serve(page.folder, ["--attach"]);
    const port = freePort();
    const program = await page.start({ url, port });
    const post = async (path: string, body = "") => {
      const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: "POST", body });
      return `${response.status} ${(await response.text()).replace(TIME, "TIME")}`;
    };
    await until("the demo listens", () => post("/").then(Boolean, () => false), 60_000);
    return { peer, program, post };
  };
  const first = await startPod();
  const host = hostname();
  const received = (peer: string, what: string) => `[${host}/${peer}] received the ${what} on TIME`;
  const fromLeader = (message: string) =>
    `200 sender=${host}, reply=leader ${received(first.peer, `message [${message}]`)}\n`;
  expect(await first.post("/send")).toBe(fromLeader("hello"));
  const { peer, program, post } = await startPod();
  const peers = [first.peer, peer];
  expect(await post("/send", "hi")).toBe(fromLeader("hi"));

  expect(await post("/put", "k a b")).toBe(`200 put: sender=${host}, key=k, value=a b\n`);
  expect(await post("/put", "k")).toStartWith("400 invalid msg format");
  expect([await first.post("/get", "k"), await post("/get", "none")]).toEqual([
    `200 get: sender=${host}, key=k, value=[{Key:k Value:a b Timestamp:TIME}]\n`,
    `200 get: sender=${host}, key=none, value=[]\n`,
  ]);

  const broadcast = async () => (await post("/broadcast")).slice(4, -1).split("\n").sort();
  await until("both nodes are members", async () => (await broadcast()).length === 2);
  const what = "broadcast message [hello]";
  expect(await broadcast()).toEqual(
    peers.map((each) => `broadcast: sender=${host}, reply=node ${received(each, what)}`).sort(),
  );

  for (const path of ["/streamsend", "/streambroadcast", "/sos?name=a"]) {
    expect(await post(path), path).toBe("200 OK\n");
  }
  await page.stop(program);
  const replies = peers.flatMap((each) => [1, 2].map((n) => `${each}: reply: ${n}_${host}`));
  expect(program.stdout.trimEnd().split("\n").sort()).toEqual(
    ["reply: one", "reply: two", ...replies].sort(),
  );
  await page.stop(first.program);
});
