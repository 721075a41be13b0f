import { expect, test } from "bun:test";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { runProgram } from "../../../src/cli/program.ts";
import { connect } from "../../../src/client/index.ts";
import { cliKit } from "../../kit/cli/cli-kit.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { freePort } from "../../kit/ports.ts";
import { ANY_PORTS, serve, startProcess } from "../../kit/cli/serve-kit.ts";
import { expectWithin, realTimeTests, Stopwatch } from "../../kit/real-time.ts";
import { withServer } from "./server-kit.ts";

test.each(["--http-addr", "--peer-addr"])(
  "serve with a busy port in %s names the flag, exits with 1 and listens nowhere",
  async (flag) => {
    using busy = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
    const http = `127.0.0.1:${freePort()}`;
    const folder = await testFolder();
    const flags = ["--http-addr", http, flag, `127.0.0.1:${busy.port}`];
    const process = startProcess(["serve", ...ANY_PORTS, ...flags], folder);
    expect(await process.ended()).toBe(1);
    const line = new RegExp(`^hedgerow serve: ${flag} \\S+ (port \\d+ )?is in use: .+\\n$`, "m");
    expect(process.stderr).toMatch(line);
    await expect(fetch(`http://${http}/livez`)).rejects.toThrow();
    if (flag === "--http-addr") expect(await readdir(folder)).toEqual([]);
  },
);

test("a signal that comes before the start ends serve", async () => {
  const store = `sqlite:${join(await testFolder(), "x.db")}`;
  const { context, stop } = cliKit(["serve", ...ANY_PORTS, "--store", store]);
  stop.abort();
  expect(await runProgram(context)).toBe(0);
});

test.each(["SIGTERM", "SIGINT", "SIGHUP"] as const)("%s ends serve with 0", async (signal) => {
  const { process } = await serve(await testFolder());
  process.child.kill(signal);
  expect(await process.ended()).toBe(0);
  expect(process.stderr).toContain("stopping");
  expect(process.stdout).toBe("");
});

realTimeTests(60_000)("a client command exits at once after its output", async () => {
  const folder = await testFolder();
  await withServer({}, async (url) => {
    const command = startProcess(["leader", "--server", url], folder);
    await until("the output", () => command.stdout !== "");
    const stopwatch = new Stopwatch();
    expect(await command.ended()).toBe(0);
    // main.ts ends a process with leaked handles after 3 s.
    expectWithin("the exit", stopwatch.read(), 2_500);
  });
});

test("from SIGTERM on a node is not ready, although it serves during its shutdown delay", async () => {
  const { process, url } = await serve(await testFolder(), ["--shutdown-delay", "10m"]);
  process.child.kill("SIGTERM");
  await process.waitForOutput(/stopping/);
  for (const probe of ["/readyz", "/servingz"]) {
    const response = await fetch(url + probe);
    expect([response.status, await response.text()]).toEqual([503, "the node is stopping\n"]);
  }
  expect((await fetch(`${url}/livez`)).status).toBe(200);
  await using client = connect(url);
  await client.put("k", "v");
});

test("serve acknowledges no message or stream that no service gets, but its demo routes reply at every node", async () => {
  const folder = await testFolder();
  const start = async () => {
    const flags = [...ANY_PORTS, "--shards", "3", "--lease", "60s"];
    const [, url = ""] = await startProcess(["serve", ...flags], folder).waitForOutput(
      /serving.*?(http:\S+)/,
    );
    await until("the node is ready", async () => (await fetch(`${url}/readyz`)).ok);
    return url;
  };
  for (const url of [await start(), await start()]) {
    await using client = connect(url);
    const refused = { code: "no_handler", message: expect.stringContaining("--attach") };
    await expect(client.send("x")).rejects.toMatchObject(refused);
    await expect(client.sendToOwner("k", "x")).rejects.toMatchObject(refused);
    await expect(Array.fromAsync(client.streamToLeader(["x"]))).rejects.toMatchObject(refused);
    const failures = [{ error: refused }, { error: refused }];
    expect(await client.broadcast("x")).toMatchObject(failures);
    expect(await Array.fromAsync(client.streamBroadcast(["x"]))).toMatchObject(failures);

    const post = async (path: string) =>
      (await fetch(`${url}${path}`, { method: "POST", body: "x" })).text();
    expect(await post("/send")).toContain("received the message [x]");
    expect((await post("/broadcast")).match(/received the broadcast message/g)).toHaveLength(2);
    expect([await post("/streamsend"), await post("/streambroadcast")]).toEqual(["OK\n", "OK\n"]);
  }
});

test("the demo endpoints reply in the node's name, and no level logs a value", async () => {
  const folder = await testFolder();
  const { process, url } = await serve(folder, ["--log-level", "debug", "--log-format", "json"]);
  const reply = async (path: string, body: string) =>
    (await fetch(`${url}${path}`, { method: "POST", body })).text();
  expect(await reply("/put", "k s3cret")).toMatch(/^put: sender=.+, key=k, value=s3cret\n$/);
  expect(await reply("/get", "k")).toContain("value=[{Key:k Value:s3cret Timestamp:");
  expect(await reply("/send", "s3cret")).toMatch(
    /^sender=(.+), reply=leader \[\1\/127\.0\.0\.1:\d+\] received the message \[s3cret\] on \S+Z\n$/,
  );
  expect(await reply("/broadcast", "s3cret")).toMatch(
    /^broadcast: sender=(.+), reply=node \[\1\/127\.0\.0\.1:\d+\] received the broadcast message \[s3cret\] on \S+Z\n$/,
  );
  expect(await reply("/put", "s3cret")).not.toContain("value=");

  process.child.kill("SIGTERM");
  await process.ended();
  const lines = process.stderr.trimEnd().split("\n");
  const messages = lines.map((line) => (JSON.parse(line) as { message: string }).message);
  expect(messages.filter((message) => message === "http request").length).toBeGreaterThan(4);
  expect(process.stderr).not.toContain("s3cret");
});
