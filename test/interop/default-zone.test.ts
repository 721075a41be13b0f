// The default zone of a schedule in each language, in a mount namespace with another /etc/localtime.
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

/** Shell commands that set the zone, and the schedule's zone; null: a warning. */
const SETUPS: Readonly<Record<string, readonly [string, string | null]>> = {
  mounted: [`mount --bind ${TOKYO} /etc/localtime`, "Asia/Tokyo"],
  copied: [`mount -t tmpfs none /etc && cp ${TOKYO} /etc/localtime`, "Asia/Tokyo"],
  linked: [`mount -t tmpfs none /etc && ln -s ${TOKYO} /etc/localtime`, "Asia/Tokyo"],
  unknown: ["mount --bind other-tokyo /etc/localtime", null],
  rule: ["export TZ=JST-9", null],
};

// Each program declares the schedule $NAME.
const LIBRARY = `import { Hedgerow } from "${SRC}/index.ts";
const node = await Hedgerow.start({ store: "sqlite:hedgerow.db", address: "127.0.0.1:0" });
node.schedule(process.env.NAME, "@yearly", () => {});`;
const TYPESCRIPT = `import { connect } from "${SRC}/client/node.ts";
connect(process.env.URL).schedule(process.env.NAME, "@yearly", () => {});`;
const PYTHON = `import os, time, hedgerow
with hedgerow.connect(os.environ["URL"]) as cluster:
    cluster.schedule(os.environ["NAME"], "@yearly", print)
    time.sleep(60)`;

const PROGRAMS: Readonly<Record<string, () => Promise<string[]>>> = {
  "the library": async () => [process.execPath, "-e", LIBRARY],
  TypeScript: async () => [process.execPath, "-e", TYPESCRIPT],
  Python: async () => [await installPythonClient(), "-c", PYTHON],
  Go: async () => [await buildGoProgram(join(import.meta.dir, "go/default-zone.go"))],
};

describeUnless(missingTools("unshare"), "a schedule without a zone", () => {
  test.each(Object.entries(PROGRAMS))(
    "in %s has the zone of /etc/localtime however that was set, or a warning",
    async (_, build) => {
      const folder = await testFolder();
      const [{ url }, program] = await Promise.all([serve(folder, [], [BINARY]), build()]);
      // Stands for the file of another release of the database. Its changed bytes are reserved.
      await Bun.write(join(folder, "other-tokyo"), (await Bun.file(TOKYO).bytes()).fill(1, 5, 6));
      for (const [name, [setup, zone]] of Object.entries(SETUPS)) {
        const within = ["unshare", "-m", "sh", "-c", `unset TZ; ${setup} && exec "$@"`, "sh"];
        const pod = startProcess(program, folder, { NAME: name, URL: url }, within);
        const stored = await until("the schedule is stored", async () => {
          if (pod.child.exitCode !== null) throw new Error(pod.stderr);
          type Listed = { schedules?: { name: string; timeZone: string }[] };
          const listed = await callApi<Listed>(url, "Schedules", {});
          return listed.ok ? listed.value.schedules?.find((each) => each.name === name) : null;
        });
        if (zone === null) await until("the warning", () => pod.stderr.includes("or set TZ"));
        else expect([name, stored.timeZone]).toEqual([name, zone]);
        pod.child.kill("SIGKILL");
      }
    },
    300_000,
  );
});
