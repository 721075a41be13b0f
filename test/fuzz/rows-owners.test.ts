import { expect } from "bun:test";
import { decodeParticipant, encodeParticipant } from "../../src/owners/participants.ts";
import { Schedule } from "../../src/tasks/schedule.ts";
import { Story } from "../simulation/scenarios/world.ts";
import { mutateJson, randomJson } from "./kit/json.ts";
import { rounds, test } from "./kit/rounds.ts";

test("any data of a session names a node, or none", async () => {
  const participant = {
    address: "10.0.0.1:8080",
    endpoint: "10.0.0.1:80",
    incarnation: 7,
    missing: ["10.0.0.2:8080"],
  };
  const info = encodeParticipant(participant);
  expect(decodeParticipant(info)).toEqual(participant);
  await rounds(2_000, (prng) => {
    const decoded = decodeParticipant(prng.chance(0.2) ? randomJson(prng) : mutateJson(prng, info));
    if (decoded === null) return;
    const { address, endpoint, incarnation, missing } = decoded;
    const texts = [address, endpoint ?? "", ...missing];
    expect(texts.every((text) => typeof text === "string")).toBe(true);
    expect(Number.isSafeInteger(incarnation)).toBe(true);
  });
});

test("whatever a schedule's key contains, the job runs at its times, or the log has the reason", async () => {
  const last = JSON.stringify({ time: 1_700_000_000_000, attempt: 1, done: true });
  const outcomes = await rounds(25, (prng) => {
    const story = new Story({}, prng.seed);
    const { core, machine } = story.settledLeader();
    const value = prng.chance(0.2) ? randomJson(prng) : mutateJson(prng, last);
    story.outcome(core.log.put("schedule/job", value.toWellFormed().slice(0, 10_000)));
    const times: Date[] = [];
    const warnings: string[] = [];
    const logger = {
      warn: (_: string, { error }: { error: string }) => warnings.push(error),
      error: (message: string) => warnings.push(message),
    };
    const runtime = { clock: machine, random: prng };
    const signal = new AbortController().signal;
    const options = { runtime, logger, locks: core.locks, log: core.log, signal } as never;
    void new Schedule("job", "* * * * *", ({ time }) => times.push(time), options).run();
    story.pass(70_000);
    const hasRun = times.length > 0;
    expect(times.every((time) => Number.isSafeInteger(+time))).toBe(true);
    if (hasRun) expect(warnings).toEqual([]);
    else expect(warnings[0]).toContain("holds something else than a schedule");
    return hasRun;
  });
  expect(new Set(outcomes)).toEqual(new Set([true, false]));
});
