// The lines of scopes, as people write them.
import { expect, test } from "bun:test";
import { appendFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect } from "../../../../src/client/node.ts";
import { messageOf } from "../../../../src/errors.ts";
import { Scope } from "../../../../src/http/access/scope.ts";
import {
  parseTokenList,
  parseTokens,
  scopeWarnings,
  tokensOf,
} from "../../../../src/http/access/tokens.ts";
import type { HttpOptions } from "../../../../src/node/options/options.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { ANY_PORTS } from "../../../kit/cli/serve-kit.ts";
import { STALL_PROOF, start } from "../../../kit/started.ts";
import { failureOf, until } from "../../../kit/wait.ts";

const TOKEN = "0123456789abcdef";
const LINE = `scope shop ${TOKEN} rw:shop/* ro:flags:* rw:nightly`;
const NAMES = ["shop/", "shop/a", "flags:a", "nightly"];
const OTHER_NAMES = ["", "/a", "shop", "shopping/a", "flags", "flags/a", "nightly/a", "nightly2"];
const RIGHTS = ["write shop/", "write shop/a", "read flags:a", "write nightly"];

/** The token's rights to NAMES and OTHER_NAMES. */
function rightsOf(listed: ReturnType<typeof parseTokens>): string[] {
  const scope = tokensOf(listed).permissionOf(TOKEN);
  if (!(scope instanceof Scope)) return scope === null ? [] : [`${scope} everything`];
  return [...NAMES, ...OTHER_NAMES].flatMap((name) => {
    const right = (["write", "read"] as const).find((needed) => scope.covers(needed, name));
    return right === undefined ? [] : [`${right} ${name}`];
  });
}

test.each([
  LINE,
  `# the shop\r\n${LINE}\r\n`,
  `\uFEFF${LINE}\r`,
  `  ${LINE.replaceAll(" ", " \t\u00A0")}  \n`,
  `SCOPE shop "${TOKEN}" RW:shop/* Ro:flags:* rw:nightly`,
  `${LINE} ro:shop/* ro:nightly ro:shop/a`,
])("the line %p gives exactly its rights, in a file and in a variable", (text) => {
  expect(rightsOf(parseTokens(text, "f"))).toEqual(RIGHTS);
  expect(rightsOf(parseTokenList(`rw ${TOKEN}0,${text.replace(/#.*\s+/, "")}`, "v"))).toEqual(
    RIGHTS,
  );
});

test.each([
  ["call:shop/*", ["call"]],
  ["CALL:shop/a", ["call"]],
  ["call:shop/* ro:shop/*", ["read", "call"]],
  ["ro:shop/a call:shop/a", ["read", "call"]],
  ["ro:shop/* call:shop/b call:shop/a/*", ["read"]],
  ["rw:shop/* call:shop/*", ["read", "write", "call"]],
])("the rights %p allow %p for shop/a", (rights, expected) => {
  const listed = parseTokens(`scope shop ${TOKEN} ${rights}`, "f");
  const scope = tokensOf(listed).permissionOf(TOKEN) as Scope;
  const all = ["read", "write", "call"] as const;
  expect(all.filter((needed) => scope.covers(needed, "shop/a"))).toEqual(expected as never);
  expect(scope.mayWrite).toBe(expected.includes("write"));
});

test("an exact entry covers no prefix", () => {
  const scope = tokensOf(parseTokens(LINE, "f")).permissionOf(TOKEN) as Scope;
  const covered = [...NAMES, ...OTHER_NAMES].filter((name) => scope.coversPrefix("read", name));
  expect(covered).toEqual(["shop/", "shop/a", "flags:a"]);
});

test.each([
  ["scope", "give scope NAME TOKEN"],
  [`scope shop ${TOKEN}`, "give scope NAME TOKEN"],
  [`scope ${TOKEN} rw:a/* rw:b/*`, "give scope NAME TOKEN"],
  [`scope ${TOKEN} a-service-with-a-long-name rw:a/*`, "give the scope a name of up to 15 "],
  ["scope shop short rw:a/*", "the token has fewer than 16 characters"],
  [`rw ${TOKEN} rw:shop/*`, "rights need a line of the form scope NAME TOKEN"],
  [`rw ${TOKEN} call:shop/*`, "rights need a line of the form scope NAME TOKEN"],
  [`scpoe shop ${TOKEN} rw:shop/*`, "rights need a line of the form scope NAME TOKEN"],
  ...[
    "*",
    "rw",
    "rw:",
    "rw:*",
    "rw:/*",
    "rw::*",
    "wr:a/*",
    "call:*",
    "calls:a/*",
    "a/*",
    "rw:a/*/b",
    "rw:a/**",
    "#",
    TOKEN,
  ].map((word) => [`${LINE} ${word}`, "right 4 is invalid: "]),
  ...["rw:shop*", "rw:shop/"].map((word) => [
    `${LINE} ${word}`,
    "right 4 is no name and no prefix",
  ]),
  ...["rw:a,ro:b", '"rw:a/*"', "rw:a\u200B", "rw:\uFFFD"].map((word) => [
    `${LINE} ${word}`,
    "right 4 has a comma, a quote or an unprintable character",
  ]),
  ...[
    "ro:__alarms/*",
    "call:__calls/*",
    "rw:schedule/*",
    "rw:hedge/*",
    "ro:hedgerow/ephemeral/*",
    "ro:__hedgerow/ca",
  ].map((word) => [`${LINE} ${word}`, "right 4 begins with "]),
] as [string, string][])(
  "the line %p is refused with its number, and without its token",
  (line, fix) => {
    const parse = () => parseTokens(`# tokens\n${line}`, "f");
    expect(parse).toThrow(`f line 2: ${fix}`);
    expect(parse).not.toThrow(TOKEN);
  },
);

test("a line with one wrong character is refused with its number, or gives no wider right", () => {
  const further = new Set<string>();
  for (let at = 0; at < LINE.length; at++) {
    for (const typed of ["", " ", "\n", "\r", ",", "*", "#", "/", ":", "x"]) {
      for (const rest of [at, at + 1]) {
        const text = LINE.slice(0, at) + typed + LINE.slice(rest);
        for (const parse of [parseTokens, parseTokenList]) {
          try {
            for (const right of rightsOf(parse(text, "f"))) further.add(right);
          } catch (error) {
            expect(messageOf(error)).toMatch(/^f (line \d|\.\.\. entry \d): |lists no token/);
          }
        }
      }
    }
  }
  // Only `flags/*` in place of `flags:*` is another valid entry for these names.
  expect([...further.difference(new Set(RIGHTS))]).toEqual(["read flags/a"]);
});

async function startNode(tokens: Pick<HttpOptions, "tokens" | "tokenFile">, logger = silentLogger) {
  const node = await start({
    ...STALL_PROOF,
    store: `sqlite:${await testFolder()}/hedgerow.db`,
    address: "127.0.0.1:0",
    logger,
    http: { listen: "127.0.0.1:0", ...tokens },
  });
  const client = connect({ addresses: node.httpUrl ?? "", token: TOKEN, logger: silentLogger });
  atEnd(() => client.close());
  return { node, client };
}

test("the library's http.tokens takes a scope", async () => {
  const { client } = await startNode({ tokens: `rw ${TOKEN}0,${LINE}` });
  await client.put("shop/a", "1");
  expect(await failureOf(client.put("other/a", "1"))).toMatchObject({ code: "forbidden" });
});

test("a node reads a scope from a file with a BOM and CRLF, ends a watch when the file narrows it, and reports an invalid file", async () => {
  const tokenFile = join(await testFolder(), "tokens");
  const write = async (line: string) => {
    await writeFile(`${tokenFile}.new`, `\uFEFF${line}\r\n`, { mode: 0o600 });
    await rename(`${tokenFile}.new`, tokenFile);
  };
  await write(LINE);
  const { node, client } = await startNode({ tokenFile });
  await client.put("nightly", "1");
  const batches: unknown[] = [];
  const watching = failureOf(
    (async () => {
      for await (const batch of client.watch({ prefix: "shop/" })) batches.push(batch);
    })(),
  );
  await until("the watch has begun", () => batches.length > 0);
  await write(LINE.replace("rw:shop/*", ""));
  expect(await watching).toMatchObject({ code: "forbidden" });
  await client.put("nightly", "2");

  const untilMetric = (line: string) =>
    until(line, async () => (await node.metrics()).includes(`\n${line}\n`));
  await untilMetric('hedgerow_scope_refusals_total{scope="shop"} 1');
  await write(`${LINE} rw:*`);
  await untilMetric("hedgerow_client_tokens_invalid 1");
  await failureOf(client.put("shop/a", "1"));
  await write(`${LINE} rw:more/*`);
  await untilMetric("hedgerow_client_tokens_invalid 0");
  await client.put("more/a", "1");
  await untilMetric('hedgerow_scope_refusals_total{scope="shop"} 2');
}, 60_000);

test.each([
  ["rw:shop/* ro:shop/prices/*", ["ro:shop/prices/*"]],
  ["ro:shop/a:b rw:shop/a:*", ["ro:shop/a:b"]],
  ["rw:shop/* ro:shop/* rw:shop/a", ["ro:shop/*", "rw:shop/a"]],
  ["rw:nightly ro:nightly", ["ro:nightly"]],
  ["rw:shop/* call:shop/carts/* call:subs/* call:subs/1", ["call:shop/carts/*", "call:subs/1"]],
  ["call:subs/* ro:subs/* rw:subs/1", []],
  ["ro:shop/* rw:shop/carts/* rw:shop/a", []],
  ["rw:shop ro:shop/* ro:shopping/* rw:nightly ro:nightly2", []],
])("among %p, the rights without an effect are %p", (rights, expected) => {
  const listed = parseTokens(`scope shop ${TOKEN} ${rights}\nscope shop ${TOKEN}2 ${rights}`, "f");
  expect(scopeWarnings(listed).map((warning) => warning.split(" ")[2])).toEqual(expected);
});

test("the log and doctor name a right without an effect, in a variable and in a changed file", async () => {
  const line = `${LINE} ro:shop/prices/*`;
  const named =
    "the right ro:shop/prices/* of the scope shop has no effect, since rw:shop/* includes it";
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (text: string) => void warnings.push(text) };
  const count = () => warnings.filter((text) => text.startsWith(named)).length;
  const tokenFile = join(await testFolder(), "tokens");
  await writeFile(tokenFile, line, { mode: 0o600 });
  await startNode({ tokens: line }, logger);
  await startNode({ tokenFile }, logger);
  expect(count()).toBe(2);
  await appendFile(tokenFile, " ro:more");
  await until("the node warns of the new file", () => count() === 3);
  for (const variables of [
    { HEDGEROW_CLIENT_TOKENS: line },
    { HEDGEROW_CLIENT_TOKEN_FILE: tokenFile },
  ]) {
    const { stdout } = await cli(["doctor", "--store", "none", ...ANY_PORTS], variables);
    expect(stdout.replace(/ +/g, " ")).toContain(`\nwarn tokens ${named}`);
  }
}, 60_000);
