import { beforeEach, expect, test } from "bun:test";
import { version } from "../../../../package.json";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import type { Node } from "../../../process/processes.ts";
import { LAST_RELEASE } from "../../../kit/released.ts";
import { clusterOf, startNode } from "../node-process.ts";

const LONG_LEASE = ["--lease", "60s"];
const CALL_MS = 60_000;
const TIMEOUT_MS = 180_000;

/** Folder with the nodes' database. */
let folder = "";
beforeEach(async () => {
  folder = await temporaryFolder();
});

test.each([LAST_RELEASE])(
  "nodes replace those of $name one by one",
  async (release) => {
    const flags = LONG_LEASE;
    const program = await release.binary();
    const cluster = [1, 2, 3].map(() => startNode(folder, { flags, program }));
    await clusterOf(...cluster);
    for (const [i, former] of cluster.entries()) {
      former.signal("SIGTERM");
      expect(await former.exited()).toBe(0);
      const node = startNode(folder, { flags, place: former.place });
      cluster[i] = node;
      await clusterOf(...cluster);
      expect(await node.put("key", `${i}`, `${i}`, CALL_MS)).toMatchObject({ ok: true });
    }
    const [node] = cluster as [Node];
    expect((await node.entries("key")).map(({ value }) => value)).toEqual(["2", "1", "0"]);
  },
  TIMEOUT_MS,
);

test(
  "in a mixed cluster, status and members of each node show each node's version",
  async () => {
    const program = await LAST_RELEASE.binary();
    const flags = LONG_LEASE;
    const [released, current] = [
      startNode(folder, { program, flags }),
      startNode(folder, { flags }),
    ];
    await clusterOf(released, current);
    const releasedVersion = JSON.parse(LAST_RELEASE.text("package.json")).version;
    expect(version).not.toBe(releasedVersion);
    for (const { url } of [released, current]) {
      for (const command of ["status", "members"]) {
        const { stdout } = await cli([command, "--server", url]);
        const versionOf = ({ address }: Node) =>
          stdout
            .split("\n")
            .find((row) => row.startsWith(`${address} `))
            ?.split(" ")
            .at(-1);
        expect([released, current].map(versionOf)).toEqual([releasedVersion, version]);
      }
    }
  },
  TIMEOUT_MS,
);
