// Points in time, dates and durations. Node has them as texts.
import { all, type Case, forms } from "../case.ts";
import { MISTAKEN } from "./scalars.ts";

const TIME = forms("z.iso.datetime({ offset: true })", "datetime", "time.Time");

export const TIMES: readonly Case[] = [
  {
    name: "a time in UTC",
    type: TIME,
    value: forms(
      '"2030-01-02T03:04:05.678Z"',
      "datetime(2030, 1, 2, 3, 4, 5, 678000, UTC)",
      "time.Date(2030, 1, 2, 3, 4, 5, 678e6, time.UTC)",
    ),
  },
  {
    name: "a time with an offset",
    type: TIME,
    value: forms(
      '"2030-01-02T03:04:05+05:30"',
      "datetime(2030, 1, 2, 3, 4, 5, 0, timezone(timedelta(minutes=330)))",
      'time.Date(2030, 1, 2, 3, 4, 5, 0, time.FixedZone("", 330*60))',
    ),
  },
  {
    name: "Go's zero time",
    type: TIME,
    value: forms('"0001-01-01T00:00:00Z"', "datetime(1, 1, 1, tzinfo=UTC)", "time.Time{}"),
  },
  {
    name: "a time with nanoseconds",
    type: TIME,
    value: forms(
      '"2030-01-02T03:04:05.123456789Z"',
      null,
      "time.Date(2030, 1, 2, 3, 4, 5, 123456789, time.UTC)",
    ),
    arrives: forms(
      '"2030-01-02T03:04:05.123456789Z"',
      "datetime(2030, 1, 2, 3, 4, 5, 123456, UTC)",
      "time.Date(2030, 1, 2, 3, 4, 5, 123456789, time.UTC)",
    ),
    except: { "call to Python": "warns" },
  },
  {
    name: "a time without a zone",
    type: TIME,
    value: { Python: "datetime(2030, 1, 2, 3, 4)" },
    outcome: "refused",
    except: { "to Python": "same", "state to Node": "unchecked" },
  },
  {
    name: "a Date",
    type: { Node: "z.any()" },
    value: { Node: "{ at: new Date(0) }" },
    outcome: "refused",
    field: /\bat\b/,
  },
  {
    name: "a date",
    type: forms("z.iso.date()", "date", "string"),
    value: { ...all('"2030-01-02"'), Python: "date(2030, 1, 2)" },
  },
  {
    name: "a date for a time",
    type: forms("z.iso.date()", "date", "string"),
    value: { ...all('"2030-01-02"'), Python: "date(2030, 1, 2)" },
    readAs: TIME,
    arrives: { Python: "datetime(2030, 1, 2)" },
    outcome: "refused",
    except: { "to Python": "warns" },
    ways: ["argument", "result"],
  },
  {
    name: "a duration as a text",
    type: forms("z.iso.duration()", "timedelta", "string"),
    value: { ...all('"PT1M30S"'), Python: "timedelta(seconds=90)" },
  },
  {
    name: "a duration in nanoseconds",
    type: forms("Integer", "int", "time.Duration"),
    value: { ...all("90_000_000_000"), Go: "90 * time.Second" },
  },
  {
    name: "nanoseconds for a timedelta",
    type: { Go: "time.Duration" },
    value: { Go: "time.Second" },
    readAs: { Python: "timedelta" },
    ...MISTAKEN,
  },
];
