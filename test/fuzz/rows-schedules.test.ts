import { expect } from "bun:test";
import { MINUTE_MS, ScheduleStory } from "../simulation/scenarios/schedule-story.ts";
import { mutateJson, randomJson } from "./kit/json.ts";
import { rounds, test } from "./kit/rounds.ts";

const KEYS = [
  "schedule/job",
  "__schedule/state/job",
  "__schedule/runs/job",
  "__schedule/pause/job",
];

test("whatever a schedule's rows contain, the job runs again, and list and history can be read", async () => {
  await rounds(40, (prng) => {
    const story = new ScheduleStory({ nodes: 1 }, prng.seed);
    const { log, schedules } = story.anyNode.core;
    story.declare();
    story.untilCalls(1);
    story.pass(1_000);
    const key = prng.pick(KEYS);
    const stored = story.value(log.get(key))[0]?.value ?? "[]";
    const value = prng.chance(0.2) ? randomJson(prng) : mutateJson(prng, stored);
    story.value(log.put(key, value.slice(0, 10_000).toWellFormed(), { noAppend: true }));
    story.value(schedules.admin.list());
    story.pass(MINUTE_MS);
    expect(story.calls.length).toBeGreaterThan(1);
    expect(story.runs().every(({ time }) => !Number.isNaN(+time))).toBe(true);
  });
});
