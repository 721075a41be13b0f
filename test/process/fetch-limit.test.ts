import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { temporaryFolder } from "../kit/at-end.ts";
import { Process } from "../kit/cli/process-kit.ts";
import { until } from "../kit/wait.ts";
import { BINARY } from "./processes.ts";

const LIMIT = "BUN_CONFIG_MAX_HTTP_REQUESTS";
const CALLBACK = { HEDGEROW_ON_SEND: "http://127.0.0.1:1/unused" };

test.each([
  ["with a callback the binary raises Bun's limit of fetches", CALLBACK, ["1024"]],
  ["without a callback the binary leaves Bun's limit of fetches alone", {}, []],
  [
    "the binary keeps the limit of fetches that the user has set",
    { ...CALLBACK, [LIMIT]: "300" },
    ["300"],
  ],
])("%s", async (_, env, expected) => {
  const listeners = ["--peer-addr", "127.0.0.1:0", "--http-addr", "127.0.0.1:0"];
  const node = new Process(["serve", ...listeners], await temporaryFolder(), env, [BINARY]);
  await until("the node leads", () => /leading/.test(node.stderr));
  // Bun reads the limit only at the start of the process.
  const environment = readFileSync(`/proc/${node.child.pid}/environ`, "utf8").split("\0");
  const limits = environment.filter((variable) => variable.startsWith(`${LIMIT}=`));
  expect(limits).toEqual(expected.map((value) => `${LIMIT}=${value}`));
  node.child.kill("SIGTERM");
  expect(await node.ended()).toBe(0);
});
