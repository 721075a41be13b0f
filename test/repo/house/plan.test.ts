// No test is left out: test/plan gives each file, and each of its forms, a place.
import { expect, test } from "bun:test";
import { allTestFiles, filesOf, matchesAny, type Part } from "../../../scripts/runner/part.ts";
import { CI_PARTS, quickFiles } from "../../plan/ci.ts";
import { EXTENDED_ONLY, EXTENDED_PARTS } from "../../plan/extended.ts";
import { importsOf, type Source, sourceAt } from "./sources.ts";

const all = allTestFiles();
const filesOfParts = (parts: readonly Part[]) => parts.flatMap((part) => filesOf(part, all));
const ciFiles = [...quickFiles(), ...filesOfParts(Object.values(CI_PARTS))];
const extendedParts = Object.values(EXTENDED_PARTS);

/** The files that match `uses`, and that none of the parts runs. */
async function missingFrom(
  parts: readonly Part[],
  uses: (source: Source) => boolean,
): Promise<string[]> {
  const sources = await Promise.all(
    all.filter((file) => !file.startsWith("test/kit/")).map(sourceAt),
  );
  const users = sources.filter(uses).map(({ path }) => path);
  expect(users).not.toBeEmpty();
  const planned = new Set(filesOfParts(parts));
  return users.filter((file) => !planned.has(file));
}

test("CI runs each test file once, except those that only the extended suite has", async () => {
  expect(ciFiles.toSorted(), "give each file a place in test/plan").toEqual(
    all.filter((file) => !matchesAny(EXTENDED_ONLY, file)),
  );
  expect(await missingFrom(extendedParts, ({ path }) => matchesAny(EXTENDED_ONLY, path))).toEqual(
    [],
  );
});

test("a file with a long form is in a part that runs it", async () => {
  const hasLongForm = (source: Source) =>
    importsOf(source).some((path) => path.endsWith("/kit/long.ts")) ||
    /^\s*testSeeds\(/m.test(source.text);
  expect(
    await missingFrom(
      extendedParts.filter(({ isLong }) => isLong),
      hasLongForm,
    ),
  ).toEqual([]);
});

test("a file with a time bound or a timed test is in a timed part, which has one lane", async () => {
  const timed = extendedParts.filter(({ isTimed }) => isTimed);
  const bound =
    /^import \{[^}]*\b(TIMED|judgesTime|markTimed|describeTimed|realTimeTests|expectWithin|unlessStalled|within|withTimeBounds)\b/m;
  expect(await missingFrom(timed, ({ text }) => bound.test(text))).toEqual([]);
  expect(timed.filter(({ lanes }) => lanes !== 1)).toEqual([]);
});

test("no browser runs beside a test that changes the machine's addresses", async () => {
  for (const part of [...Object.values(CI_PARTS), ...extendedParts].filter(
    ({ lanes }) => lanes > 1,
  )) {
    const sources = await Promise.all(filesOf(part, all).map(sourceAt));
    const users = (module: RegExp) =>
      sources.filter((source) => importsOf(source).some((path) => module.test(path)));
    if (users(/\/chromium\.ts$/).length > 0)
      expect(users(/(faults|^\.)\/network\.ts$/).map(({ path }) => path)).toEqual([]);
  }
});

test("the table of promises names a test and a control of CI for each promise", async () => {
  const promises = (await sourceAt("docs/reference/guarantees.md")).text.matchAll(
    /^(?:\| )?\**(\d+)[. ]/gm,
  );
  const page = (await sourceAt("test/PROMISES.md")).text;
  const rows = [...page.matchAll(/^\| (\d+) +\|[^|]+\| `(\S+)` +\| `(\S+)`/gm)];
  const numbers = (matches: Iterable<RegExpExecArray>) =>
    new Set(Array.from(matches, ([, number]) => number));
  expect(numbers(rows)).toEqual(numbers(promises));
  const files = rows.flatMap(([, , ...paths]) => paths.map((path) => `test/${path}`));
  expect(files.filter((file) => !ciFiles.includes(file))).toEqual([]);
});
