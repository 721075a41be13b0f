// Errors, the log, `status` and `doctor` say which process lacks which handler.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { keyState, silentLogger } from "../../src/index.ts";
import { cli } from "../kit/cli/cli-kit.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { type ServedNode, serve } from "../kit/cli/serve-kit.ts";
import { start } from "../kit/started.ts";
import { until } from "../kit/wait.ts";
import { STATE_FLAGS, serviceNode, startService } from "./differing-services.ts";

const run = ({ url }: ServedNode, ...words: string[]) => cli(words, { HEDGEROW_SERVER: url });

/** Waits for a command's output to match all patterns, since a busy member may miss a report. */
function untilSays(node: ServedNode, command: string, ...patterns: string[]) {
  return until(`${command} says ${patterns}`, async () => {
    const ran = await run(node, command);
    return patterns.every((pattern) => new RegExp(pattern, "m").test(ran.stdout)) ? ran : null;
  });
}

/** The error of the first key under the prefix whose owner lacks the handler. */
function noHandlerError(node: ServedNode, prefix: string): Promise<string> {
  let key = 0;
  return until("a key's owner has no handler", async () => {
    const { stderr } = await run(node, "send", "--key", `${prefix}${key++}`, "hello");
    return stderr.includes("no handler") ? stderr : null;
  });
}

test("a second service on another node is named in errors, the log, status and doctor", async () => {
  const folder = await testFolder();
  const first = await serviceNode(folder);
  const orders = await startService(folder, first, "orders/");
  const second = await serviceNode(folder);
  const shows = await startService(folder, second, "shows/");

  const gaps = [
    `${shows} lacks the handler of "orders/", which ${orders} has: two services .*--lock-name`,
    `${orders} lacks the handler of "shows/", which ${shows} has: two services .*--lock-name`,
  ];
  await untilSays(second, "status", ...gaps.map((gap) => `^warning +${gap}`));
  const doctor = await untilSays(second, "doctor", ...gaps.map((gap) => `^FAIL +handlers +${gap}`));
  expect(doctor.code).toBe(1);
  expect(await noHandlerError(second, "shows/")).toMatch(
    new RegExp(
      `${orders} has no handler for the state prefix "shows/", only for "orders/": .*before the senders.*--lock-name`,
    ),
  );
  // A new member brings the leader's next check forward, in case the last one came before the second service.
  await serve(folder, ["--passive"]);
  await first.process.waitForOutput(
    /warn.*unrelated handlers.*lacks the handler of .*--lock-name/i,
  );
});

test("two services on one node are named, although one only stands by", async () => {
  const folder = await testFolder();
  const node = await serviceNode(folder);
  const orders = await startService(folder, node, "orders/");
  const shows = await startService(folder, node, "shows/");
  await untilSays(
    node,
    "doctor",
    `^FAIL +handlers +${orders} lacks .*"shows/", which ${shows} has`,
  );
  expect(await noHandlerError(node, "shows/")).toMatch(new RegExp(`${orders} .*--lock-name`));
  await node.process.waitForOutput(/standby process has other handlers.*--lock-name/);
});

test("a rollout of a prefix or a version is only a note, in the library and behind --on-key", async () => {
  const folder = await testFolder();
  using service = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => Response.json({}) });
  const store = `sqlite:${join(folder, "cluster.db")}`;
  const flags = ["--on-key", service.url.href, "--state-version", "orders/=2", "--store", store];
  const node = await serve(folder, [...STATE_FLAGS, ...flags]);
  const program = await start({
    store,
    address: "127.0.0.1:0",
    lease: "60s",
    shards: 251,
    keyStates: { "orders/": keyState({ initial: {}, onMessage() {}, onAlarm() {} }) },
    logger: silentLogger,
  });
  const gap = `${program.address} lacks version 2 of "orders/" \\(in place of 1\\) and the handler of "shows/", which .*${node.peer} has: in a rollout`;
  await untilSays(node, "status", `^note +.*${gap}`);
  await untilSays(node, "doctor", `^warn +handlers +.*${gap}`);
  expect(await noHandlerError(node, "shows/")).toContain(
    `${program.address} has no handler for the state prefix "shows/", only for "orders/"`,
  );
});
