// The times of schedules beside those of robfig/cron, which Kubernetes uses, and of the IANA database.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { HedgerowError } from "../../src/errors.ts";
import {
  defineSchedule,
  type ScheduleDefinition,
} from "../../src/schedules/schedule-definition.ts";
import { temporaryFolder } from "../kit/at-end.ts";
import { Prng } from "../simulation/world/prng.ts";
import { run } from "./go-kit.ts";

const TZDATA = "tzdata==2026.6";
const ROBFIG = "github.com/robfig/cron/v3@v3.0.1";
const EXPRESSIONS = 10_000;
const START_S = Date.UTC(2027, 0, 1) / 1e3;
const DAY_S = 86_400;
const DAYS = 731;
const TIMEOUT_MS = 300_000;

/** Least value, greatest value and names of each field. */
const FIELDS: readonly (readonly [number, number, string?])[] = [
  [0, 59],
  [0, 23],
  [1, 31],
  [1, 12, "jan feb MAR apr may Jun jul aug sep oct nov dec"],
  [0, 6, "sun MON tue Wed thu fri sat"],
];

function expressionOf(prng: Prng): string {
  const between = (min: number, max: number) => min + Math.floor(prng.next() * (max - min + 1));
  const fields = FIELDS.map(([min, max, names]) => {
    const word = (value: number) => (prng.chance(0.3) && names?.split(" ")[value - min]) || value;
    const item = () => {
      const first = between(min, max);
      const range = `${word(first)}-${word(between(first, max))}`;
      const base = prng.pick([word(first), word(first), range, range, "*", "?"]);
      return `${base}${prng.chance(0.3) ? `/${prng.pick([1, 2, between(1, max + 9)])}` : ""}`;
    };
    return prng.chance(0.3) ? "*" : Array.from({ length: prng.pick([1, 1, 2, 3]) }, item).join();
  });
  const nickname = prng.pick(["@yearly", "@monthly", "@weekly", "@daily", "@hourly"]);
  return prng.chance(0.005) ? nickname : fields.join(" ");
}

/** Returns null for a refused expression. */
function definitionOf(cron: string): ScheduleDefinition | null {
  try {
    return defineSchedule("job", cron, { timeZone: "UTC" });
  } catch (error) {
    if (HedgerowError.is(error, "invalid_argument")) return null;
    throw error;
  }
}

test(
  "next times in UTC equal those of robfig/cron, unless the expression is refused for that difference",
  async () => {
    const folder = await temporaryFolder();
    await Bun.write(join(folder, "main.go"), Bun.file(join(import.meta.dir, "cron/next.go")));
    for (const words of [["mod", "init", "example.com/next"], ["get", ROBFIG], ["build"]])
      run(["go", ...words], folder);
    const prng = new Prng(1);
    const cases = Array.from({ length: 1.1 * EXPRESSIONS }, () => ({
      cron: expressionOf(prng),
      start: START_S + Math.floor(prng.next() * DAYS * DAY_S),
    }));
    const input = new Response(cases.map(({ start, cron }) => `${start} ${cron}\n`).join(""));
    const lines = (await $`${join(folder, "next")} < ${input}`.text()).split("\n");
    const compared = cases
      .flatMap(({ cron, start }, i) => {
        const definition = definitionOf(cron);
        if (definition === null || lines[i] === "refused") return [];
        let time = start * 1e3;
        const times = Array.from({ length: 5 }, () => {
          time = definition.timetable.next(time);
          return time / 1e3;
        });
        return [{ cron, isEqual: times.join(" ") === lines[i], said: definition.mistakes.join() }];
      })
      .slice(0, EXPRESSIONS);
    expect(compared).toHaveLength(EXPRESSIONS);
    const different = compared.filter(({ isEqual }) => !isEqual);
    console.info(`${different.length} of ${EXPRESSIONS} expressions differ from robfig/cron`);
    expect(different.filter(({ said }) => !said.includes("in Kubernetes"))).toEqual([]);
  },
  TIMEOUT_MS,
);

test(
  "in 2027 and 2028, noon in each zone but Havana is that of the IANA database",
  async () => {
    const folder = await temporaryFolder();
    await $`python3 -m pip install --no-deps --target ${folder} ${TZDATA}`.quiet();
    const days = Array.from({ length: DAYS }, (_, day) => day);
    const times = days.flatMap((day) => [day, day + 1].map((each) => START_S + each * DAY_S));
    const script = join(import.meta.dir, "cron/offsets.py");
    const offsets: Record<string, number[]> = await $`python3 ${script} < ${Response.json(times)}`
      .env({ ...process.env, PYTHONPATH: folder })
      .json();
    const different = Object.entries(offsets).filter(([timeZone, seconds]) => {
      const { timetable } = defineSchedule("job", "0 12 * * *", { timeZone });
      return times.some((time, i) => {
        const offset = seconds[i] as number;
        const isSteadyDay = i % 2 === 0 && offset === seconds[i + 1];
        if (!isSteadyDay) return false;
        return (timetable.next(time * 1e3) / 1e3 + offset) % DAY_S !== DAY_S / 2;
      });
    });
    console.info(`${different.length} of ${Object.keys(offsets).length} zones differ`);
    expect(different.map(([zone]) => zone)).toEqual(["America/Havana", "Cuba"]);
  },
  TIMEOUT_MS,
);
