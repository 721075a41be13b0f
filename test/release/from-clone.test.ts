// Types the first commands of the manual as they are printed, beside a clean clone.
import { expect, test } from "bun:test";
import { expectWithin, markTimed, Stopwatch } from "../kit/real-time.ts";
import { LANGUAGES } from "./languages.ts";
import { Newcomer } from "./newcomer.ts";

const PAGE = "docs/start.md";
const PROMISED_MS = 90_000;

markTimed(() => {
  test.each(Object.entries(LANGUAGES))(
    "in %s, three commands lead from a clone to a cluster, where the first program gets its lock",
    async (name, language) => {
      const newcomer = await Newcomer.withClone(language);
      const lines = newcomer.readBlock(PAGE, `install for ${name}`, "sh").trimEnd().split("\n");
      expect(lines).toHaveLength(3);
      const watch = new Stopwatch();
      for (const line of lines.slice(0, -1)) await newcomer.run(line);
      await newcomer.startDev(lines.at(-1) ?? "");
      const duration = watch.read();
      console.log(`${name}: the three commands took ${(duration.ms / 1e3).toFixed(1)} s`);

      const { block, program } = language;
      await newcomer.write(program.file, newcomer.readBlock(PAGE, "first lock", block));
      expect(await newcomer.run(program.command)).toMatch(/^holding orders, token \d+\n$/);
      expectWithin("the three commands", duration, PROMISED_MS);
    },
    900_000,
  );
});
