// Builds the Go programs and released binaries of CI's tests, and installs the Python client: `bun test/interop/prebuild.ts`. The tests
// then find their binaries current, and no compiler runs beside them. Without it each test builds what it needs.
import { join } from "node:path";
import { $ } from "bun";
import { DRIVERS as GROWTH_DRIVERS } from "../../bench/cases/growth/things.ts";
import { inFolder } from "../kit/cli/process-kit.ts";
import { PYTHON_TOOL } from "../kit/python.ts";
import { LAST_RELEASE, UNSUPPORTED_RELEASE } from "../kit/released.ts";
import { preparePrograms } from "../values/programs.ts";
import { ACTIVITY_DRIVERS } from "./activity-trial/drivers.ts";
import { ATTACHED_DRIVERS, COUNTING_FROM_RESPONSE } from "./attach-trial/drivers.ts";
import { BULK_DRIVERS } from "./bulk-trial/drivers.ts";
import { DRIVERS } from "./client-trial/drivers.ts";
import { COUNTER_DRIVERS } from "./counter-service/drivers.ts";
import { buildGoProgram, GO_CLIENT } from "./go-kit.ts";
import { LEDGER_DRIVERS } from "./ledger-trial/drivers.ts";
import { JOB_DRIVERS } from "./many-jobs/drivers.ts";
import { NEIGHBOR_DRIVERS } from "./neighbor-trial/drivers.ts";
import { buildGoCaller } from "./replaced-texts/callers.ts";
import { STATE_DRIVERS } from "./state-trial/drivers.ts";
import { UPDATING_DRIVERS } from "./update-trial/drivers.ts";
import { WATCHING_DRIVERS } from "./watch-trial/programs.ts";

const here = (file: string) => join(import.meta.dir, file);

// The test binaries of go-client.test.ts and test/client-rules, which then only need linking.
for (const flags of [["-race"], ["-tags", "rules"]])
  await $`go test -c -vet off ${flags} -o /dev/null`.cwd(GO_CLIENT);
// CI may be installing the same environment.
await $`flock ${PYTHON_TOOL[1]} ${PYTHON_TOOL}`;

await Promise.all([LAST_RELEASE.binary(), LAST_RELEASE.library(), UNSUPPORTED_RELEASE.binary()]);

const drivers = [
  DRIVERS,
  ACTIVITY_DRIVERS,
  ATTACHED_DRIVERS,
  BULK_DRIVERS,
  COUNTER_DRIVERS,
  COUNTING_FROM_RESPONSE,
  JOB_DRIVERS,
  LEDGER_DRIVERS,
  NEIGHBOR_DRIVERS,
  STATE_DRIVERS,
  UPDATING_DRIVERS,
  WATCHING_DRIVERS,
];
for (const prepare of drivers.flatMap((each) => Object.values(each))) await inFolder(prepare);
for (const release of [undefined, LAST_RELEASE]) await preparePrograms(release);
await buildGoCaller();
await buildGoProgram(here("go/default-zone.go"));
await GROWTH_DRIVERS.Go(join(import.meta.dir, "../.."));
await $`${process.execPath} ${here("../repo/docs/go-programs.ts")}`;
