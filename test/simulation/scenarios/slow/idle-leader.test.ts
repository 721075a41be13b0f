// The queries of an idle leader, in today's simulation and in that of the last release with its own source.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { NAMED_ALARM_ROWS } from "../../../../src/actors/alarms/stored-alarm.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { LAST_RELEASE } from "../../../kit/released.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import * as today from "../step-story.ts";

const HOUR_MS = 3_600_000;
/** The pauses between polls are random, so each change of the code shifts the count a little. A further sweep adds 120. */
const JITTER = 20;

/** The number of calls to the store in an hour, with one sleeping alarm. */
function idleQueries(
  { StepStory }: typeof today,
  prepare: (story: today.StepStory) => void = () => {},
): number {
  const story = new StepStory({ nodes: 1, leaseMs: 60_000 });
  story.send(`move alarm:${24 * HOUR_MS}`);
  prepare(story);
  story.pass(300_000); // the trimming ends
  story.recordTrace();
  story.pass(HOUR_MS);
  return story.count(/store \w+(?!.* answer$)/);
}

test(
  "for a prefix without names an idle leader makes no more queries than that of the last release, and with a name it does",
  async () => {
    const folder = await temporaryFolder();
    await LAST_RELEASE.extract(folder, "test/simulation", "test/kit", "test/contract");
    const released = idleQueries(
      await import(join(folder, "test/simulation/scenarios/step-story.ts")),
    );
    const nameless = idleQueries(today);
    const named = idleQueries(today, (story) =>
      story.put(
        JSON.stringify({ charge: { at: story.wallMs + 24 * HOUR_MS } }),
        NAMED_ALARM_ROWS + today.KEY,
      ),
    );
    console.log(
      `queries in an hour: the last release ${released}, today ${nameless}, with a name ${named}`,
    );
    expect(nameless).toBeLessThanOrEqual(released + JITTER);
    expect(named).toBeGreaterThan(released + JITTER);
  },
  STEPPED_TEST_TIMEOUT_MS,
);
