// Today's node opens the data of each release on Spanner. The emulator is too slow for all dumps at once.
import { test } from "bun:test";
import { sharedEmulator } from "../../kit/spanner/emulator.ts";
import { describeWithEmulator } from "../../kit/spanner/rule.ts";
import { withHost } from "../../kit/spanner/with-host.ts";
import { expectWhole } from "./checks.ts";
import { dumpedVersions, readDump } from "./dump.ts";

describeWithEmulator("on Spanner", () => {
  test.each(dumpedVersions("spanner"))(
    "the dump of %s opens whole",
    async (version) =>
      withHost(await sharedEmulator(), () => expectWhole(readDump(version, "spanner"))),
    240_000,
  );
});
