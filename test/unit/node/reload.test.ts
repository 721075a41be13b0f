import { expect, test } from "bun:test";
import { join } from "node:path";
import { inFolder } from "../../kit/cli/process-kit.ts";
import { LEADS, Program, programSource } from "./program-kit.ts";

const SAVES = 3;

/** All leases outlast the wait for "ready". */
const WATCHED = `const node = await start();
  await node.lock("jobs", { leaseMs: 60_000 }).acquire();
  await node.semaphore("permits", 1).acquire();
  console.log("ready", node.isLeader);`;

test.each(["--watch", "--hot"])(
  "bun %s reloads a leading program, then the new one leads and takes its locks without waiting for a lease",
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

      expect(program.output.split(LEADS)).toHaveLength(SAVES + 2);
      expect(program.output.match(/ready true/g)).toHaveLength(SAVES + 1);
    }),
);
