// clients/go: its own tests against real nodes, and its README from another module.
import { beforeAll, describe, expect, test } from "bun:test";
import { $ } from "bun";
import { temporaryFolder } from "../kit/at-end.ts";
import { startDev, startProcess } from "../kit/cli/serve-kit.ts";
import { BINARY, callApi } from "../process/processes.ts";
import { blocksOf } from "../repo/docs/manual.ts";
import { buildWithGoClient, GO_CLIENT } from "./go-kit.ts";

/** The first build compiles Go's standard library. */
const TIMEOUT_MS = 600_000;
/** Lines of `go test -v` that would hide a failure's message. */
const PROGRESS = /^\s*(=== (RUN|PAUSE|CONT)|--- PASS).*\n/gm;
/** The files for this release of Go. `accept runtimes` runs those for a newer one, and test/client-rules its own runner. */
const TEST_FILES =
  await $`go list -f ${"{{range .TestGoFiles}}{{.}} {{end}}{{range .XTestGoFiles}}{{.}} {{end}}"} .`
    .cwd(GO_CLIENT)
    .text();
const TEST_SOURCE = await $`cat ${TEST_FILES.trim().split(" ")}`.cwd(GO_CLIENT).text();
const GO_TESTS = TEST_SOURCE.match(/(?<=^func )Test\w+(?=\(t )/gm) ?? [];

describe("go test -race", () => {
  let report = "";
  let exitCode = 0;
  beforeAll(async () => {
    const env = { TEST_BINARY: BINARY };
    const tested = await $`go test -race -vet off -count 1 -parallel 8 -v . 2>&1`
      .cwd(GO_CLIENT)
      .env({ ...process.env, ...env })
      .nothrow()
      .quiet();
    [report, exitCode] = [tested.text(), tested.exitCode];
  }, TIMEOUT_MS);

  test("finds no failure and no race", () =>
    expect(exitCode, report.replace(PROGRESS, "")).toBe(0));
  test.each(GO_TESTS)("%s", (name) => expect(report.includes(`--- PASS: ${name} (`)).toBe(true));
});

test(
  "built in another module, the README's program runs against `hedgerow dev`",
  async () => {
    const program =
      blocksOf("clients/go/README.md").find(({ name }) => name === "lock")?.source ?? "";
    const [url] = await startDev(await temporaryFolder(), [BINARY]);
    const folder = await temporaryFolder();
    const built = await buildWithGoClient(program.replace("http://127.0.0.1:9090", url), folder);
    const app = startProcess([], folder, {}, [built]);
    expect([await app.ended(), app.stderr, app.stdout]).toEqual([0, "", "holding orders\n"]);
    expect((await callApi(url, "AcquireLock", { name: "orders", wait: "0s" })).ok).toBe(true);
  },
  TIMEOUT_MS,
);
