// Plays the table of endings with the clients of older releases. They must differ from today's only as listed.
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { RELEASE_30618175, RELEASE_FAB46E51 } from "../../kit/released.ts";
import { ENDINGS, resultIn } from "../ending-results.ts";
import { CELLS, playEnding } from "../endings.ts";
import { CLIENTS } from "../runner-commands.ts";
import { CASE_MS, RunnerPool } from "../runner-pool.ts";
import { DIFFERENCES_OF_30618175, DIFFERENCES_OF_FAB46E51 } from "./older-results.ts";

const CHANGELOG = await Bun.file(join(import.meta.dir, "../../../CHANGELOG.md")).text();
const UPGRADING = (CHANGELOG.match(/^### Upgrading\n.*?^#/gms) ?? []).join("");

describe.each([
  ["0.9.0", RELEASE_FAB46E51, DIFFERENCES_OF_FAB46E51],
  ["0.10.0", RELEASE_30618175, DIFFERENCES_OF_30618175],
])("%s", (_, release, differences) => {
  test("Upgrading names each difference", () => {
    expect(Object.keys(differences).filter((words) => !UPGRADING.includes(words))).toEqual([]);
  });

  describe.each([...CLIENTS])("%s", (client) => {
    const runners = new RunnerPool(client, release);

    for (const [row, column] of CELLS) {
      const today = resultIn(ENDINGS[column][row], client);
      const [listed] = Object.values(differences).flatMap(
        (cells) => resultIn(cells[column]?.[row], client) ?? [],
      );
      const check = async () => {
        expect(listed, "a listed difference must differ").not.toBe(today);
        expect(await playEnding(runners, row, column)).toBe((listed ?? today) as string);
      };
      test(`${row}: ${column}`, check, CASE_MS);
    }
  });
});
