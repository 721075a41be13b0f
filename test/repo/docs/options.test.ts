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
      readonly section: string;
      readonly value?: string;
      readonly fallback: string;
      readonly help: string;
      readonly option?: Option;
      readonly similarOption?: Option | `${Option}.${string}`;
    }
  >
> = SERVE_FLAGS;

const read = (page: string) => Bun.file(join(import.meta.dir, "../../../docs", page)).text();

/** The flags of `serve` as reference/cli.md lists them. */
function flagList(): string {
  const sections = Map.groupBy(Object.entries(FLAGS), ([, { section }]) => section);
  return [...sections]
    .map(([section, flags]) => {
      const lines = flags.map(([key, { value, fallback, help }]) => {
        const flag = value === undefined ? flagName(key) : `${flagName(key)} ${value}`;
        return `- \`${flag}\`${fallback === "" ? "" : ` (\`${fallback}\`)`}: ${help}`;
      });
      return `### ${section}\n\n${lines.join("\n")}`;
    })
    .join("\n\n");
}

test("reference/cli.md lists the flags of serve as the program declares them", async () => {
  const list = /<!-- flags of serve -->\n\n(.*)\n\n<!-- end of flags -->/s.exec(
    await read("reference/cli.md"),
  );
  expect(list?.[1]).toBe(flagList());
});

test("options have the names of their flags, except for those that reference/cli.md names", () => {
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
