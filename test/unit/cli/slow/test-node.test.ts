import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import type { LeaderTerm } from "../../../../src/api/leader.ts";
import { attach, keyState } from "../../../../src/client/node.ts";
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

test("ring-alarm stores the alarm's step before it returns, or says why none ran", async () => {
  const flags = ["--attach", "--shards", "7", "--lease", "60s", "--state-prefix", "games/"];
  const node = startProcess(["test-node", ...flags], await temporaryFolder());
  await until("the node prints a line", () => node.stdout.endsWith("\n"));
  const url = node.stdout.trim();
  const ring = (key: string) => callTestNode(url, "ring-alarm", key);
  const games = keyState({
    initial: { rings: 0 },
    onMessage: (_game, _data, step) => step.setAlarm(3_600_000),
    onAlarm(game, { key }) {
      if (key === "games/bad") throw new Error("no luck");
      game.rings++;
    },
  });
  await using service = await attach(url, { keyStates: { "games/": games } });
  for (const key of ["games/1", "games/22", "games/bad"]) await service.sendToOwner(key, "");

  await callTestNode(url, "revoke-key", "games/1");
  await ring("games/1");
  expect((await service.get("games/1"))[0]?.value).toBe('{"rings":1}');
  for (const key of ["games/1", "games/2", "other"]) {
    await expect(ring(key)).rejects.toMatchObject({ code: "not_found" });
  }
  const failure = { code: "handler_failed", message: expect.stringContaining("no luck") };
  await expect(ring("games/bad")).rejects.toMatchObject(failure);
  await service.put("__alarms/games/1", "{}");
  await expect(ring("games/1")).rejects.toThrow("has failed (the stored alarm is invalid)");

  await service.close();
  await expect(ring("games/22")).rejects.toMatchObject({ code: "no_handler" });
  await expect(ring("games/2")).rejects.toMatchObject({ code: "not_found" });
});

test("with --workers, ring-alarm needs a worker of the key's prefix, and revocations are refused", async () => {
  const node = startProcess(["test-node", "--workers", "--lease", "60s"], await temporaryFolder());
  await until("the node prints a line", () => node.stdout.endsWith("\n"));
  const url = node.stdout.trim();
  const ring = (key: string) => callTestNode(url, "ring-alarm", key);
  const games = keyState({
    initial: { rings: 0 },
    onMessage: (_game, _data, step) => step.setAlarm(3_600_000),
    onAlarm(game, { key }) {
      if (key === "games/bad") throw new Error("no luck");
      game.rings++;
    },
  });
  await expect(ring("games/1")).rejects.toMatchObject({ code: "not_found" });
  await using _other = await attach(url, { keyStates: { "shows/": games } });
  await using service = await attach(url, { keyStates: { "games/": games } });
  for (const key of ["games/1", "games/2", "games/bad"]) await service.sendToOwner(key, "");
  await ring("games/1");
  expect((await service.get("games/1"))[0]?.value).toBe('{"rings":1}');
  for (const key of ["games/1", "other"])
    await expect(ring(key)).rejects.toMatchObject({ code: "not_found" });
  await expect(ring("games/bad")).rejects.toMatchObject({ code: "handler_failed" });
  for (const route of ["revoke-leadership", "revoke-key"] as const) {
    await expect(callTestNode(url, route, "games/1")).rejects.toMatchObject({
      code: "not_supported",
      message: expect.stringContaining("without the option workers"),
    });
  }

  await service.close();
  await expect(ring("games/2")).rejects.toMatchObject({ code: "no_handler" });
  await using _next = await attach(url, { keyStates: { "games/": games } });
  await ring("games/2");
});

test("a node of serve has no routes for tests, so a helper asks for a newer command", async () => {
  const { url } = await serve(await temporaryFolder(), ["--attach", "--shards", "7"]);
  for (const route of ["revoke-leadership", "revoke-key", "ring-alarm", "run-schedule"] as const) {
    await expect(callTestNode(url, route, "a")).rejects.toMatchObject({
      code: "not_supported",
      message: expect.stringContaining("install the client's release"),
    });
  }
});
