// Writes the dumps of a release from the repository's history: `bun test/process/dumps/write-dumps.ts VERSION COMMIT`.
import { join } from "node:path";
import { closeAll, temporaryFolder } from "../../kit/at-end.ts";
import { Release } from "../../kit/released.ts";
import { sharedEmulator } from "../../kit/spanner/emulator.ts";
import { CREATE_DATABASE } from "./databases.ts";
import { dumpPath, dumpText, hasFeature, type StoreName } from "./dump.ts";

const WRITER_TIMEOUT_MS = 120_000;

const [version, commit] = process.argv.slice(2);
if (version === undefined || commit === undefined)
  throw new Error(
    "the release is missing: give its version and its commit, as in 0.11.0 18001a7e6",
  );

const source = await temporaryFolder();
await new Release(commit).extract(source);
const env = { ...process.env, TZ: "UTC", SPANNER_EMULATOR_HOST: await sharedEmulator() };
const stores: StoreName[] = ["sqlite", "spanner"];
if (hasFeature(version, "postgres")) stores.push("postgres");

for (const store of stores) {
  await using database = await CREATE_DATABASE[store]("");
  const writer = Bun.spawn(
    [process.execPath, join(import.meta.dir, "writer.ts"), source, version, database.url],
    { cwd: source, env, stderr: "pipe", timeout: WRITER_TIMEOUT_MS },
  );
  const [output, log] = await Promise.all([
    new Response(writer.stdout).text(),
    new Response(writer.stderr).text(),
  ]);
  await writer.exited;
  if (writer.signalCode !== "SIGKILL") throw new Error(`the writer on ${store} failed:\n${log}`);
  const sql = await database.dump();
  const record = { commit, writtenAt: Date.now(), ...JSON.parse(output) };
  await Bun.write(dumpPath(version, store), dumpText(record, sql));
}
await closeAll();
process.exit(0); // ends the servers
