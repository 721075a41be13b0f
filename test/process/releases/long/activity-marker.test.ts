// After a rollback, the last release's clients meet the marker of activities among an actor's named alarms.
import { expect, test } from "bun:test";
import { withMarker } from "../../../../src/actors/activities/activity-marker.ts";
import { formatNamedAlarms } from "../../../../src/actors/alarms/stored-alarm.ts";
import { connect } from "../../../../src/client/node.ts";
import { Driver } from "../../../interop/client-trial/driver.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { LAST_RELEASE } from "../../../kit/released.ts";
import { until } from "../../../kit/wait.ts";
import { releasedDrivers } from "../drivers.ts";

const MARKER = formatNamedAlarms(withMarker(null, { life: "a", count: 2 }) ?? new Map());

test("each client of the last release sets, cancels and fires named alarms beside the marker, and keeps it", async () => {
  const folder = await temporaryFolder();
  const flags = ["--workers", "--shards", "3", "--state-prefix", "ledgers/"];
  const { url } = await serve(folder, flags, [await LAST_RELEASE.binary()]);
  await using cluster = connect(url, { timeoutMs: 60_000 });
  const read = async (key: string) => (await cluster.getEntry(key))?.value;
  for (const [name, command] of await releasedDrivers(LAST_RELEASE, "ledger-trial", folder)) {
    const [key, row] = [`ledgers/${name}`, `__timers/ledgers/${name}`];
    await cluster.transaction({
      put: [
        { key, value: '{"lines":[]}' },
        { key: row, value: MARKER },
      ],
    });
    await using service = new Driver(command, name, [], [url]);
    await until(`${name} has attached`, () => service.events.length > 0);
    for (const order of [
      { verb: "set", alarm: "renew", delayMs: 3_600_000 },
      { verb: "cancel", alarm: "renew", delayMs: 0 },
      { verb: "set", alarm: "remind", delayMs: 0 },
    ]) {
      const request = { ledger: name, id: "", label: "call", ...order };
      expect(await service.call("Enter", request, 60_000), name).toMatchObject({ ok: true });
    }
    await until(`the alarm of ${name} fires`, async () => (await read(key))?.includes("remind"));
    expect(await read(row), name).toBe(MARKER);
    service.signal("SIGTERM");
    expect(await service.exited(), service.report).toBe(0);
  }
}, 600_000);
