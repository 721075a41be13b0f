// Today's node opens the data of each release. The tests run at once, since they mostly wait for a crashed writer's leases.
import { describe, expect, test } from "bun:test";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { failureOf } from "../../kit/wait.ts";
import { type CheckName, CHECKS, expectWhole, livingKeys, openDump } from "./checks.ts";
import {
  dumpedVersions,
  dumpPath,
  hasFeature,
  moveTimes,
  readDump,
  type StoreName,
} from "./dump.ts";
import { CALL } from "./service.ts";

const TIMEOUT_MS = 240_000;
const STORES: readonly StoreName[] = ["sqlite", "postgres", "spanner"];
const VERSIONS = dumpedVersions("sqlite");
const LAST_VERSION = String(VERSIONS.at(-1));

function testDumpsOf(store: StoreName): void {
  test.concurrent.each(dumpedVersions(store))(
    "the dump of %s opens whole",
    (version) => expectWhole(readDump(version, store)),
    TIMEOUT_MS,
  );
}

describe("on SQLite", () => testDumpsOf("sqlite"));

describeWithPostgres("on PostgreSQL", () => testDumpsOf("postgres"));

test.concurrent.each(VERSIONS.filter((version) => hasFeature(version, "exports")))(
  "an empty cluster imports the export of %s with its keys, lifetimes, states, alarms and ids",
  async (version) => {
    const dump = readDump(version, "postgres");
    await using opened = await openDump({ ...dump, store: "sqlite", sql: "" });
    const { node, observed } = opened;
    await opened.run("import - --skip-invalid", dump.exported); // SQLite has no inbox
    const { entries } = await node.list({ ...CALL, prefix: "keys/" });
    expect(entries.map(({ key, value }) => [key, value])).toEqual(
      livingKeys(observed, "keys/").map((key) => [key, `${observed.histories[key]?.[0]?.value}`]),
    );
    expect(entries.filter(({ ttlMs }) => ttlMs)).toMatchObject([{ key: "keys/lasting" }]);
    for (const name of ["states", "stateVersions", "namedAlarms", "ids", "activities"] as const)
      if (hasFeature(version, name)) await CHECKS[name](opened);
  },
  TIMEOUT_MS,
);

describeWithPostgres("negative controls", () => {
  const LOSSES: [CheckName, string][] = [
    ["keys", "'keys/history', 'first'"],
    ["claims", "locktable VALUES ('jobs'"],
    ["shards", "setting/shards/"],
    ["interruptedRun", "'schedule/interrupted'"],
    ["schedules", "'__schedule/state/paused'"],
    ["states", "'__alarms/carts/later'"],
    ["stateVersions", "'versioned/1'"],
    ["namedAlarms", "'__timers/reminders/later'"],
    ["ids", "'__calls/reminders/later/"],
    ["keptHistory", "setting/state-history/"],
    ["queuedCalls", "too_low"],
  ];
  if (hasFeature(LAST_VERSION, "activities")) LOSSES.push(["activities", "'__activities/chats/"]);
  test.concurrent.each(LOSSES)(
    "the check of %s fails without the rows that have %s",
    async (name, text) => {
      const dump = readDump(LAST_VERSION, "postgres");
      const lines = dump.sql.split("\n");
      const kept = lines.filter((line) => !(line.startsWith("INSERT") && line.includes(text)));
      expect(kept.length).toBeLessThan(lines.length);
      await using opened = await openDump({ ...dump, sql: kept.join("\n") });
      const failure = await failureOf(CHECKS[name](opened));
      expect(String(failure)).toMatch(/Received/); // a failed comparison, and not a failed call
    },
    TIMEOUT_MS,
  );
});

test("each release has a dump of each store that it had, up to the last release", () => {
  expect(dumpedVersions("spanner")).toEqual(VERSIONS);
  expect(dumpedVersions("postgres")).toEqual(VERSIONS.filter((v) => hasFeature(v, "postgres")));
  const { commit } = readDump(LAST_VERSION, "sqlite");
  expect(commit, "run test/process/dumps/write-dumps.ts").toBe(LAST_RELEASE.name);
});

test("no dump has a private key, or a path of the machine that wrote it", async () => {
  for (const store of STORES) {
    for (const version of dumpedVersions(store)) {
      const text = await Bun.file(dumpPath(version, store)).text();
      expect(text).not.toMatch(/PRIVATE KEY|__hedgerow\/ca|\/(tmp|home|root|work)\//);
    }
  }
});

test("a dump that is read ten years later has its times moved, and its marks kept", () => {
  const at = (date: string): string => {
    const ms = Date.parse(`${date}T06:10:59.827Z`);
    return `${ms} -@${ms}733 "${date}T06:10:59.827733Z" '${date} 06:10:59+00'`;
  };
  const marks = "253402300799000 1970-01-01T00:00:00Z 17241709254077376921 3227087895179655";
  const [from, to] = [Date.parse("2027-01-06"), Date.parse("2037-03-01")];
  expect(moveTimes(`${at("2027-01-06")} ${marks}`, from, to)).toBe(`${at("2037-03-01")} ${marks}`);
});
