import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { temporaryFolder } from "../kit/at-end.ts";
import { Process } from "../kit/cli/process-kit.ts";
import { until } from "../kit/wait.ts";
import { BINARY } from "./processes.ts";

const LIMIT = "BUN_CONFIG_MAX_HTTP_REQUESTS";

test.each([
  ["the binary raises Bun's limit of fetches", {}, "1024"],
  ["the binary keeps the limit of fetches that the user has set", { [LIMIT]: "300" }, "300"],
])("%s", async (_, env, expected) => {
  const listeners = ["--peer-addr", "127.0.0.1:0", "--http-addr", "127.0.0.1:0"];
  const node = new Process(["serve", ...listeners], await temporaryFolder(), env, [BINARY]);
  await until("the node leads", () => /leading/.test(node.stderr));
  // Bun reads the limit only at the start of the process.
  const environment = readFileSync(`/proc/${node.child.pid}/environ`, "utf8").split("\0");
  expect(environment).toContain(`${LIMIT}=${expected}`);
  node.child.kill("SIGTERM");
  expect(await node.ended()).toBe(0);
});
