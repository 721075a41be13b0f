// The parts of the extended suite lose no test, and depend on paths that exist.
import { expect, test } from "bun:test";
import { root } from "../../../scripts/bun.ts";
import { PINNED_BUN } from "../../../scripts/runner/part-inputs.ts";
import {
  allTestFiles,
  filesOf,
  matchesAny,
  type Part,
  selectionOf,
} from "../../../scripts/runner/part.ts";
import { CI_PARTS, quickFiles } from "../../plan/ci.ts";
import { EXTENDED_PARTS } from "../../plan/extended.ts";

const all = allTestFiles();
const ciFiles = [...quickFiles(), ...Object.values(CI_PARTS).flatMap((part) => filesOf(part, all))];

/** The files whose untimed tests run neither in these parts nor in CI. */
function filesWithLostTests(parts: readonly Part[]): string[] {
  const untimed = parts.flatMap((part) =>
    filesOf(part, all).filter((file) => selectionOf(part, file) !== "timed"),
  );
  const covered = new Set([...ciFiles, ...untimed]);
  return parts.flatMap((part) => filesOf(part, all)).filter((file) => !covered.has(file));
}

test("the tests that a timed part leaves out run in another part or in CI", () => {
  const fix = "add the file to an untimed part, or to wholeFiles";
  expect(filesWithLostTests(Object.values(EXTENDED_PARTS)), fix).toEqual([]);
});

test("control: a file that is only in a timed part is found", () => {
  const files = ["test/unit/cli/slow/doctor-cluster.test.ts"];
  expect(filesWithLostTests([{ files, lanes: 1, needs: [], isTimed: true }])).toEqual(files);
});

const patterns = Object.values(EXTENDED_PARTS).flatMap(({ dependsOn = [] }) => dependsOn);

test("each pattern that makes a part due matches a file", () => {
  const matchesNone = (pattern: string) => new Bun.Glob(pattern).scanSync(root).next().done;
  expect([...new Set([PINNED_BUN, ...patterns])].filter(matchesNone)).toEqual([]);
});

test("each folder of src makes a part due, unless CI and the gate have all its tests", () => {
  const foldersOf = (files: string[]) => new Set(files.map((file) => file.split("/")[1]));
  const files = [...new Bun.Glob("src/*/**/*.ts").scanSync(root)];
  const covered = foldersOf(files.filter((file) => matchesAny(patterns, file)));
  const others = [...foldersOf(files).difference(covered)].sort();
  expect(others, "add the folder to a part's dependsOn").toEqual(["gen", "hashing", "tls"]);
});
