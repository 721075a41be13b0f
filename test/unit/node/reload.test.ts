import { expect, test } from "bun:test";
import { join } from "node:path";
import { inFolder } from "../../kit/cli/process-kit.ts";
import { LEADS, Program, programSource } from "./program-kit.ts";

const SAVES = 3;
/** Maximum time from the new program's first line to its lease, without the time in which Bun loads the program. */
const LEADER_MS = 1_000;

const WATCHED = `console.log("loaded", Date.now());
  const node = await start();
  await node.lock("jobs").acquire();
  await node.semaphore("permits", 1).acquire();
  console.log("ready", Date.now(), node.isLeader);`;

test.each(["--watch", "--hot"])(
  "bun %s reloads a leading program, then the new one leads and takes its locks at once",
  (flag) =>
    inFolder(async (folder) => {
      const source = programSource(WATCHED);
      const flags = [flag, "--no-clear-screen"];
      await using program = await Program.run(folder, source, { flags });
      for (let save = 1; save <= SAVES; save++) {
        await program.printed("ready", save);
        await Bun.write(join(folder, "program.ts"), `${source}// ${save}\n`);
      }
      await program.printed("ready", SAVES + 1);
      const loaded = [...program.output.matchAll(/loaded (\d+)/g)].map(([, at]) => Number(at));
      const ready = [...program.output.matchAll(/ready (\d+) true/g)].map(([, at]) => Number(at));
      expect(program.output.split(LEADS)).toHaveLength(SAVES + 2);
      for (const [i, at] of ready.entries()) expect(at - (loaded[i] ?? 0)).toBeLessThan(LEADER_MS);
      expect(ready).toHaveLength(SAVES + 1);
    }),
);
