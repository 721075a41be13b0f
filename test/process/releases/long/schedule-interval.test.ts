import { expect, test } from "bun:test";
import { dirname, join } from "node:path";
import { connect } from "../../../../src/client/node.ts";
import type { LogFields } from "../../../../src/index.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { type Release, RELEASE_57A2479A, RELEASE_91C23CB3 } from "../../../kit/released.ts";
import { start } from "../../../kit/started.ts";
import { until } from "../../../kit/wait.ts";

const NEW_YEAR = "0 0 1 1 *";

/** Starts nodes of today and of the release on one database. `warnings` has the lines of all of them. */
async function clusterWith(release: Release) {
  const folder = await testFolder();
  const released = join(dirname(await release.extract(join(folder, "old"))), "index.ts");
  const { Hedgerow }: typeof import("../../../../src/index.ts") = await import(released);
  const warnings: string[] = [];
  const warn = (message: string, fields: LogFields = {}) =>
    void warnings.push(`${message}: ${fields.error}`);
  const logger = { debug() {}, info() {}, warn, error: warn };
  const config = (http = "127.0.0.1:0") => {
    const address = `127.0.0.1:${freePort()}`;
    return { store: `sqlite:${folder}/hedgerow.db`, lease: "60s", logger, address, http };
  };
  return {
    logger,
    warnings,
    untilWarned: (text: string) => until(text, () => warnings.some((line) => line.includes(text))),
    startOlder: (http?: string) => Hedgerow.start(config(http)),
    startCurrent: (http?: string) => start(config(http)),
  };
}

test("@every waits for the update from 0.5.0, and a rollback keeps its history and its pause", async () => {
  const { warnings, untilWarned, startOlder, startCurrent } = await clusterWith(RELEASE_91C23CB3);
  await using old = await startOlder();
  old.schedule("job", NEW_YEAR, () => {});
  await old.runSchedule("job");
  const current = await startCurrent();
  await until("both have joined", () => current.members().length === 2);
  const times: number[] = [];
  const every = ({ time }: { time: Date }) => void times.push(time.getTime());
  current.schedule("job", "@every 1s", every);
  await untilWarned(`update or stop ${old.address}`);
  expect(await old.schedules()).toMatchObject([{ cron: NEW_YEAR }]);
  expect(times).toEqual([]);
  await old.stop();
  await until("two runs", () => times.length >= 2);

  // An older node that joins later, and declares nothing, changes nothing.
  await using rolledBack = await startOlder();
  expect(await rolledBack.schedules()).toMatchObject([{ cron: "00 00 29 02 *" }]);
  const count = times.length;
  await until("two more runs", () => times.length >= count + 2);
  const { pausedAt } = await rolledBack.pauseSchedule("job");
  expect(await current.schedules()).toMatchObject([{ cron: "@every 1s", pausedAt }]);
  await current.stop();

  const history = await rolledBack.runs("job");
  expect(history.filter(({ outcome }) => outcome === "ok").length).toBeGreaterThan(3);
  expect(() => rolledBack.schedule("job", "@every 1s", every)).toThrow("@every is not supported");
  rolledBack.schedule("job", NEW_YEAR, () => {});
  await until("its expression", async () => (await rolledBack.schedules())[0]?.cron === NEW_YEAR);
  expect(await rolledBack.schedules()).toMatchObject([{ pausedAt }]);
  expect(await rolledBack.runs("job")).toEqual(expect.arrayContaining(history));

  const again = await startCurrent();
  expect(await again.schedules()).toMatchObject([{ cron: NEW_YEAR, pausedAt }]);
  again.schedule("job", "@every 1s", every);
  await rolledBack.stop();
  await again.resumeSchedule("job");
  const before = times.length;
  await until("runs after the second update", () => times.length >= before + 2);
  expect(new Set(times).size).toBe(times.length);
  expect(warnings.filter((line) => line.includes("repaired"))).toEqual([]);
}, 240_000);

test.each([RELEASE_57A2479A, RELEASE_91C23CB3].map((release) => [release.name, release] as const))(
  "a client's @every waits at a node of %s, then beside it, and begins after the update",
  async (_, release) => {
    const { logger, untilWarned, startOlder, startCurrent } = await clusterWith(release);
    const http = `127.0.0.1:${freePort()}`;
    await using served = await startOlder(http);
    await using last = await startOlder();
    const times: Date[] = [];
    await using client = connect(`http://${http}`, { logger });
    client.schedule("job", "@every 1s", ({ time }) => void times.push(time));
    await untilWarned("need nodes of release 0.6.0");
    await served.stop();
    const current = await startCurrent(http);
    await untilWarned(`waits for the update of older members`);
    await untilWarned(`a schedule cannot run: trying again: "@every 1s" does not apply`);
    expect([times, await current.schedules()]).toEqual([[], []]);
    await last.stop();
    await until("two runs", () => times.length >= 2);
  },
  240_000,
);
