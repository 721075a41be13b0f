// What each language stores for a schedule without a zone, also in a mount namespace with another /etc/localtime.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { testFolder } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { installPythonClient } from "../kit/python.ts";
import { describeUnless, missingTools } from "../kit/root.ts";
import { until } from "../kit/wait.ts";
import { BINARY, callApi } from "../process/processes.ts";
import { buildGoProgram } from "./go-kit.ts";

const SRC = join(import.meta.dir, "../../src");
const TOKYO = "/usr/share/zoneinfo/Asia/Tokyo";

/** Shell commands that set the zone, and the schedule's zone; null: a refusal. */
const SETUPS: Readonly<Record<string, readonly [string, string | null]>> = {
  mounted: [`mount --bind ${TOKYO} /etc/localtime`, "Asia/Tokyo"],
  copied: [`mount -t tmpfs none /etc && cp ${TOKYO} /etc/localtime`, "Asia/Tokyo"],
  linked: [`mount -t tmpfs none /etc && ln -s ${TOKYO} /etc/localtime`, "Asia/Tokyo"],
  unknown: ["mount --bind other-tokyo /etc/localtime", null],
  rule: ["export TZ=JST-9", null],
};

// Each program declares the schedule $NAME with the expression $CRON.
const LIBRARY = `import { Hedgerow } from "${SRC}/index.ts";
const node = await Hedgerow.start({ store: "sqlite:hedgerow.db", address: "127.0.0.1:0" });
node.schedule(process.env.NAME, process.env.CRON, () => {});`;
const TYPESCRIPT = `import { connect } from "${SRC}/client/node.ts";
connect(process.env.URL).schedule(process.env.NAME, process.env.CRON, () => {});`;
const PYTHON = `import os, time, hedgerow
with hedgerow.connect(os.environ["URL"]) as cluster:
    cluster.schedule(os.environ["NAME"], os.environ["CRON"], print)
    time.sleep(60)`;

const PROGRAMS: Readonly<Record<string, () => Promise<string[]>>> = {
  "the library": async () => [process.execPath, "-e", LIBRARY],
  TypeScript: async () => [process.execPath, "-e", TYPESCRIPT],
  Python: async () => [await installPythonClient(), "-c", PYTHON],
  Go: async () => [await buildGoProgram(join(import.meta.dir, "go/default-zone.go"))],
};

/** The schedule's expression and zone; null if it has none. */
async function storedAt(url: string, name: string): Promise<string | null> {
  type Listed = { schedules?: { name: string; cron: string; timeZone: string }[] };
  const listed = await callApi<Listed>(url, "Schedules", {});
  const stored = listed.ok ? listed.value.schedules?.find((each) => each.name === name) : null;
  return stored ? `${stored.cron} ${stored.timeZone}` : null;
}

const CLIENTS: typeof PROGRAMS = {
  ...PROGRAMS,
  "the command line": async () => [
    "sh",
    "-c",
    `exec ${BINARY} schedule "$NAME" "$CRON" --server "$URL" -- true`,
  ],
};

test.each(Object.entries(CLIENTS).filter(([name]) => name !== "the library"))(
  "in %s a stored zone stays, and a misleading expression is refused unless it is stored",
  async (_, build) => {
    const folder = await testFolder();
    const [{ url }, program] = await Promise.all([serve(folder, [], [BINARY]), build()]);
    const declare = (NAME: string, CRON: string, TZ: string) =>
      startProcess(program, folder, { NAME, CRON, TZ, URL: url }, ["env"]);
    const untilStored = (name: string, cron: string) =>
      until("the expression is stored", async () => (await storedAt(url, name))?.startsWith(cron));
    for (const [cron, zone] of [
      ["1 0 1 1 *", "Asia/Tokyo"],
      ["2 0 1 1 *", "Europe/Berlin"],
    ] as const) {
      const pod = declare("job", cron, zone);
      await untilStored("job", cron);
      pod.child.kill("SIGKILL");
    }
    expect(await storedAt(url, "job")).toBe("2 0 1 1 * Asia/Tokyo");

    const misleading = "*/90 0 1 1 *";
    const refused = declare("job", misleading, "UTC");
    await until("the refusal", () => refused.stderr.includes("@every 90m"));
    expect(await storedAt(url, "job")).toBe("2 0 1 1 * Asia/Tokyo");

    const progress = { time: Date.now(), attempt: 0, done: true };
    const counts = { since: progress.time, crashes: 0, failures: 0, runs: [] };
    const state = { cron: misleading, timeZone: "UTC", declaredBy: "", progress, ...counts };
    await callApi(url, "Put", { key: "__schedule/state/old", value: JSON.stringify(state) });
    declare("old", misleading, "UTC");
    await until(
      "its job runs",
      async () => (await callApi(url, "RunSchedule", { name: "old" })).ok,
    );
  },
  300_000,
);

describeUnless(missingTools("unshare"), "a schedule without a zone", () => {
  test.each(Object.entries(PROGRAMS))(
    "in %s has the zone of /etc/localtime however that was set, or is refused",
    async (_, build) => {
      const folder = await testFolder();
      const [{ url }, program] = await Promise.all([serve(folder, [], [BINARY]), build()]);
      // Stands for the file of another release of the database. Its changed bytes are reserved.
      await Bun.write(join(folder, "other-tokyo"), (await Bun.file(TOKYO).bytes()).fill(1, 5, 6));
      for (const [name, [setup, zone]] of Object.entries(SETUPS)) {
        const within = ["unshare", "-m", "sh", "-c", `unset TZ; ${setup} && exec "$@"`, "sh"];
        const pod = startProcess(
          program,
          folder,
          { NAME: name, CRON: "@yearly", URL: url },
          within,
        );
        await until("the schedule is stored or refused", async () => {
          if (pod.stderr.includes("or set TZ")) return true;
          if (pod.child.exitCode !== null && zone !== null) throw new Error(pod.stderr);
          return (await storedAt(url, name)) !== null;
        });
        expect([name, await storedAt(url, name)]).toEqual([name, zone && `@yearly ${zone}`]);
        pod.child.kill("SIGKILL");
      }
    },
    300_000,
  );
});
