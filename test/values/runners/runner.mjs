// Node's runner of the table of values. README.md describes its commands.
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { inspect, isDeepStrictEqual } from "node:util";
import { actor, attach, connect, Integer, method } from "hedgerow-client";
import { z } from "zod";
import * as types from "./types.mjs";

const [url, casesFile] = process.argv.slice(2);
const names = { ...types, z, Integer };
const SCHEMAS = new Map([
  [String, z.string()],
  [Number, z.number()],
  [Boolean, z.boolean()],
]);
const TIME = /^(\d{4}-\d\d-\d\dT[\d:]{8})(?:\.(\d*?)0*)?(Z|[+-][\d:]{5})$/;

const warnings = [];
const warn = (message, fields) => void warnings.push(`${message} ${JSON.stringify(fields)}`);
const logger = { debug() {}, info() {}, warn, error() {} };

/** Returns a function, so each use gets a new value. */
function compile(text) {
  const evaluate = new Function(...Object.keys(names), `return (${text})`);
  return () => evaluate(...Object.values(names));
}

/** Each language writes a time in its own way. */
function normalized(value) {
  const [, seconds, fraction = "", zone] = (typeof value === "string" && TIME.exec(value)) || [];
  return seconds === undefined ? value : [seconds, fraction, zone.replace("Z", "+00:00")];
}

function verdictOn(got, expected) {
  const isSame =
    expected !== undefined && isDeepStrictEqual(normalized(got), normalized(expected()));
  return isSame ? "same" : inspect(got);
}

/** A state has no type at run time, so this shows it as code of that type would see it. */
function verdictOnStored({ value }, type, expected) {
  if (verdictOn(value, expected) === "same") return "same";
  const seen = (SCHEMAS.get(type) ?? type)["~standard"].validate(value);
  return seen.issues ? inspect(value) : verdictOn(seen.value, expected);
}

const servedElsewhere = () => null;

const [served, called, written, read] = [{}, {}, {}, {}];
const initial = { steps: 0 };
for (const { number, ...texts } of JSON.parse(readFileSync(casesFile, "utf8"))) {
  const [value, arrives] = [texts.value, texts.arrives].map((text) => text && compile(text));
  const [type, readAs] = [texts.type, texts.readAs].map((text) => text && compile(text)());
  const field = `c${number}`;
  initial[field] = null;
  if (value) {
    served[`give${number}`] = method([], type, value);
    called[`take${number}`] = Object.assign(method([type], servedElsewhere), { value });
    written[`write${number}`] = method((state) => {
      state[field] = { value: value() };
    });
    written[`check${number}`] = method((state) => verdictOnStored(state[field], type, value));
  }
  if (readAs) {
    served[`take${number}`] = method([readAs], (_state, _step, got) => verdictOn(got, arrives));
    called[`give${number}`] = Object.assign(method([], readAs, servedElsewhere), { arrives });
    read[`check${number}`] = method([Boolean], (state, _step, replaces) => {
      const verdict = verdictOnStored(state[field], readAs, arrives);
      if (replaces) state[field].value = arrives();
      state.steps++;
      return verdict;
    });
  }
}

const Called = actor({ prefix: "calls/", initial: {}, methods: called });
const actors = [
  actor({ prefix: "calls/", initial: {}, methods: served }),
  actor({ prefix: "written/", initial, methods: written }),
  actor({ prefix: "read/", initial, methods: read }),
];
await attach(url, { actors, logger });

const clusters = new Map();

async function call(way, number, owner) {
  if (!clusters.has(owner)) clusters.set(owner, connect(owner, { logger, timeoutMs: 60_000 }));
  const handle = clusters.get(owner).actor(Called, "1");
  const [take, give] = [`take${number}`, `give${number}`];
  try {
    if (way === "argument") return { verdict: await handle[take](called[take].value()) };
    return { verdict: verdictOn(await handle[give](), called[give].arrives) };
  } catch (error) {
    return { code: error.code, message: error.message };
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const [verb, number, owner] = line.split(" ");
  const response = verb === "warnings" ? warnings.splice(0) : await call(verb, number, owner);
  console.log(JSON.stringify(response));
}
process.exit();
