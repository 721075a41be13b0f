import { expect, test } from "bun:test";
import { planNodes, serveArguments } from "../../../src/cli/dev/plan.ts";
import { type Environment, flagName, resolveFlags } from "../../../src/cli/flag.ts";
import { SERVE_FLAGS } from "../../../src/cli/flags.ts";

/** The flags of a node that take no value. */
const SWITCHES = ["sqliteOnShare", "demoReplies"];

const shared = {
  statePrefix: [],
  store: "sqlite:/tmp/x.db",
  lease: 2_500,
  shards: 251,
  placement: "maglev",
  spillMemory: 64_000_000,
  spillDisk: 0,
  attach: false,
} as const;

test.each([
  [null, null],
  [3, 5_400_000],
])(
  "the nodes of dev get its settings, with %p versions kept for %p ms",
  (keepVersions, keepAge) => {
    const settings = { ...shared, keepVersions, keepAge };
    const nodes = planNodes(3, { httpPort: 9090, peerPort: 8080, grpcPort: 8181 });
    for (const [index, node] of nodes.entries()) {
      const argv = serveArguments(node, { ...settings, peerPort: 8080 });
      const given: Environment = Object.fromEntries(
        Object.keys(SERVE_FLAGS)
          .filter((key) => !SWITCHES.includes(key) && argv.includes(flagName(key)))
          .map((key) => [key, argv[argv.indexOf(flagName(key)) + 1]]),
      );
      expect(resolveFlags(SERVE_FLAGS, given, {})).toMatchObject({
        ...settings,
        peerAddr: `127.0.0.1:${8080 + index}`,
        httpAddr: `127.0.0.1:${9090 + index}`,
        grpcAddr: `127.0.0.1:${8181 + index}`,
      });
    }
  },
);

test("dev --attach passes the flag to its nodes", () => {
  const node = { number: 1, httpPort: 9090, peerPort: 8080, grpcPort: null };
  const settings = { ...shared, keepVersions: null, keepAge: null, peerPort: 8080, attach: true };
  expect(serveArguments(node, settings)).toContain("--attach");
  const withPrefix = serveArguments(node, { ...settings, statePrefix: ["games/"] });
  expect(withPrefix).toContain("--state-prefix=games/");
});
