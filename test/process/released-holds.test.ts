import { expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryFolder } from "../kit/at-end.ts";
import { PROGRAM } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { RELEASES, RELEASES_TO_RUN } from "../kit/released.ts";
import { until } from "../kit/wait.ts";

/** Outlasts a stall. A command holds its claim for longer, which needs renewals. */
const CLAIM_LEASE_S = 20;
/** With these flags a node gives its permits that lease. */
const NODE_FLAGS = ["--lease", `${(CLAIM_LEASE_S - 2) / 2}s`];
const HELD = `echo "$HEDGEROW_LOCK_TOKEN$HEDGEROW_SEMAPHORE_OWNER"; sleep ${CLAIM_LEASE_S + 2}`;

test("the commands of each release hold locks and permits at a current node, and current commands at released nodes", async () => {
  const folder = await temporaryFolder();
  const current = await serve(await temporaryFolder(), NODE_FLAGS);
  const pairs: { name: string; cli: readonly string[]; url: string }[] = [];
  for (const release of RELEASES) {
    const released = [process.execPath, await release.extract(join(folder, release.name))];
    pairs.push({ name: `${release.name}-at-current`, cli: released, url: current.url });
    if (!RELEASES_TO_RUN.includes(release)) continue;
    const { url } = await serve(await temporaryFolder(), NODE_FLAGS, released);
    pairs.push({ name: `current-at-${release.name}`, cli: PROGRAM, url });
  }

  const commands = [];
  for (const { name, cli, url } of pairs) {
    for (const words of [
      ["lock", name, "--lease", `${CLAIM_LEASE_S}s`],
      ["semaphore", "acquire", name, "--limit", "1"],
      ["semaphore", "acquire", `${name}-owned`, "--limit", "1", "--owner", "me"],
    ]) {
      const argv = [...words, "--server", url, "--", "sh", "-c", HELD];
      const command = startProcess(argv, folder, {}, cli);
      // Commands that all start at once would starve the nodes.
      await until(`${words} holds`, () => command.stdout !== "" || command.stderr !== "");
      commands.push({ words, command });
    }
  }
  for (const { words, command } of commands) {
    expect([await command.ended(), command.stderr], words.join(" ")).toEqual([0, ""]);
    expect(command.stdout.trim()).not.toBe("");
  }
}, 300_000);
