import { join } from "node:path";
import { $ } from "bun";
import { barePath } from "../kit/bare-path.ts";
import { commit } from "../repo/package/package-kit.ts";

/** Stands for HOST/PATH of the manual. Git reads it from a local repository. */
export const REPOSITORY = "127.0.0.1/hedgerow";

export interface Language {
  /** As in the manual's code blocks. */
  readonly block: string;
  /** Creates a project with a test runner and without Hedgerow in `home/app`. Returns the variables of its shell. */
  createProject(home: string): Promise<{ readonly PATH: string } & Record<string, string>>;
  readonly program: { readonly file: string; readonly command: string };
  readonly tests: { readonly file: string; readonly command: string; readonly passed: RegExp };
}

export const LANGUAGES: Readonly<Record<string, Language>> = {
  Python: {
    block: "python",
    async createProject(home) {
      await $`python3 -m venv venv && venv/bin/pip install pytest==9.2.0`.cwd(home).quiet();
      return { PATH: join(home, "venv/bin"), PYTHONPATH: "" };
    },
    program: { file: "lock.py", command: "python lock.py" },
    tests: { file: "test_export.py", command: "pytest", passed: /1 passed/ },
  },
  Node: {
    block: "js",
    async createProject(home) {
      const install = ["install", "--prefer-offline", "vitest@4.1.12", "vite@7.3.8"];
      await $`npm init -y && npm ${install}`.cwd(join(home, "app")).quiet();
      const PATH = await barePath(home, ["node", "npm", "npx", "sh"]);
      return { PATH, XDG_CACHE_HOME: join(home, "cache") };
    },
    program: { file: "lock.mjs", command: "node lock.mjs" },
    tests: {
      file: "export.test.mjs",
      command: "npx vitest run --testTimeout 60000",
      passed: /Tests.*1 passed/,
    },
  },
  Go: {
    block: "go",
    async createProject(home) {
      await $`go mod init example.com/app`.cwd(join(home, "app")).quiet();
      const url = await commit(home);
      await $`git --git-dir ${home}/hedgerow.git branch -M main`;
      return {
        PATH: await barePath(home, ["go", "git", "tar", "gzip"]),
        GOPRIVATE: `${REPOSITORY}.git`,
        GIT_CONFIG_COUNT: "1",
        GIT_CONFIG_KEY_0: `url.${url.replace(/^git\+|\.git$/g, "")}.insteadOf`,
        GIT_CONFIG_VALUE_0: `https://${REPOSITORY}`,
      };
    },
    program: { file: "main.go", command: "go mod tidy && go run ." },
    tests: { file: "export/export_test.go", command: "go test ./export", passed: /^ok/ },
  },
};
