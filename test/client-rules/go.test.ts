import { afterAll } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { $ } from "bun";
import { testTable } from "./table.ts";

const GO_CLIENT = join(import.meta.dir, "../../clients/go");

const folder = mkdtempSync(join(tmpdir(), "hedgerow-client-rules-"));
afterAll(() => rmSync(folder, { recursive: true }));

testTable("Go", async () => {
  const runner = join(folder, "runner");
  await $`go test -c -vet off -tags rules -o ${runner}`.cwd(GO_CLIENT);
  return [runner, "-test.run", "^TestRunnerOfClientRules$"];
});
