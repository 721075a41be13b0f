// examples/subscriptions passes each language's checker, and a copy with a misspelled alarm does not.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { mypyProblems, tscProblems, vetProblems } from "../checkers.ts";
import { ROOT } from "../manual.ts";
import { installPackages } from "./install-packages.ts";

/** A test may install the packages. */
const TIMEOUT_MS = 420_000;

const read = (file: string): string =>
  readFileSync(join(ROOT, "examples/subscriptions", file), "utf8");

test(
  "mypy --strict accepts the example, and refuses a wrong alarm name",
  async () => {
    const files = [
      "subscription.py",
      "backend.py",
      "customers.py",
      "main.py",
      "test_subscription.py",
    ];
    const programs = {
      ...Object.fromEntries(files.map((file) => [file, read(file)])),
      "wrong.py": read("subscription.py").replace("Subscription.collect)", "Subscription.chrage)"),
    };
    const packages = join(await installPackages("python"), "packages");
    expect(await mypyProblems(programs, packages)).toEqual([
      expect.stringMatching(/^wrong.py.* has no attribute "chrage"/),
    ]);
  },
  TIMEOUT_MS,
);

test(
  "tsc --strict accepts the example, and refuses a wrong alarm name",
  async () => {
    const source = read("subscription.ts");
    const wrong = source.replace('(0, "collect")', '(0, "chrage")');
    const files = [
      "subscription.ts",
      "backend.ts",
      "customers.ts",
      "main.ts",
      "subscription.test.ts",
    ];
    const right = Object.fromEntries(files.map((file) => [file, read(file)]));
    expect(await tscProblems({ ...right, "wrong.ts": wrong })).toEqual([
      expect.stringMatching(/^wrong.ts.*"chrage"' is not assignable/),
    ]);
  },
  TIMEOUT_MS,
);

test(
  "go vet accepts the example, and refuses a wrong alarm name",
  async () => {
    const [main, actor] = [read("go/main.go"), read("go/subscription.go")];
    const problems = await vetProblems({
      "right/main.go": main,
      "right/subscription.go": actor,
      "right/customers.go": read("go/customers.go"),
      "wrong/customers.go": read("go/customers.go"),
      "wrong/main.go": main,
      "wrong/subscription.go": actor.replace("Collect.Set(", "Chrage.Set("),
    });
    expect(problems).toEqual([expect.stringMatching(/wrong.subscription.go.*undefined: Chrage/)]);
  },
  TIMEOUT_MS,
);
