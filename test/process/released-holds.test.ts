import { expect, test } from "bun:test";
import { temporaryFolder } from "../kit/at-end.ts";
import { PROGRAM } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { LAST_RELEASE } from "../kit/released.ts";
import { until } from "../kit/wait.ts";

/** Outlasts a stall. A command holds its claim for longer, which needs renewals. */
const CLAIM_LEASE_S = 20;
/** With these flags a node gives its permits that lease. */
const NODE_FLAGS = ["--lease", `${(CLAIM_LEASE_S - 2) / 2}s`];
const HELD = `echo "$HEDGEROW_LOCK_TOKEN$HEDGEROW_SEMAPHORE_OWNER"; sleep ${CLAIM_LEASE_S + 2}`;

test("the commands of the last release hold locks and permits at a current node, and current commands at a released node", async () => {
  const folder = await temporaryFolder();
  const current = await serve(await temporaryFolder(), NODE_FLAGS);
  const released = [await LAST_RELEASE.binary()];
  const releasedNode = await serve(await temporaryFolder(), NODE_FLAGS, released);
  const pairs = [
    { name: "released-at-current", cli: released, url: current.url },
    { name: "current-at-released", cli: PROGRAM, url: releasedNode.url },
  ];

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
