import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { temporaryFolder } from "../../../kit/at-end.ts";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { startProcess } from "../../../kit/cli/serve-kit.ts";
import { until } from "../../../kit/wait.ts";

const ENDS: Readonly<Record<string, (child: Process["child"]) => unknown>> = {
  "the end of stdin": ({ stdin }) => stdin.end(),
  "a line on stdin": ({ stdin }) => [stdin.write("\n"), stdin.flush()],
  SIGTERM: (child) => child.kill("SIGTERM"),
};

test.each(Object.keys(ENDS))("after %s a test node stops and deletes its files", async (end) => {
  const folder = await temporaryFolder();
  const variables = { HEDGEROW_STORE: "sqlite:real.db", HEDGEROW_LEASE: "x", HEDGEROW_STOR: "" };
  const node = startProcess(["test-node"], folder, variables);
  await until("the node prints a line", () => node.stdout.endsWith("\n"));
  expect((await fetch(`${node.stdout.trim()}/readyz`)).status).toBe(200);
  expect(readdirSync(folder)).toEqual([expect.stringContaining("hedgerow-test-node-")]);

  ENDS[end]?.(node.child);
  expect([await node.ended(), node.stderr, readdirSync(folder)]).toEqual([0, "", []]);
});

test("a test node whose stdin ends during its start leaves no files", async () => {
  const folder = await temporaryFolder();
  const node = startProcess(["test-node"], folder);
  await node.child.stdin.end();
  expect([await node.ended(), node.stderr, readdirSync(folder)]).toEqual([0, "", []]);
});

test("a test node that cannot start prints its error and no URL, and leaves no files", async () => {
  const folder = await temporaryFolder();
  const node = startProcess(["test-node", "--client-token-file", "missing"], folder);
  expect([await node.ended(), node.stdout, readdirSync(folder)]).toEqual([2, "", []]);
  expect(node.stderr).toStartWith("hedgerow test-node: --client-token-file missing");
});
