import { expect, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "../../../../src/client/node.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { CASES } from "../../../kit/cluster-suite/cases.ts";
import { clientsOf, runCase } from "../../../kit/cluster-suite/run-cases.ts";
import { expectCode } from "../../../kit/errors.ts";
import { RELEASE_104A0BD9 } from "../../../kit/released.ts";
import { RecordingLogger } from "../../../kit/rpc/nodes.ts";
import { until } from "../../../kit/wait.ts";

/** The cases that need only calls of that release. */
const ITS_CASES =
  /^a put is read|^a watch of a key|^with initial, a watch yields|^a held lock|withLock|whileLocked|^a semaphore|^concurrent updates|^after another write/;

test("at a node of 104a0bd9 a client of connect has that node's calls, and the others fail with not_supported", async () => {
  const folder = await mkdtemp(join(tmpdir(), "hedgerow-connect-"));
  atEnd(() => rm(folder, { recursive: true }));
  const program = [process.execPath, await RELEASE_104A0BD9.extract(folder)];
  const { url, peer } = await serve(folder, ["--shards", "7"], program);
  const cases = Object.entries(CASES).filter(([title]) => ITS_CASES.test(title));
  expect(cases).toHaveLength(10);
  for (const [, check] of cases) await runCase(connect, (tools) => check(clientsOf([url], tools)));

  const logger = new RecordingLogger();
  await using cluster = connect(url, { logger, timeoutMs: 60_000 });
  await cluster.put("k", "stays");
  expect((await cluster.keys({ prefix: "k" })).keys).toContainEqual(
    expect.objectContaining({ key: "k" }),
  );
  expect(await cluster.listMembers()).toMatchObject([{ address: peer }]);
  expect(await cluster.broadcast("hi")).toMatchObject([{ node: peer, data: expect.anything() }]);
  for (const reply of [await cluster.send("hi"), await cluster.sendToOwner("k", "hi")])
    expect(new TextDecoder().decode(reply)).toContain("hi");

  const newer = [
    () => cluster.put("k", "v", { ttl: "5s" }),
    () => cluster.put("k", "v", { ephemeral: true }),
    () => cluster.transaction({ delete: ["k"] }),
    () => cluster.delete("k"),
    () => cluster.purge({ prefix: "k/" }),
    () => cluster.list(),
    () => cluster.watch({ prefix: "k" }).next(),
    () => cluster.mirror("k"),
    () => cluster.schedules(),
    () => cluster.runs("report"),
    () => cluster.runSchedule("report"),
    () => cluster.pauseSchedule("report"),
    () => cluster.resumeSchedule("report"),
    () => cluster.deleteSchedule("report"),
  ];
  for (const call of newer) await expectCode(call(), "not_supported");
  cluster.schedule("report", "30 2 * * *", () => {});
  await until("the warning", () => JSON.stringify(logger.lines).includes("not_supported"));
  expect(await cluster.get("k", { limit: -1 })).toMatchObject([{ value: "stays" }]);
}, 240_000);
