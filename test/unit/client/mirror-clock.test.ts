import { expect, test } from "bun:test";
import { connect } from "../../../src/client/index.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { shiftWallClock } from "../../kit/wall-clock.ts";
import { until } from "../../kit/wait.ts";

test("the client's time of day jumps an hour ahead: its mirror is synced again with the next change", async () => {
  await using client = connect((await serve(await testFolder())).url, { logger: silentLogger });
  await using mirror = await client.mirror("k");
  using _ = shiftWallClock(3_600_000);
  expect(mirror.synced).toBe(false); // the machine may have been suspended
  await client.put("k", "v");
  await until("the synced change", () => mirror.synced && mirror.get("k")?.value === "v");
});
