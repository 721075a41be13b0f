// `hedgerow actor` at a node of 0.8.0, and at today's node while 0.8.0 owns the key.
import { expect, test } from "bun:test";
import { attach } from "../../../src/client/node.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { RELEASE_0BEBC475 } from "../../kit/released.ts";
import { until } from "../../kit/wait.ts";
import { Subscription } from "../subscriptions.ts";

const FAILED = JSON.stringify({ charge: { attempts: 10, error: "declined" } });
const CHANGES = [
  "retry-alarm subs/1 charge",
  "set-alarm subs/1 charge --in 1d",
  "cancel-alarm subs/1 charge",
  "erase subs/1",
];

test("0.8.0 refuses each new command as the called node and as the owner, and the retry by prefix still works", async () => {
  const folder = await temporaryFolder();
  const flags = ["--state-prefix", "subs/"];
  const older = await serve(folder, flags, [await RELEASE_0BEBC475.binary()]);
  const options = { timeoutMs: 60_000, logger: silentLogger, actors: [Subscription] };
  await using service = await attach(older.url, options);
  await service.actor(Subscription, "1").with({ id: "event-1" }).pay(5);
  await service.put("__timers/subs/1", FAILED);
  // It has no process, and so owns no key.
  const newer = await serve(folder, flags, PROGRAM);
  const run = (line: string, { url }: typeof older) => cli([...line.split(" "), "--server", url]);
  await until("the owner is known", async () =>
    (await run("actor show subs/1", newer)).stdout.includes(older.peer),
  );

  const before = (await service.list()).entries;
  const refusal = (text: RegExp) => ({ code: 1, stdout: "", stderr: expect.stringMatching(text) });
  for (const line of ["show subs/1", ...CHANGES]) {
    expect(await run(`actor ${line}`, older), line).toEqual(
      refusal(/^.* does not know \w+: update that node.*\n$/),
    );
  }
  for (const line of CHANGES) {
    expect(await run(`actor ${line}`, newer), line).toEqual(
      refusal(/^.* owns "subs\/1", is older than 0\.9\.0.*: update that node \(not_supported\)\n$/),
    );
  }
  expect((await service.list()).entries).toEqual(before);

  expect((await run("alarms retry subs/", newer)).stdout).toBe("1 alarm is due again\n");
  await until("the charge", async () =>
    (await service.getEntry("subs/1"))?.value.includes("charge"),
  );
}, 180_000);
