// The command `verify`, in a small repository that has the scripts and an empty file for each test.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { root } from "../../../../scripts/bun.ts";
import { allTestFiles } from "../../../../scripts/runner/part.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { startProcess } from "../../../kit/cli/serve-kit.ts";

async function run(folder: string, ...words: string[]) {
  const program = startProcess(words, folder, {}, [process.execPath]);
  return { exitCode: await program.ended(), output: program.stdout + program.stderr };
}

async function repository() {
  const folder = await temporaryFolder();
  const git = (...words: string[]) =>
    $`git -c user.name=test -c user.email=test@example.com ${words}`.cwd(folder).quiet();
  const write = (path: string) => Bun.write(join(folder, path), `// ${path}`);
  for (const file of allTestFiles()) await Bun.write(join(folder, file), "");
  await $`cp -r --parents scripts test/plan test/change-rules.ts ${folder}`.cwd(root);
  await write("src/claims/locks/moved.ts");
  await git("init", "-b", "main");
  await git("add", ".");
  await git("commit", "-m", "base");
  return {
    folder,
    git,
    write,
    verify: (...words: string[]) => run(folder, "scripts/verify.ts", ...words),
  };
}

test("a branch's change has its commits, both paths of a moved file, and new files", async () => {
  const { git, write, verify } = await repository();
  expect(await verify()).toEqual({
    exitCode: 2,
    output: expect.stringMatching(/^nothing differs/),
  });
  await git("switch", "-c", "topic");
  await git("mv", "src/claims/locks", "src/topics");
  await git("commit", "-m", "move");
  await write("clients/go/new file.go");
  const { exitCode, output } = await verify("--list");
  expect(output).toContain(
    ": src/claims/locks/moved.ts, src/topics/moved.ts, clients/go/new file.go\n",
  );
  expect(output).toMatch(
    /== chosen\n.* go, .*\n {2}all quick tests\n(.*\n)* {2}test\/process\/ .*\blocks,/,
  );
  expect(output).toMatch(
    /== left out\n {2}checks: python, .*\n {2}test files of CI: \d+ of test\//,
  );
  expect(exitCode).toBe(0);

  expect((await verify("--list", "--base", "HEAD")).output).toContain(": clients/go/new file.go\n");
  await write("unknown.txt");
  expect((await verify("--list")).output).toMatch(/all of CI, since .* unknown\.txt\n/);
});

test("a second run in the same clone is refused", async () => {
  const { folder, verify } = await repository();
  const holding = `import { tryRunLock } from "./scripts/runner/run-lock.ts";
    console.log(await tryRunLock("verify")); await Bun.sleep(120_000);`;
  await startProcess(["-e", holding], folder, {}, [process.execPath]).waitForOutput(/true/);
  const { exitCode, output } = await verify("src/claims/locks");
  expect(output).toEndWith("another run of verify uses this clone: wait for it, or stop it\n");
  expect(exitCode).toBe(2);
});

test.each([
  [
    ["--base", "no-such-commit"],
    "no-such-commit is no commit of this clone: fetch it, or give another with --base",
  ],
  [["--base", "HEAD", "src"], "--base and paths exclude each other: give one of them"],
  [["src/missing.ts"], "src/missing.ts is not in the repository: give a path from its root"],
  [["--all"], "Unknown option '--all': see bun run verify --help"],
])("%j is refused in one line", async (words, line) => {
  expect(await run(root, "scripts/verify.ts", ...words)).toEqual({
    exitCode: 2,
    output: `${line}\n`,
  });
});

test.each([
  [false, "2 passed, 1 failed"],
  [
    true,
    "jobs that did not start after the failure: 1\n0 runs were inconclusive\n1 passed, 1 failed",
  ],
])("with stopsAtFailure %p, a run ends with its costs and its verdict", async (stops, end) => {
  const folder = await temporaryFolder();
  const busy = "while (process.cpuUsage().user < 600_000);";
  const jobs = [
    { name: "busy", command: [process.execPath, "-e", busy] },
    { name: "failing", command: ["false"] },
    { name: "last", command: ["true"] },
  ];
  const parts = JSON.stringify([{ name: "only", needs: [], lanes: 1, jobs }]);
  const program = `import { runCiParts } from "${root}/scripts/runner/ci-run.ts";
    process.exit((await runCiParts(${parts}, "${folder}/logs", { stopsAtFailure: ${stops} })) ? 0 : 1);`;
  const { exitCode, output } = await run(folder, "-e", program);
  expect(output).toMatch(/== the most costly jobs\nok .* CPU +[1-9] s {2}busy\n/);
  expect(output).toMatch(
    /^wall time: [\d.]+ minutes \(install .*, only .*\)\nCPU time of the jobs/m,
  );
  expect(output).toEndWith(`${end}\n`);
  expect(exitCode).toBe(1);
});
