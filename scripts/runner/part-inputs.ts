// What a part of the extended suite depends on. A change of it makes the part due, and voids the part's results.
import { createHash } from "node:crypto";
import type { CodeVersion } from "./code-version.ts";
import type { FileUsers } from "./file-users.ts";
import { filesOf, matchesAny, type Part } from "./part.ts";
import { pinsOf } from "./tools.ts";

/** Each part runs on this version of Bun. */
export const PINNED_BUN = "src/launcher/pinned-bun.ts";
/** Files that count for a part if its tests use them. The kit is left out, since it would make nearly all parts due. */
const TEST_SUPPORT = /^(bench\/|examples\/|test\/(?!kit\/))/;

export class PartInputs {
  readonly #tests: ReadonlySet<string>;

  constructor(
    private readonly part: Part,
    private readonly users: FileUsers,
    testFiles: readonly string[],
  ) {
    this.#tests = new Set(filesOf(part, testFiles));
  }

  includes(path: string): boolean {
    const { dependsOn } = this.part;
    // A pattern of a folder must not select its DESIGN.md.
    if (path.endsWith(".md")) return dependsOn?.includes(path) || this.#isUsed(path);
    if (dependsOn === undefined || matchesAny([PINNED_BUN, ...dependsOn], path)) return true;
    return TEST_SUPPORT.test(path) && this.#isUsed(path);
  }

  /** Differs between two versions of the code if an input, the part's own definition or the running Bun differs. */
  hashIn(version: CodeVersion): string {
    const files = [...version].filter(([path]) => this.includes(path));
    const text = JSON.stringify([this.part, Bun.version, pinsOf(this.part.needs), files]);
    return createHash("sha256").update(text).digest("hex").slice(0, 12);
  }

  /**
   * The changed paths and the new versions of programs that make the part due.
   * @param toolsBefore The text of tools.ts before the change.
   */
  changesAmong(changed: readonly string[], toolsBefore: string): string[] {
    const newPins = pinsOf(this.part.needs).filter((pin) => !toolsBefore.includes(`"${pin}"`));
    return [...newPins, ...changed.filter((path) => this.includes(path))];
  }

  #isUsed(path: string): boolean {
    return this.users.testsUsing(path).some((test) => this.#tests.has(test));
  }
}
