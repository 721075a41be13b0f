// Commands that Hedgerow prints, pasted into a shell. test/unit/runtime/printed-command.test.ts has the quoting itself.
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { connect, silentLogger } from "../../src/client/node.ts";
import { atEnd } from "../kit/at-end.ts";
import { cli } from "../kit/cli/cli-kit.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { until } from "../kit/wait.ts";
import { BINARY } from "./processes.ts";

test("the printed revocation ends the attempt of a schedule whose name has a command, and does not run that command", async () => {
  const folder = await testFolder();
  const { url } = await serve(folder, [], [BINARY]);
  const cluster = connect(url, { logger: silentLogger });
  atEnd(() => cluster.close());
  const name = "bill/Ca$h $(touch marker)";
  const signals: AbortSignal[] = [];
  await cluster.schedule(name, "0 0 29 2 *", ({ signal }) => {
    signals.push(signal);
    return new Promise((resolve) => signal.addEventListener("abort", resolve));
  });
  await cluster.runSchedule(name);
  await until("the job runs", () => signals.length > 0);
  const refusal = await cli(["schedules", "run", name, "--server", url]);
  const pause = await cli(["schedules", "pause", name, "--server", url]);
  const command = pause.stdout.split("end it with: ")[1]?.trim() ?? "";
  expect(refusal.stderr).toContain(command);

  const script = `hedgerow() { '${BINARY}' "$@" --server ${url}; }; ${command}`;
  const { exitCode, stderr } = await Bun.$`bash -c ${script}`.cwd(folder).quiet().nothrow();
  expect(existsSync(join(folder, "marker"))).toBeFalse();
  expect(exitCode, `${stderr}`).toBe(0);
  await until("the job is signaled", () => signals[0]?.aborted);
});
