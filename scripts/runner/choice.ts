// Chooses the checks and tests for changed paths, by the rules of test/change-rules.ts.
import {
  CHANGE_RULES,
  type ChangeRule,
  FILE_KIND_RULES,
  PAGE_RULE,
  PATHS_OF_ALL_TESTS,
} from "../../test/change-rules.ts";
import { quickFiles } from "../../test/plan/ci.ts";
import { type Check, CI_CHECKS } from "./ci-run.ts";
import { FileUsers } from "./file-users.ts";
import { allTestFiles, matchesAny } from "./part.ts";

export interface Choice {
  readonly checks: readonly Check[];
  /** Test files, also those that only the extended suite has. */
  readonly tests: ReadonlySet<string>;
  /** The paths for which the choice is all of CI. */
  readonly unknownPaths: readonly string[];
}

export function chooseFor(paths: readonly string[]): Choice {
  const all = allTestFiles();
  const unknownPaths = paths.filter((path) => rulesOf(path).length === 0);
  if (unknownPaths.length > 0) return { checks: CI_CHECKS, tests: new Set(all), unknownPaths };

  const rules = [
    ...new Set(paths.flatMap((path) => [...rulesOf(path), ...matching(FILE_KIND_RULES, path)])),
  ];
  const patterns = rules.flatMap(testPatternsOf);
  const users = FileUsers.ofRepository();
  const chosen = new Set([
    ...(rules.some(({ isQuick }) => isQuick) ? quickFiles() : []),
    ...paths.flatMap((path) => users.testsUsing(path)),
  ]);
  return {
    checks: CI_CHECKS.filter((check) => rules.some(({ checks }) => checks?.includes(check))),
    tests: new Set(all.filter((file) => chosen.has(file) || matchesAny(patterns, file))),
    unknownPaths,
  };
}

/** The rule's patterns of tests, from the repository's root. */
export function testPatternsOf({ tests = [] }: ChangeRule): string[] {
  return tests.map((pattern) => `test/${pattern}.test.ts`);
}

function rulesOf(path: string): readonly ChangeRule[] {
  if (matchesAny(PATHS_OF_ALL_TESTS, path)) return [];
  return matchesAny(PAGE_RULE.paths, path) ? [PAGE_RULE] : matching(CHANGE_RULES, path);
}

function matching(rules: readonly ChangeRule[], path: string): ChangeRule[] {
  return rules.filter(({ paths }) => matchesAny(paths, path));
}
