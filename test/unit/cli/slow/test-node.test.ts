import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import type { LeaderTerm } from "../../../../src/api/leader.ts";
import { attach } from "../../../../src/client/node.ts";
import { callTestNode } from "../../../../src/testing/test-node-call.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { serve, startProcess } from "../../../kit/cli/serve-kit.ts";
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

test("a revocation ends a grant and its fence before it returns, and a new token follows", async () => {
  const flags = ["--attach", "--shards", "7", "--lease", "60s"];
  const node = startProcess(["test-node", ...flags], await temporaryFolder());
  await until("the node prints a line", () => node.stdout.endsWith("\n"));
  const url = node.stdout.trim();
  await using service = await attach(url);
  const grantOf = {
    "revoke-leadership": () => new Promise<LeaderTerm>((resolve) => service.whileLeader(resolve)),
    "revoke-key": () => new Promise<LeaderTerm>((resolve) => service.whileOwner("a", resolve)),
  };
  for (const route of ["revoke-leadership", "revoke-key"] as const) {
    await expect(callTestNode(url, route, "a")).rejects.toMatchObject({ code: "not_found" });
    const { name, token, signal } = await grantOf[route]();
    await callTestNode(url, route, "a");
    expect(signal.aborted).toBe(true);
    const put = service.put("a", "b", { fence: { name, token } });
    await expect(put).rejects.toMatchObject({ code: "fenced" });
    expect(Number((await grantOf[route]()).token)).toBeGreaterThan(Number(token));
  }
});

test("a node of serve has no routes for tests, so a helper asks for a newer command", async () => {
  const { url } = await serve(await temporaryFolder(), ["--attach", "--shards", "7"]);
  for (const route of ["revoke-leadership", "revoke-key", "run-schedule"] as const) {
    await expect(callTestNode(url, route, "a")).rejects.toMatchObject({
      code: "not_supported",
      message: expect.stringContaining("install release 0.6.0"),
    });
  }
});
