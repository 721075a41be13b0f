// The test runners of users, each with Hedgerow's client installed.
import { join } from "node:path";
import { $ } from "bun";
import { installPythonClient } from "../../kit/python.ts";
import { pack, packClient } from "../../repo/package/package-kit.ts";
import { GO_CLIENT } from "../go-kit.ts";

const NPM_PACKAGES = ["vitest@5.1.2", "vite@8.4.6", "jest@30.5.2"];
const TEST_TIMEOUT = "60000";

export interface Runner {
  /** As in the manual's code blocks. */
  readonly language: "python" | "go" | "js";
  /** File in this folder with the tests. */
  readonly cases: string;
  /** The flag that selects tests by name. */
  readonly select: string;
  /** Writes the tests to a folder of the project. Returns the command that runs them there. */
  prepare(folder: string, source: string): Promise<string[]>;
}

/** Installs both packed packages beside Vitest and Jest. Subfolders of `project` can then use them. */
export async function installNpmPackages(project: string): Promise<void> {
  await Bun.write(join(project, "package.json"), "{}");
  const files = [await pack(project), await packClient(project)];
  await $`${process.execPath} add --prefer-offline ${files} ${NPM_PACKAGES}`.cwd(project).quiet();
}

function javaScript(file: string, command: string[], edit = (source: string) => source): Runner {
  return {
    language: "js",
    cases: "cases.mjs",
    select: "-t",
    async prepare(folder, source) {
      await Bun.write(join(folder, "package.json"), "{}");
      await Bun.write(join(folder, file), edit(source));
      return command;
    },
  };
}

const toCommonJs = (source: string) =>
  source.replace(/^import (.*) from (".*");$/gm, "const $1 = require($2);");
const JEST = ["../node_modules/jest/bin/jest.js", "--testTimeout", TEST_TIMEOUT];

export const RUNNERS = {
  pytest: {
    language: "python",
    cases: "cases.py",
    select: "-k",
    async prepare(folder, source) {
      await Bun.write(join(folder, "test_app.py"), source);
      return [await installPythonClient(), "-m", "pytest", "--strict-markers", "-Werror"];
    },
  },
  "go test": {
    language: "go",
    cases: "cases_test.go",
    select: "-run",
    async prepare(folder, source) {
      await Bun.write(join(folder, "app_test.go"), source);
      await $`go mod init example.com/app && go mod edit -replace hedgerow=${GO_CLIENT} && go mod tidy`
        .cwd(folder)
        .quiet();
      return ["go", "test", "-vet", "off", "-ldflags=-w", "-count", "1", "-parallel", "4"];
    },
  },
  Vitest: javaScript("app.test.mjs", [
    ...["node", "../node_modules/vitest/vitest.mjs", "run", "--globals"],
    ...["--testTimeout", TEST_TIMEOUT, "--hookTimeout", TEST_TIMEOUT],
  ]),
  "Jest with CommonJS": javaScript("app.test.js", ["node", ...JEST], toCommonJs),
  "Jest with ES modules": javaScript("app.test.mjs", [
    "node",
    "--experimental-vm-modules",
    ...JEST,
  ]),
  "bun test": javaScript("app.test.mjs", [process.execPath, "test", "--timeout", TEST_TIMEOUT]),
} satisfies Record<string, Runner>;
