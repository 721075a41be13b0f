// Types the README's first command as it is printed, in a clean clone with an empty cache of npx.
import { describe, expect, test } from "bun:test";
import { $ } from "bun";
import { createClient } from "../../../src/client/index.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { LONG } from "../../kit/long.ts";
import { until } from "../../kit/wait.ts";
import { createOrigin, inClone } from "../../release/newcomer.ts";
import { NEWEST_NPM, type Npm, NPMS } from "../../release/npms.ts";
import type { Terminal } from "../../release/terminal.ts";
import { ROOT } from "../docs/manual.ts";
import { TIMEOUT_MS } from "./package-kit.ts";

const ALLOW_SCRIPTS = "--allow-scripts=bun";

async function inNewClone(npm: Npm): Promise<{ terminal: Terminal; command: string }> {
  const home = await testFolder();
  const terminal = await inClone(home, await createOrigin(home), npm);
  const [command = ""] = terminal.readCommands("README.md", "first commands");
  return { terminal, command };
}

describe.each([...NPMS])("with npm $version", (npm) => {
  test(
    "the first command starts three nodes, which take a put, a get, a send and a broadcast",
    async () => {
      const { terminal, command } = await inNewClone(npm);
      await terminal.startDev(command);
      const client = createClient({ addresses: `http://127.0.0.1:${terminal.port}` });
      await until("three members", async () => (await client.status({})).members.length === 3);
      const replies: string[] = [];
      for (const request of terminal.readCommands("README.md", "requests"))
        replies.push(await terminal.run(`${request} --fail-with-body`));
      const [put, get, send, broadcast] = replies;
      expect(put).toContain("key=samplekey, value=some value");
      expect(get).toContain("Value:some value");
      expect(send).toContain("hello-world");
      expect(broadcast?.match(/hello-all/g), broadcast).toHaveLength(3);
    },
    TIMEOUT_MS,
  );
});

if (LONG && Bun.semver.satisfies(NEWEST_NPM.version, ">=12")) {
  test(
    "after a try without the flag, the first command fails until the manual's line deletes the cache of npx",
    async () => {
      const { terminal, command } = await inNewClone(NEWEST_NPM);
      const symptom = "Bun's postinstall script was not run";
      await expect(terminal.startDev(command.replace(ALLOW_SCRIPTS, ""))).rejects.toThrow(symptom);
      await expect(terminal.startDev(command)).rejects.toThrow(symptom);
      await terminal.run(...terminal.readCommands("docs/start.md", "after a failed try"));
      await terminal.startDev(command);
    },
    TIMEOUT_MS,
  );
}

test("each command of the repository that installs Bun with npm allows its install script", async () => {
  const pattern = String.raw`(npx|npm install -g)( -\S+)* bun\b`;
  const found = await $`git grep -InE ${pattern}`.cwd(ROOT).text();
  const lines = found.trimEnd().split("\n");
  expect(lines.length).toBeGreaterThan(10);
  expect(lines.filter((line) => !line.includes(ALLOW_SCRIPTS))).toEqual([]);
});
