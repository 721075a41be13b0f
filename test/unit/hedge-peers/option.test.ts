import { expect, test } from "bun:test";
import { Hedgerow } from "../../../src/hedgerow.ts";
import type { HedgerowOptions } from "../../../src/node/options/options.ts";
import { memoryNetwork } from "../../../src/peers/memory-network.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { expectCode } from "../../kit/errors.ts";
import { importsOf, sourcesOf } from "../../repo/house/sources.ts";

const store = "spanner:projects/test/instances/test/databases/test";

test.each<[string, HedgerowOptions]>([
  ["hedge runs only on Spanner", {}],
  ["hedge runs only on Spanner", { store: "none", tls: "none" }],
  ["hedge runs only on Spanner", { store: "postgres://127.0.0.1/db" }],
  ["leave out listen: false", { store, listen: false, tls: "none", address: "127.0.0.1:1" }],
  ["leave out network", { store, network: memoryNetwork() }],
  ["hedgePeers: give true or false", { store, hedgePeers: "yes" as never }],
])("hedgePeers is refused where it cannot work: %s", async (says, options) => {
  const start = Hedgerow.start({ hedgePeers: true, ...options });
  expect((await expectCode(start, "invalid_argument")).message).toContain(says);
});

test("the flag on another store ends serve with one line", async () => {
  const { code, stderr } = await cli(["serve", "--hedge-peers", "--http-addr", "127.0.0.1:0"]);
  expect(code).toBe(2);
  expect(stderr).toMatch(/^[^\n]*--hedge-peers\): hedge runs only on Spanner[^\n]*\n$/);
});

test("only one file imports the protocol, and loads it late", async () => {
  const sources = await sourcesOf("src");
  const users = sources.filter((source) =>
    importsOf(source).some((to) => /\/hedge-peers\//.test(to)),
  );
  expect(users.map(({ path }) => path)).toEqual(["src/open-node.ts"]);
  expect(users[0]?.text.match(/.*\/hedge-peers\/.*/g)).toEqual([
    expect.stringContaining("await import("),
  ]);
});
