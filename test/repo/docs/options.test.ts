import { expect, test } from "bun:test";
import { join } from "node:path";
import { flagName } from "../../../src/cli/flag.ts";
import { SERVE_FLAGS } from "../../../src/cli/flags.ts";
import type { HedgerowOptions } from "../../../src/node/options/options.ts";

type Option = keyof HedgerowOptions;

/** The flags. The type check fails if a flag names an option that the library does not have. */
const FLAGS: Readonly<
  Record<
    string,
    {
      readonly fallback: string;
      readonly option?: Option;
      readonly similarOption?: Option | `${Option}.${string}`;
    }
  >
> = SERVE_FLAGS;

const read = (page: string) => Bun.file(join(import.meta.dir, "../../../docs", page)).text();

test("the flags of serve in reference/cli.md exist, and have the program's defaults", async () => {
  const rows = (await read("reference/cli.md")).matchAll(
    /^\| `(--[a-z-]+)` +\| (?:`(.+?)`)? +\|/gm,
  );
  const documented = Array.from(rows, ([, flag, fallback = ""]) => `${flag}=${fallback}`);
  const declared = Object.entries(FLAGS).map(
    ([key, { fallback }]) => `${flagName(key)}=${fallback}`,
  );
  expect(documented).not.toBeEmpty();
  expect(documented.filter((flag) => !declared.includes(flag))).toEqual([]);
});

test("options have the names of their flags, except for those that reference/library.md names", () => {
  const different = Object.entries(FLAGS).filter(
    ([key, { option, similarOption }]) => (option ?? similarOption ?? key) !== key,
  );
  expect(
    different.map(([key, { option, similarOption }]) => [key, option ?? similarOption]),
  ).toEqual([
    ["peerAddr", "address"],
    ["tlsCert", "tls.cert"],
    ["tlsKey", "tls.key"],
    ["tlsCa", "tls.ca"],
    ["statePrefix", "statePrefixes"],
    ["route", "route.listen"],
    ["routeTo", "route.to"],
    ["routeKey", "route.key"],
    ["routeHeader", "route.header"],
    ["routeHealth", "route.health"],
    ["routeDrain", "route.drain"],
  ]);
});

test("reference/library.md lists the option of each flag", async () => {
  const text = await read("reference/library.md");
  const options = text.slice(
    text.indexOf("\n## Options\n"),
    text.indexOf("\n## Without a database\n"),
  );
  const named = Object.values(FLAGS).flatMap(({ option, similarOption }) => {
    const name = option ?? similarOption?.split(".")[0];
    return name === undefined ? [] : [name];
  });
  expect(named.length).toBeGreaterThan(20);
  expect(named.filter((name) => !options.includes(`\`${name}\``))).toEqual([]);
});
