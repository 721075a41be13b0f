import { expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryFolder } from "../kit/at-end.ts";
import { Process } from "../kit/cli/process-kit.ts";
import { RELEASES_TO_RUN } from "../kit/released.ts";
import { BINARY, Cluster, freePlaces, type FreePlace } from "./processes.ts";

const HELD = ["--", "sh", "-c", 'echo "$HEDGEROW_LOCK_TOKEN$HEDGEROW_SEMAPHORE_OWNER"; sleep 3'];

test.each(RELEASES_TO_RUN)(
  "commands hold locks and permits at nodes of $name, and its commands at current nodes",
  async (release) => {
    const folder = await temporaryFolder();
    const released = await release.extract(join(folder, "released"));
    const places = freePlaces(2) as [FreePlace, FreePlace];
    const runs = [
      { place: { ...places[0], within: [process.execPath] }, binary: released, cli: [BINARY] },
      { place: places[1], binary: BINARY, cli: [process.execPath, released] },
    ];
    for (const { place, binary, cli } of runs) {
      await using cluster = await Cluster.start({ places: [place], binary });
      const { url } = await cluster.settled();
      const holds = [
        ["lock", "jobs"],
        ["semaphore", "acquire", "jobs", "--limit", "1"],
        ["semaphore", "acquire", "others", "--limit", "1", "--owner", "me"],
      ].map(async (words) => {
        const command = new Process([...words, "--server", url, ...HELD], folder, {}, cli);
        expect([await command.ended(), command.stderr]).toEqual([0, ""]);
        expect(command.stdout.trim()).not.toBe("");
      });
      await Promise.all(holds);
    }
  },
  60_000,
);
