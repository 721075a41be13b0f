// Finds the tests that use a file, by their imports and by the paths in their text.
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../bun.ts";

/** A string that may be a path, also after a variable with a folder. */
const QUOTED_PATH = /(?:["'`]|\}\/)([\w./-]+\.\w+)["'`]/g;
/** The tests that run the suites of other languages. They use each file that those suites name. */
const FOREIGN_SUITES = {
  "test/interop/go-client.test.ts": "clients/go/*_test.go",
  "test/interop/python-client.test.ts": "clients/python/tests/*.py",
};

/** Lists all pages for the checks of the whole manual, which each change of a page chooses. */
const LIST_OF_PAGES = "test/repo/docs/manual.ts";

const isTest = (path: string): boolean => path.endsWith(".test.ts");

export class FileUsers {
  /** For each path, the files of test/ that import or name it. */
  readonly #users = new Map<string, string[]>();
  /** The results of `testsUsing`, since each part of the extended suite asks for the same paths. */
  readonly #tests = new Map<string, readonly string[]>();

  /** @param texts The text of each TypeScript file of test/, by its path from the repository's root. */
  constructor(private readonly texts: ReadonlyMap<string, string>) {
    for (const [file, text] of texts) {
      for (const [, quoted = ""] of text.matchAll(QUOTED_PATH)) {
        if (file === LIST_OF_PAGES && quoted.endsWith(".md")) continue;
        for (const path of [quoted, join(dirname(file), quoted), join("docs", quoted)])
          this.#users.set(path, [...(this.#users.get(path) ?? []), file]);
      }
    }
  }

  static ofRepository(): FileUsers {
    const textsOf = (pattern: string) =>
      [...new Bun.Glob(pattern).scanSync(root)].map(
        (file) => [file, readFileSync(join(root, file), "utf8")] as const,
      );
    const texts = new Map(textsOf("test/**/*.ts"));
    for (const [test, suite] of Object.entries(FOREIGN_SUITES))
      texts.set(test, [texts.get(test), ...textsOf(suite).map(([, text]) => text)].join("\n"));
    return new FileUsers(texts);
  }

  /** The tests that a change of the file concerns. */
  testsUsing(path: string): readonly string[] {
    return this.#tests.getOrInsertComputed(path, () => {
      // Through helpers, most tests import most of src.
      if (/^src\/.*\.ts$/.test(path)) return this.directTestsOf(path);
      const tests = this.testsOf(path);
      if (!path.startsWith("test/") || path.endsWith(".md")) return tests;
      return path.endsWith(".ts") && tests.length > 0 ? tests : this.testsOfFolder(path);
    });
  }

  /** The tests that import or name the file themselves. */
  directTestsOf(path: string): string[] {
    return (this.#users.get(path) ?? []).filter(isTest);
  }

  /** The tests that import or name the file, also through helpers. */
  testsOf(path: string): string[] {
    const found = new Set([path]);
    // A test that another file names, as the plan does, is not a helper of that file.
    for (const file of found)
      if (!isTest(file)) for (const user of this.#users.get(file) ?? []) found.add(user);
    return [...found].filter(isTest);
  }

  /**
   * The tests that may use a file of test/ which is no module of theirs, such as a program in Python. These are the tests
   * of all files in its folder. If the folder has none, the next folder above counts.
   */
  testsOfFolder(path: string): string[] {
    const folder = dirname(path);
    const known = [...this.texts.keys(), ...this.#users.keys()];
    const files = known.filter((file) => file.startsWith(`${folder}/`));
    const tests = files.flatMap((file) => this.testsOf(file));
    return tests.length > 0 || folder === "test" ? tests : this.testsOfFolder(folder);
  }
}
