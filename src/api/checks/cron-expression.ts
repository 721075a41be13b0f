import { type HedgerowError, usageError } from "../../errors.ts";
import { intervalMsOf, intervalText } from "./interval-expression.ts";

/** A cron expression as a program has declared it. */
export interface CronExpression {
  /** The form to store. Unless it `isExtendedCron`, `Bun.cron.parse` reads this form with the intended times. */
  readonly text: string;
  /** One line for each part that probably means other times than its author expects. */
  readonly mistakes: readonly string[];
}

interface Field {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** Number of different values. */
  readonly size: number;
  /** The duration of a step, as `@every` takes it. Months have none. */
  readonly duration?: (step: number) => string;
  /** Names of the values, from `min` on. The first three letters are a name, too. */
  readonly names?: readonly string[];
}

const MONTHS =
  "january february march april may june july august september october november december";
const WEEKDAYS = "sunday monday tuesday wednesday thursday friday saturday";
const daysInHours = (days: number): string => `${days * 24}h`;
const DAY: Field = { name: "day", min: 1, max: 31, size: 31, duration: daysInHours };
const MONTH: Field = { name: "month", min: 1, max: 12, size: 12, names: MONTHS.split(" ") };
const WEEKDAY: Field = {
  name: "weekday",
  min: 0,
  max: 7,
  size: 7,
  duration: daysInHours,
  names: WEEKDAYS.split(" "),
};
const FIELDS: readonly Field[] = [
  { name: "minute", min: 0, max: 59, size: 60, duration: (step) => `${step}m` },
  { name: "hour", min: 0, max: 23, size: 24, duration: (step) => `${step}h` },
  DAY,
  MONTH,
  WEEKDAY,
];

/** The item of the day field for the last day of a month. */
export const LAST_DAY = "L";
/** Maximum step of `Bun.cron.parse`. */
const MAX_STEP = 127;
/** An item of a field's list: its first value, and optionally its last value and its step. */
const ITEM = /^([^-/]+)(?:-([^-/]+))?(?:\/([^/]+))?$/;
const MONTH_DAYS = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
const NICKNAME = /^@(yearly|annually|monthly|weekly|daily|midnight|hourly)$/i;

/** Syntax of other schedulers: its pattern, its name, and a way around. */
const UNSUPPORTED: readonly (readonly [RegExp, string, string])[] = [
  [/^@reboot$/i, "@reboot", "call the job at the program's start, or in whileLocked"],
  [/^(CRON_)?TZ=/, "a zone in the expression", "give the zone as the schedule's option"],
  [
    /^(\S+ ){5,6}\S+$/,
    "a field for seconds or years",
    'give five fields, as in "30 2 * * *", or an interval, as in "@every 30s"',
  ],
  [
    /^(\S+ ){2}(\S+,)?(\d+|L)W\b/i,
    "W, the nearest working day,",
    "give the possible days, and let the job check the weekday",
  ],
  [
    /^(\S+ ){2}\S*(\bL[-/]|-L\b)/i,
    "L with an offset, a range or a step",
    "give L alone or in a list, or give the possible days and let the job check the date",
  ],
  [
    /^(\S+ ){4}(\S+,)?(\d|[a-z]{3})?(L\b|#)/i,
    "a certain weekday of the month (# or L)",
    "give the weekday alone, and let the job check the day: the second Friday is one of 8 to 14",
  ],
  [/(^|[ ,])H\b|~/, "a random value (H or ~)", "give a number"],
];

/** Throws `invalid_argument`, but not for `mistakes`: only a node knows whether the schedule has them already. */
export function parseCron(given: string): CronExpression {
  const cron = given.trim().split(/\s+/).join(" ");
  const intervalMs = intervalMsOf(cron);
  if (intervalMs !== null) return { text: intervalText(intervalMs), mistakes: [] };
  return new CronParser(cron).parse();
}

/** Whether a stored form has `@every` or `L`. `Bun.cron.parse` reads neither. */
export function isExtendedCron(text: string): boolean {
  const [first, , days = ""] = text.split(" ");
  return first === "@every" || days.split(",").includes(LAST_DAY);
}

class CronParser {
  readonly #problems = new Set<string>();

  constructor(private readonly cron: string) {}

  parse(): CronExpression {
    const { cron } = this;
    if (NICKNAME.test(cron)) return { text: cron, mistakes: [] };
    const texts = cron.replaceAll("?", "*").split(" ");
    if (texts.length !== FIELDS.length) throw this.#error('give five fields, as in "30 2 * * *"');
    const [minutes, hours, days = "", months = "", weekdays = ""] = FIELDS.map((field, i) => {
      const items = (texts[i] as string).split(",");
      return items.map((item) => this.#item(field, item)).join(",");
    });
    const [storedDays, storedWeekdays] = this.#dayFields(days, weekdays);
    const text = [minutes, hours, storedDays, months, storedWeekdays].join(" ");
    if (storedWeekdays === "*" && !this.#hasDate(days, months)) {
      const subject = `schedule: ${JSON.stringify(text)}`;
      throw usageError(`${subject} never occurs: give a date that exists`);
    }
    if (/[ ,]\*,|,\* /.test(` ${text} `))
      this.#problems.add(
        "has * in a list, which then matches every value: write * alone, or remove it",
      );
    const mistakes = [...this.#problems].map((problem) => `${JSON.stringify(text)} ${problem}`);
    return { text, mistakes };
  }

  /** Checks one item of a field's list, and returns its stored form. */
  #item(field: Field, item: string): string {
    if (field === DAY && item.toUpperCase() === LAST_DAY) return LAST_DAY;
    if (/^-0+$/.test(item) && field.min === 0) return item; // Bun reads a negative zero
    const [, from, to, stepText] = ITEM.exec(item) ?? [];
    if (from === undefined) throw this.#valueError(field, item);
    const step = stepText === undefined ? 1 : this.#step(field, stepText);
    if (from === "*" && to === undefined) return item;
    const first = this.#value(field, from);
    if (to === undefined) {
      const isOpen = field === WEEKDAY && stepText !== undefined && first > 0 && first < 7;
      if (isOpen && (7 - first) % step === 0) {
        const fix = `write ${first}-7/${step} with Sundays, or ${first}-6/${step} without`;
        this.#problems.add(`runs on Sundays, too, but not in Kubernetes: ${fix}`);
      }
      return item;
    }
    const last = this.#value(field, to);
    if (first <= last) return item;
    if (field === WEEKDAY && last === 0) return item.replace(`-${to}`, "-7");
    const fix = `write ${first}-${field.max},${field.min}-${last}`;
    throw this.#error(`the range ${from}-${to} runs backwards, so ${fix}`);
  }

  #value(field: Field, text: string): number {
    const word = text.toLowerCase();
    const index = field.names?.findIndex((name) => word === name || word === name.slice(0, 3));
    const value = index === undefined || index < 0 ? numberOf(text) : field.min + index;
    if (value >= field.min && value <= field.max) return value;
    throw this.#valueError(field, text);
  }

  #step({ name, size, duration }: Field, text: string): number {
    const step = numberOf(text);
    if (!(step >= 1)) throw this.#error(`give a step of 1 or more, not ${JSON.stringify(text)}`);
    if (step <= size) return step;
    const problem = `a step cannot span more than ${size} ${name}s`;
    const fix =
      duration === undefined
        ? "give the possible months, and let the job check the date"
        : `give an interval, as in "@every ${duration(step)}"`;
    if (step > MAX_STEP) throw this.#error(`${problem}, so ${fix}`);
    this.#problems.add(`does not run every ${step} ${name}s, since ${problem}: ${fix}`);
    return step;
  }

  /**
   * A date must match both day fields if one is a wildcard, and else either. For Bun a wildcard is only `*`. For cronie
   * it begins with `*`. For Kubernetes it has an item `*` whose step is 1. Where these two agree, their reading counts.
   */
  #dayFields(days: string, weekdays: string): string[] {
    const both = [days, weekdays];
    if (both.includes("*")) return both;
    const hasAll = (field: string) => /(^|,)\*(\/\+?0*1)?(,|$)/.test(field);
    const inKubernetes = both.some(hasAll);
    const inCronie = both.some((field) => field.startsWith("*"));
    if (inKubernetes && inCronie) return both.map((field) => (hasAll(field) ? "*" : field));
    if (inKubernetes || inCronie) {
      const other = inCronie ? "cronie" : "Kubernetes";
      const problem = `runs if the day or the weekday matches, but in ${other} only if both do`;
      this.#problems.add(
        `${problem}: put * in one of the two fields, and let the job check the date`,
      );
    }
    return both;
  }

  /** Whether one of the months has one of the days. Both fields are valid. */
  #hasDate(days: string, months: string): boolean {
    const firstDay = Math.min(
      ...days.split(",").map((item) => numberOf(item.split(/[-/]/)[0] ?? "") || 1),
    );
    return months.split(",").some((item) => {
      const [, from = "", to, step] = ITEM.exec(item) ?? [];
      if (from === "*") return true; // January
      const first = this.#value(MONTH, from);
      const openEnd = step === undefined ? first : MONTH.max;
      const last = to === undefined ? openEnd : this.#value(MONTH, to);
      const every = numberOf(step ?? "1");
      return MONTH_DAYS.slice(first - 1, last).some(
        (count, i) => i % every === 0 && count >= firstDay,
      );
    });
  }

  #valueError({ name, min, max, names }: Field, text: string): HedgerowError {
    const values = `${min} to ${max}${names === undefined ? "" : " or a name"}`;
    return this.#error(`give ${values} as the ${name}, not ${JSON.stringify(text)}`);
  }

  #error(fix: string): HedgerowError {
    const subject = `schedule: ${JSON.stringify(this.cron)}`;
    const [, syntax, wayAround] = UNSUPPORTED.find(([pattern]) => pattern.test(this.cron)) ?? [];
    if (syntax === undefined) return usageError(`${subject} is not a cron expression: ${fix}`);
    return usageError(`${subject}: ${syntax} is not supported: ${wayAround}`);
  }
}

/** Returns NaN for other text than a whole number. Bun also accepts a sign, and underscores between digits. */
function numberOf(text: string): number {
  return /^\+?\d(_*\d)*$/.test(text) ? Number(text.replaceAll("_", "")) : Number.NaN;
}
