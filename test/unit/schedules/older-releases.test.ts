import { expect, test } from "bun:test";
import { ignoresPauses } from "../../../src/schedules/older-releases.ts";

test("only members before 0.5.0 count as ignoring a pause", () => {
  const releases = [undefined, "0.1.0", "0.4.0", "0.5.0", "0.6.0-rc.1", "0.10.0", "1.0.0"];
  expect(releases.filter(ignoresPauses)).toEqual([undefined, "0.1.0", "0.4.0"]);
});
