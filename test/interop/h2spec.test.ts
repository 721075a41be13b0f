import { expect, test } from "bun:test";
import { RoutedCluster } from "../unit/router/cluster.ts";
import { startApplication } from "../unit/router/endpoints.ts";
import { until } from "../kit/wait.ts";

/** The cases that fail, with their reasons. */
const EXCEPTIONS = {
  "Sends invalid connection preface":
    "the port also serves HTTP/1.1: the router sends a 400 before it closes the connection",
};

test("the router passes all cases of h2spec but the named exceptions", async () => {
  const port = startApplication("HTTP/2", async (side) => {
    await until(() => side.end);
    side.sendHead([[":status", "200"]], "chunks");
    side.sendData("hello, world");
    side.sendEnd();
  });
  const { router } = await new RoutedCluster().start(port);
  // The default timeout of 2 s is too short for a busy machine.
  const flags = ["--host", "127.0.0.1", "--port", String(router.port), "--timeout", "10"];
  const h2spec = Bun.spawn(["h2spec", ...flags]);
  const report = await new Response(h2spec.stdout).text();
  const [, failures = ""] = report.split("\nFailures:");
  const failed = [...failures.matchAll(/× \d+: (.*)/g)].map(([, name]) => name);
  expect(failed, failures).toEqual(Object.keys(EXCEPTIONS));
  expect(report).toContain("145 tests, 144 passed, 0 skipped, 1 failed");
}, 300_000);
