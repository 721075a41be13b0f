// The tests of a release's TypeScript and Go clients, with only the client or only the nodes replaced by today's.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { temporaryFolder } from "../../kit/at-end.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { allOk, clientsOf, runCases } from "../../kit/cluster-suite/run-cases.ts";
import { LONG } from "../../kit/long.ts";
import { TIMED } from "../../kit/real-time.ts";
import { describeClientPairs, TIMEOUT_MS } from "./client-pairs.ts";

/** The first case needs the handlers of a program on the library. The second compares texts of errors, which may change. */
const LEFT_OUT = /^messages reach the leader|^a wrong argument fails/;
/** This Go test gives a node 250 ms to respond. So a timed run has only this test, and other runs have the rest. */
const RUNS_ALONE = "TestHeldLockIsTakenUntilReleased";
/** The Go tests that use only public names, and their helpers. */
const GO_TESTS = /\/(nodes|keys|claims|lock|attachkit|blockmeter|scripted)_test\.go$/;

describeClientPairs(({ release, prepare }) => {
  /** `flag` selects `RUNS_ALONE`, or all other tests. */
  async function expectGoTestsToPass(flag: "-run" | "-skip") {
    const { released, clientRoot, binary } = await prepare("clients/go");
    const module = await temporaryFolder();
    const tests = release
      .files("clients/go")
      .filter((path) => GO_TESTS.test(path))
      .map((path) => join(released, path));
    await $`cp -r ${clientRoot}/clients/go/. ${module} && rm ${module}/*_test.go && cp ${tests} ${module}`;
    const tested = await $`go test -vet off -count 1 -parallel 8 ${flag} ${RUNS_ALONE} . 2>&1`
      .cwd(module)
      .env({ ...process.env, TEST_BINARY: binary })
      .nothrow()
      .text();
    expect(tested).toMatch(/^ok\s+hedgerow\s+[\d.]+s$/m);
  }

  if (TIMED) {
    test(`in Go: ${RUNS_ALONE}`, () => expectGoTestsToPass("-run"), TIMEOUT_MS);
    return;
  }

  test(
    "in TypeScript",
    async () => {
      const { released, clientRoot, binary } = await prepare("test/kit/cluster-suite");
      const { connect } = await import(join(clientRoot, "src/client/node.ts"));
      const casesFile = join(released, "test/kit/cluster-suite/cases.ts");
      // Steps of "Upgrading" remove this field, and refuse this prefix.
      const source = await Bun.file(casesFile).text();
      await Bun.write(
        casesFile,
        source
          .replace("listed?.legacyHolder", "null")
          .replace("await a.purge({ prefix: name });", ""),
      );
      const { CASES } = await import(casesFile);
      const { url } = await serve(released, ["--shards", "7"], [binary]);
      const cases = Object.fromEntries(
        Object.entries<(world: unknown) => Promise<void>>(CASES).filter(
          ([title]) => !LEFT_OUT.test(title),
        ),
      );
      expect(Object.keys(cases).length).toBeGreaterThan(15);
      expect(await runCases(connect, cases, (tools) => clientsOf([url], tools), 4)).toEqual(
        allOk(cases),
      );
    },
    TIMEOUT_MS,
  );

  // The Go suite takes minutes. So does Python's, in long/python-client.test.ts.
  if (!LONG) return;

  test("in Go", () => expectGoTestsToPass("-skip"), TIMEOUT_MS);
});
