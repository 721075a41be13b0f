// src/testing/offline-key.ts
import { HedgerowError as HedgerowError2 } from "#client";

// src/errors.ts
import { Code } from "@connectrpc/connect";
var ERROR_CODES = {
  invalid_argument: { connect: Code.InvalidArgument, http: 400 },
  too_large: { connect: Code.ResourceExhausted, http: 413 },
  not_found: { connect: Code.NotFound, http: 404 },
  conflict: { connect: Code.AlreadyExists, http: 409 },
  no_leader: { connect: Code.Unavailable, http: 503 },
  not_leader: { connect: Code.FailedPrecondition, http: 503 },
  moved: { connect: Code.FailedPrecondition, http: 503 },
  fenced: { connect: Code.Aborted, http: 503 },
  unavailable: { connect: Code.Unavailable, http: 503 },
  timeout: { connect: Code.DeadlineExceeded, http: 504, isOutcomeUnknown: true },
  canceled: { connect: Code.Canceled, http: 499 },
  outcome_unknown: { connect: Code.Unknown, http: 504, isOutcomeUnknown: true },
  claim_lost: { connect: Code.Aborted, http: 409 },
  already_held: { connect: Code.AlreadyExists, http: 409 },
  taken: { connect: Code.ResourceExhausted, http: 409 },
  not_acquired: { connect: Code.DeadlineExceeded, http: 504 },
  other_limit: { connect: Code.FailedPrecondition, http: 409 },
  no_space: { connect: Code.ResourceExhausted, http: 507 },
  data_lost: { connect: Code.DataLoss, http: 500 },
  out_of_reach: { connect: Code.Aborted, http: 503 },
  expired: { connect: Code.OutOfRange, http: 410 },
  not_enough_nodes: { connect: Code.Unavailable, http: 503 },
  not_supported: { connect: Code.Unimplemented, http: 501 },
  no_handler: { connect: Code.Unimplemented, http: 501 },
  handler_failed: { connect: Code.Internal, http: 500 },
  rejected: { connect: Code.FailedPrecondition, http: 409 },
  overloaded: { connect: Code.ResourceExhausted, http: 503 },
  stopped: { connect: Code.Unavailable, http: 503 },
  other_cluster: { connect: Code.FailedPrecondition, http: 409 },
  wrong_cluster: { connect: Code.FailedPrecondition, http: 409 },
  wrong_node: { connect: Code.FailedPrecondition, http: 409 },
  store_failed: { connect: Code.Internal, http: 503 },
  unauthenticated: { connect: Code.Unauthenticated, http: 401 },
  forbidden: { connect: Code.PermissionDenied, http: 403 },
  internal: { connect: Code.Internal, http: 500 }
};
var ERROR_BRAND = Symbol.for("hedgerow.error");

class HedgerowError extends Error {
  code;
  name = "HedgerowError";
  constructor(code, message, extras = {}) {
    super(message, extras.cause === undefined ? undefined : { cause: extras.cause });
    this.code = code;
    const { leader, retryDelayMs, current, key, lost, rejection } = extras;
    if (leader !== undefined)
      this.leader = leader;
    if (retryDelayMs !== undefined)
      this.retryDelayMs = retryDelayMs;
    if (current !== undefined)
      this.current = current;
    if (key !== undefined)
      this.key = key;
    if (lost !== undefined)
      this.lost = lost;
    if (rejection !== undefined)
      this.rejection = rejection;
  }
  static {
    Object.defineProperty(HedgerowError.prototype, ERROR_BRAND, { value: true });
  }
  static [Symbol.hasInstance](value) {
    if (this !== HedgerowError)
      return Function.prototype[Symbol.hasInstance].call(this, value);
    return typeof value === "object" && value !== null && ERROR_BRAND in value;
  }
  static is(error, ...codes) {
    return isInstance(error, HedgerowError) && (codes.length === 0 || codes.includes(error.code));
  }
  static from(error) {
    if (HedgerowError.is(error))
      return error;
    return new HedgerowError("internal", messageOf(error), { cause: error });
  }
}
var REJECTED_BRAND = Symbol.for("hedgerow.rejected");
var REJECTION_CODE = /^[\w.-]{1,64}$/;
var MAX_REJECTION_CHARACTERS = 500;

class Rejected extends Error {
  name = "Rejected";
  code;
  text;
  constructor(code, text = "") {
    if (typeof code !== "string" || !REJECTION_CODE.test(code)) {
      const fix = 'give 1 to 64 letters, digits, "_", "-" and ".", such as "not_your_turn"';
      throw usageError(`the code of a rejection is invalid: ${fix}`);
    }
    if (typeof text !== "string")
      throw usageError("the text of a rejection is no string: give a string");
    const start = text.slice(0, 2 * MAX_REJECTION_CHARACTERS);
    const cut = [...start].slice(0, MAX_REJECTION_CHARACTERS).join("").toWellFormed();
    super(cut === "" ? code : `${code}: ${cut}`);
    this.code = code;
    this.text = cut;
  }
  static {
    Object.defineProperty(Rejected.prototype, REJECTED_BRAND, { value: true });
  }
}
function isRejected(thrown) {
  return isError(thrown) && REJECTED_BRAND in thrown;
}
function usageError(message) {
  return new HedgerowError("invalid_argument", message);
}
function isInstance(value, type) {
  try {
    return value instanceof type;
  } catch {
    return false;
  }
}
function isError(thrown) {
  try {
    return thrown instanceof Error || Object.prototype.toString.call(thrown) === "[object Error]";
  } catch {
    return false;
  }
}
function messageOf(thrown) {
  try {
    if (isError(thrown))
      return String(thrown.message || thrown.name);
    const { message } = Object(thrown);
    if (typeof message === "string" && message !== "")
      return message;
    const text = String(thrown);
    return text === "[object Object]" ? "an object that is no Error" : text;
  } catch {
    return "an object that cannot be printed";
  }
}

// src/limits.ts
var MAX_KEY_BYTES = 4096;
var MAX_VALUE_BYTES = 2 * 1024 * 1024;
var MAX_MESSAGE_BYTES = 4 * 1024 * 1024;
var MAX_TOPIC_MESSAGE_BYTES = 256 * 1024;
var MAX_PUBLISH_BYTES = 1024 * 1024;
var COMMON_LIMITS = { keyBytes: MAX_KEY_BYTES, valueBytes: MAX_VALUE_BYTES };
var SPANNER_LIMITS = { keyBytes: 8192, valueBytes: 10 * 1024 * 1024 };
function checkKey(key, limits = COMMON_LIMITS) {
  checkFilled("key", key, limits.keyBytes);
}
function checkBytes(what, bytes, maxBytes) {
  if (bytes.length > maxBytes)
    throw tooLargeError(what, bytes.length, maxBytes);
}
function checkFilled(what, text, maxBytes) {
  checkText(what, text, maxBytes);
  if (text === "")
    throw usageError(`${what} is empty: give one`);
}
function exceeds(text, maxBytes) {
  return text.length > maxBytes || text.length * 3 > maxBytes && Buffer.byteLength(text) > maxBytes;
}
function checkText(what, text, maxBytes) {
  if (exceeds(text, maxBytes))
    throw tooLargeError(what, Buffer.byteLength(text), maxBytes);
  if (!text.isWellFormed()) {
    throw usageError(`${what} is not well-formed Unicode: encode it as UTF-8`);
  }
}
function tooLargeError(what, bytes, maxBytes) {
  return new HedgerowError("too_large", `${what} is ${bytes} bytes, the limit is ${maxBytes}: shorten it`);
}

// src/api/step-runner.ts
var DEFAULT_ALARM_TIMEOUT_MS = 30000;

// src/runtime/value-kinds.ts
function isObject(given) {
  return typeof given === "object" && given !== null && !Array.isArray(given);
}
function isBytes(given) {
  return ArrayBuffer.isView(given) && Reflect.get(given, Symbol.toStringTag) === "Uint8Array";
}
function kindOf(given) {
  if (given === null || given === undefined || Number.isNaN(given))
    return String(given);
  if (Array.isArray(given))
    return "an array";
  return typeof given === "object" ? "an object" : `a ${typeof given}`;
}

// src/portable/handler-node.ts
function addNode(context, node) {
  return Object.defineProperty(context, "node", { value: node });
}

// src/portable/reply-bytes.ts
var utf8 = new TextEncoder;
function replyBytesOf(reply) {
  if (isBytes(reply))
    return new Uint8Array(reply);
  if (reply === undefined || typeof reply === "string")
    return utf8.encode(reply ?? "");
  const fix = "return a string, a Uint8Array or nothing";
  throw new HedgerowError("handler_failed", `the handler returned ${kindOf(reply)}: ${fix}`);
}

// src/portable/state-json.ts
var MAX_STATE_BYTES = 64 * 1024;
var MAX_PATH_CHARACTERS = 100;
var MANY_DIGITS = /\d{16}/;
var STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;
var PLAIN_FIX = "use only plain objects, arrays, strings, finite numbers, booleans and null";

class StateJson {
  #initial;
  #kinds;
  constructor(what, initial) {
    this.#initial = checkedStateJson(what, initial);
    const fields = Object.entries(JSON.parse(this.#initial));
    this.#kinds = new Map(fields.map(([name, value]) => [name, kindOf(value)]));
  }
  decode(key, stored) {
    if (stored === null)
      return JSON.parse(this.#initial);
    const fail = (problem, fix = "put a valid state, or delete the key") => stateError("the stored state", key, `${problem}: ${fix}`);
    const state = parseJsonObject(stored);
    if (state === null)
      throw fail("is no JSON object");
    const rounded = MANY_DIGITS.test(stored) ? unlessTooDeep(() => roundedInteger(stored, state), fail) : null;
    if (rounded !== null)
      throw fail(describe(rounded), "store that number as a string");
    const changed = this.#changedKind(state);
    if (changed !== null)
      throw fail(changed);
    return this.#missingField(state) === undefined ? state : { ...JSON.parse(this.#initial), ...state };
  }
  encodeChanged(key, state, before) {
    const fail = (problem) => stateError("the new state", key, problem);
    const json = faithfulJson(state, fail);
    if (json === before)
      return;
    const missing = this.#missingField(state);
    if (missing !== undefined) {
      const problem = `lacks the field ${quotePath([missing])}, which would get its initial value`;
      throw fail(`${problem}: set the field to null, or omit it from the initial state`);
    }
    const changed = this.#changedKind(state);
    if (changed !== null)
      throw fail(`${changed}: keep the field's kind, or start it as null`);
    checkSize(state, json, fail);
    return json;
  }
  #missingField(state) {
    for (const name of this.#kinds.keys()) {
      if (!Object.hasOwn(state, name) || state[name] === undefined)
        return name;
    }
    return;
  }
  #changedKind(state) {
    for (const [name, initialKind] of this.#kinds) {
      if (initialKind === "null" || !Object.hasOwn(state, name) || state[name] === null)
        continue;
      const kind = kindOf(state[name]);
      if (kind !== initialKind)
        return `${describe({ path: [name], kind })}, where the initial state has ${initialKind}`;
    }
    return null;
  }
}
function checkedStateJson(what, state) {
  const fail = (problem) => usageError(`${what} ${problem}`);
  if (!isObject(state))
    throw fail(`is ${kindOf(state)}: give an object, such as { count: 0 }`);
  const json = faithfulJson(state, fail);
  checkSize(state, json, fail);
  return json;
}
function stateError(what, key, problem) {
  return new HedgerowError("handler_failed", `${what} of ${JSON.stringify(key)} ${problem}`);
}
function parseJsonObject(text) {
  try {
    const value = JSON.parse(text);
    return isObject(value) ? value : null;
  } catch {
    return null;
  }
}
function unlessTooDeep(walk, fail) {
  try {
    return walk();
  } catch (error) {
    throw error instanceof RangeError ? fail("is nested too deeply") : error;
  }
}
function faithfulJson(state, fail) {
  const encode = () => {
    const misfit = misfitOf(state, []);
    if (misfit !== null)
      throw fail(`${describe(misfit)}: ${PLAIN_FIX}`);
    return JSON.stringify(state);
  };
  return unlessTooDeep(encode, (problem) => fail(`${problem}: use fewer levels`));
}
function checkSize(state, json, fail) {
  if (!exceeds(json, MAX_STATE_BYTES))
    return;
  const largest = Object.entries(state).map((field) => ({ name: field[0], length: JSON.stringify(field).length })).reduce((a, b) => b.length > a.length ? b : a);
  const problem = `is ${Buffer.byteLength(json)} bytes, the limit is ${MAX_STATE_BYTES}`;
  throw fail(`${problem}: shorten its largest field, ${quotePath([largest.name])}`);
}
function misfitOf(value, parents) {
  if (value === null || typeof value === "string" || typeof value === "boolean")
    return null;
  if (typeof value === "number")
    return Number.isFinite(value) ? null : { path: [], kind: String(value) };
  if (typeof value !== "object")
    return { path: [], kind: kindOf(value) };
  if (parents.includes(value))
    return { path: [], kind: "a cycle" };
  const isArray = Array.isArray(value);
  if (!isArray && !isPlain(value))
    return { path: [], kind: `an instance of ${value.constructor?.name || "a class"}` };
  parents.push(value);
  for (const name of isArray ? value.keys() : Object.keys(value)) {
    const field = value[name];
    const misfit = field === undefined && !isArray ? null : misfitOf(field, parents);
    if (misfit !== null)
      return { ...misfit, path: [String(name), ...misfit.path] };
  }
  parents.pop();
  return null;
}
function isPlain(value) {
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}
function roundedInteger(text, state) {
  const isRounded = (token) => /^-?\d{16,}$/.test(token) && String(Number(token)) !== token;
  const quoted = text.replace(STRING_OR_NUMBER, (token) => isRounded(token) ? '""' : token);
  const path = quoted === text ? null : firstDifference(state, JSON.parse(quoted));
  return path && { path, kind: "an integer that JavaScript would round" };
}
function firstDifference(first, second) {
  if (typeof first !== "object" || first === null)
    return first === second ? null : [];
  for (const [name, value] of Object.entries(first)) {
    const path = firstDifference(value, second[name]);
    if (path !== null)
      return [name, ...path];
  }
  return null;
}
function describe({ path, kind }) {
  return path.length === 0 ? `is ${kind}` : `has ${kind} in the field ${quotePath(path)}`;
}
function quotePath(path) {
  return JSON.stringify(path.join(".").slice(0, MAX_PATH_CHARACTERS));
}

// src/portable/run-step.ts
var MAX_ALARM_DELAY_MS = 50 * 365 * 86400000;
var MAX_ALARM_TIMEOUT_MS = 2 ** 31 - 1;
var MAX_CONCURRENT_ALARMS = 192;
var FIELDS = [
  "initial",
  "onMessage",
  "onAlarm",
  "alarmTimeoutMs",
  "maxConcurrentAlarms"
];

class KeyStateRunner {
  node;
  #byPrefix;
  constructor(what, keyStates, node) {
    this.node = node;
    this.#byPrefix = checkedKeyStates(what, keyStates);
  }
  get prefixes() {
    return [...this.#byPrefix.keys()];
  }
  alarmTimeoutMs(prefix) {
    return this.#byPrefix.get(prefix)?.alarmTimeoutMs ?? null;
  }
  maxConcurrentAlarms(prefix) {
    return this.#byPrefix.get(prefix)?.handlers.maxConcurrentAlarms;
  }
  async run(request, context) {
    const { prefix, data, state: stored } = request;
    const keyState = this.#byPrefix.get(prefix);
    if (keyState === undefined || data === null && keyState.alarmTimeoutMs === null)
      throw noStepHandlerError(prefix, keyState === undefined ? "handlers" : "onAlarm");
    const { handlers, json } = keyState;
    const state = json.decode(context.key, stored);
    const before = JSON.stringify(state);
    const calls = new StepCalls(keyState.alarmTimeoutMs !== null);
    const step = addNode(stepOf(request, context, calls), this.node());
    let returned;
    try {
      if (data === null)
        await handlers.onAlarm?.(state, step);
      else
        returned = await handlers.onMessage(state, data, step);
    } catch (cause) {
      if (data !== null || !isRejected(cause))
        throw cause;
      throw new HedgerowError("handler_failed", cause.message, { cause });
    } finally {
      calls.end();
    }
    const reply = replyBytesOf(returned);
    const { change } = calls;
    if (change.delete)
      return { reply, delete: true };
    const needsState = stored === null && change.alarmInMs !== undefined;
    const changed = json.encodeChanged(context.key, state, needsState ? null : before);
    return { reply, ...change, ...changed !== undefined && { state: changed } };
  }
}
function checkedKeyStates(what, given) {
  if (!isObject(given) || Symbol.iterator in given) {
    const kind = isObject(given) ? "a collection" : kindOf(given);
    throw usageError(`${what} is ${kind}: give an object such as { "games/": keyState(…) }`);
  }
  const checked = new Map;
  for (const [prefix, handlers] of Object.entries(given)) {
    checkFilled(`${what}: a prefix`, prefix, MAX_KEY_BYTES);
    for (const other of checked.keys()) {
      if (!other.startsWith(prefix) && !prefix.startsWith(other))
        continue;
      const problem = `the prefixes ${JSON.stringify(other)} and ${JSON.stringify(prefix)} overlap`;
      throw usageError(`${what}: ${problem}: let neither begin with the other`);
    }
    checked.set(prefix, checkedKeyState(`${what}[${JSON.stringify(prefix)}]`, handlers));
  }
  return checked;
}
function checkedKeyState(what, given) {
  if (!isObject(given))
    throw usageError(`${what} is ${kindOf(given)}: give keyState({ initial, onMessage })`);
  const unknown = Object.keys(given).find((name) => !FIELDS.includes(name));
  if (unknown !== undefined) {
    const names = FIELDS.join(", ");
    throw usageError(`${what}: no option ${JSON.stringify(unknown)}: there are ${names}`);
  }
  const handlers = given;
  const { initial, onMessage, onAlarm, alarmTimeoutMs } = handlers;
  const json = new StateJson(`${what}.initial`, initial);
  if (typeof onMessage !== "function")
    throw usageError(`${what}.onMessage is ${kindOf(onMessage)}: give a function`);
  checkAlarmLimit(`${what}.maxConcurrentAlarms`, handlers);
  if (onAlarm === undefined) {
    if (alarmTimeoutMs === undefined)
      return { handlers, json, alarmTimeoutMs: null };
    throw usageError(`${what}.alarmTimeoutMs has no effect without onAlarm: add one, or drop it`);
  }
  if (typeof onAlarm !== "function")
    throw usageError(`${what}.onAlarm is ${kindOf(onAlarm)}: give a function`);
  const timeoutMs = alarmTimeoutMs === undefined ? DEFAULT_ALARM_TIMEOUT_MS : alarmTimeoutMs;
  if (typeof timeoutMs !== "number" || !(timeoutMs > 0 && timeoutMs <= MAX_ALARM_TIMEOUT_MS)) {
    const fix = `give milliseconds above 0, at most ${MAX_ALARM_TIMEOUT_MS}`;
    throw usageError(`${what}.alarmTimeoutMs is invalid: ${fix}`);
  }
  return { handlers, json, alarmTimeoutMs: Math.ceil(timeoutMs) };
}
function checkAlarmLimit(what, handlers) {
  const { maxConcurrentAlarms: limit, onAlarm } = handlers;
  if (limit === undefined)
    return;
  if (onAlarm === undefined)
    throw usageError(`${what} has no effect without onAlarm: add one, or drop it`);
  if (!Number.isInteger(limit) || limit < 1 || limit > MAX_CONCURRENT_ALARMS)
    throw usageError(`${what} is invalid: give a whole number from 1 to ${MAX_CONCURRENT_ALARMS}`);
}
function noStepHandlerError(prefix, missing) {
  const problem = `this process has no ${missing} for the state prefix ${JSON.stringify(prefix)}`;
  return new HedgerowError("no_handler", `${problem}: correct its keyStates`);
}
function stepOf({ data, alarmAt }, context, calls) {
  return {
    key: context.key,
    attempt: context.attempt,
    get signal() {
      return context.signal;
    },
    alarmTime: data === null || alarmAt === null ? null : new Date(alarmAt),
    setAlarm: (delayMs) => calls.setAlarm(delayMs),
    cancelAlarm: () => calls.cancelAlarm(),
    delete: () => calls.delete()
  };
}

class StepCalls {
  handlesAlarm;
  change = {};
  #phase = "running";
  constructor(handlesAlarm) {
    this.handlesAlarm = handlesAlarm;
  }
  setAlarm(delayMs) {
    this.#checkRunning("setAlarm");
    if (!this.handlesAlarm)
      throw usageError("setAlarm: the state has no onAlarm: add one");
    if (this.change.delete)
      throw usageError("setAlarm: the step has deleted the key: drop one of the two calls");
    if (!Number.isFinite(delayMs) || delayMs > MAX_ALARM_DELAY_MS) {
      const fix = "give a delay, not a time, in milliseconds and of at most 50 years";
      throw usageError(`setAlarm: the delay is invalid: ${fix}`);
    }
    this.change = { alarmInMs: Math.max(0, delayMs) };
  }
  cancelAlarm() {
    this.#checkRunning("cancelAlarm");
    if (!this.change.delete)
      this.change = { cancelAlarm: true };
  }
  delete() {
    this.#checkRunning("delete");
    this.change = { delete: true };
  }
  end() {
    this.#phase = "ended";
  }
  #checkRunning(method) {
    if (this.#phase === "ended")
      throw usageError(`${method}: the step has ended: call it before the handler returns`);
  }
}

// src/testing/offline-key.ts
var OFFLINE = "offline";
function offlineKey(handlers, options = {}) {
  const { key = OFFLINE, state, node = missingNode(), ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new TypeError(`offlineKey: no option "${unknown}": there are key, state, node`);
  if (typeof key !== "string")
    throw new TypeError(`offlineKey: key is ${kindOf(key)}: give a string`);
  checkKey(key);
  const { json } = checkedKeyState("offlineKey: handlers", handlers);
  const runner = new KeyStateRunner("offlineKey", { [OFFLINE]: handlers }, () => node);
  const stored = state === undefined ? null : checkedStateJson("offlineKey: state", state);
  return new MemoryKey(key, runner, json, stored);
}

class MemoryKey {
  key;
  runner;
  json;
  stored;
  #alarm = null;
  #lastStep = Promise.resolve();
  constructor(key, runner, json, stored) {
    this.key = key;
    this.runner = runner;
    this.json = json;
    this.stored = stored;
  }
  get state() {
    return this.stored === null ? null : this.json.decode(this.key, this.stored);
  }
  get alarmInMs() {
    return this.#alarm?.inMs ?? null;
  }
  send = async (data) => {
    if (typeof data !== "string" && !isBytes(data))
      throw new TypeError(`send: data is ${kindOf(data)}: give a string or a Uint8Array`);
    const bytes = isBytes(data) ? new Uint8Array(data) : new TextEncoder().encode(data);
    checkBytes("message", bytes, MAX_MESSAGE_BYTES);
    return await this.#inTurn(async () => {
      const outcome = await this.#run(bytes, 1);
      this.#commit(outcome);
      return outcome.reply;
    });
  };
  ringAlarm = () => this.#inTurn(async () => {
    if (this.#alarm === null) {
      const problem = `the key ${JSON.stringify(this.key)} has no alarm`;
      throw new HedgerowError2("not_found", `${problem}: send a message that sets one`);
    }
    const outcome = await this.#run(null, ++this.#alarm.attempts);
    this.#alarm = null;
    this.#commit(outcome);
  });
  #inTurn(step) {
    const result = this.#lastStep.then(step);
    this.#lastStep = result.catch(() => {});
    return result;
  }
  async #run(data, attempt) {
    const request = { prefix: OFFLINE, state: this.stored, data, alarmAt: this.#alarm?.at ?? null };
    const { signal } = new AbortController;
    try {
      const outcome = await this.runner.run(request, { key: this.key, attempt, signal });
      checkBytes("reply", outcome.reply, MAX_MESSAGE_BYTES);
      return outcome;
    } catch (cause) {
      if (!isRejected(cause))
        throw new HedgerowError2("handler_failed", messageOf(cause), { cause });
      const { message, code, text } = cause;
      throw new HedgerowError2("rejected", message, { rejection: { code, text } });
    }
  }
  #commit({ state, alarmInMs: inMs, cancelAlarm, delete: deletes }) {
    this.stored = deletes ? null : state ?? this.stored;
    if (inMs !== undefined)
      this.#alarm = { inMs, at: Date.now() + inMs, attempts: 0 };
    else if (deletes || cancelAlarm)
      this.#alarm = null;
  }
}
function missingNode() {
  const get = (_, name) => {
    if (typeof name === "symbol")
      return;
    throw new TypeError(`step.node.${name}: an offline key has no node: give the option node, or use startNode`);
  };
  return new Proxy({}, { get });
}
// src/testing/start-node.ts
import {
  connect,
  createClient,
  HedgerowError as HedgerowError4
} from "#client";

// src/testing/find-command.ts
import { accessSync, constants, readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { delimiter, dirname, join, sep } from "node:path";
import { fileURLToPath } from "node:url";
var IS_PNP = "pnp" in process.versions;
function findCommand(env) {
  const { HEDGEROW_BINARY: given, PATH = "", BERRY_BIN_FOLDER: yarnFolder } = env;
  const onPath = (name) => PATH.split(delimiter).filter((folder) => folder !== "").map((folder) => join(folder, name)).filter(isProgram);
  if (given) {
    const [path] = given.includes(sep) ? [given].filter(isProgram) : onPath(given);
    if (path !== undefined)
      return [path];
    const fix = "give the absolute path of the hedgerow binary";
    throw new Error(`HEDGEROW_BINARY=${given} is not a program: ${fix}`);
  }
  const hasBun = onPath("bun").length > 0;
  const isOfPackage = (path) => path.includes(join("node_modules", ".bin")) || dirname(path) === yarnFolder;
  const path = onPath("hedgerow").find((each) => hasBun || !isOfPackage(each));
  if (path !== undefined)
    return [path];
  const script = findPackageCommand();
  if (script !== undefined)
    return IS_PNP ? [process.execPath, script] : [script];
  throw new Error("the command hedgerow is missing: install hedgerow-VERSION.tgz of a release as a development dependency, " + "put the binary on the PATH, or set HEDGEROW_BINARY to its path");
}
function findPackageCommand() {
  return [dirname(fileURLToPath(import.meta.url)), process.cwd(), ...pnpFolders()].flatMap(withParents).flatMap((folder) => [folder, join(folder, "node_modules/hedgerow")]).map(commandOfPackage).find((command) => command !== undefined);
}
function pnpFolders() {
  if (!IS_PNP)
    return [];
  try {
    return [dirname(createRequire(join(process.cwd(), "package.json")).resolve("hedgerow"))];
  } catch {
    return [];
  }
}
function withParents(folder) {
  const parent = dirname(folder);
  return parent === folder ? [folder] : [folder, ...withParents(parent)];
}
function commandOfPackage(folder) {
  try {
    const { name, bin } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    return name === "hedgerow" && bin?.hedgerow ? join(folder, bin.hedgerow) : undefined;
  } catch {
    return;
  }
}
function isProgram(path) {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

// src/testing/test-node-call.ts
import { request } from "node:http";
import { json } from "node:stream/consumers";
import { HedgerowError as HedgerowError3 } from "#client";
async function callTestNode(address, route, argument = "") {
  const options = { method: "POST", headers: { accept: "application/json" }, agent: false };
  const response = await new Promise((resolve, reject) => {
    request(`${address}/test/${route}`, options, resolve).on("error", reject).end(argument);
  });
  const body = await json(response);
  if (response.statusCode === 200)
    return body;
  const { code, message } = body;
  if (!message.startsWith("no route"))
    throw new HedgerowError3(code, message);
  const problem = "the command hedgerow is older than this client";
  throw new HedgerowError3("not_supported", `${problem}: install release 0.6.0 or later`);
}

// src/testing/test-node-process.ts
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
var MAX_LOG = 4000;

class TestNodeProcess {
  #child;
  #ended;
  #log = "";
  constructor([program, ...words], env) {
    const child = spawn(program, words, { env, detached: true });
    this.#child = child;
    child.stderr.setEncoding("utf8").on("data", (text) => {
      this.#log = (this.#log + text).slice(-MAX_LOG);
      process.stderr.write(text);
    });
    this.#ended = new Promise((resolve) => {
      child.once("error", ({ message }) => resolve(message));
      child.once("close", (code, signal) => resolve(code === 0 ? null : this.#log.trim() || `${program} ended with ${code ?? signal}`));
    });
  }
  async ready() {
    const lines = createInterface(this.#child.stdout);
    const printed = new Promise((resolve) => lines.once("line", resolve));
    const line = await Promise.race([printed, this.#ended.then(() => "")]);
    if (line.startsWith("http")) {
      for (const handle of this.#handles)
        handle.unref?.();
      return line;
    }
    const problem = await this.#end() ?? `${this.#child.spawnfile} printed no URL`;
    throw new Error(`the test node did not start: ${problem}`);
  }
  async stop() {
    const problem = await this.#end();
    if (problem !== null)
      throw new Error(`the test node has failed: ${problem}`);
  }
  #end() {
    for (const handle of this.#handles)
      handle.ref?.();
    this.#child.stdin.destroy();
    return this.#ended;
  }
  get #handles() {
    const { stdin, stdout, stderr } = this.#child;
    return [this.#child, stdin, stdout, stderr];
  }
}

// src/testing/start-node.ts
var ATTACH_FLAGS = ["--attach", "--shards", "251"];
async function startNode(options = {}) {
  const flags = flagsOf(options);
  const env = process.env;
  const child = new TestNodeProcess([...findCommand(env), "test-node", ...flags], env);
  const address = await child.ready();
  const client = connect(address);
  const stop = () => client.close().finally(() => child.stop());
  return {
    address,
    client,
    async revokeLock(name) {
      await createClient({ addresses: address }).revokeLock({ name });
    },
    async revokeLeadership() {
      await callTestNode(address, "revoke-leadership");
    },
    async revokeKey(key) {
      checkText2("revokeKey: key", key);
      await callTestNode(address, "revoke-key", key);
    },
    async ringAlarm(key) {
      checkText2("ringAlarm: key", key);
      await callTestNode(address, "ring-alarm", key);
    },
    async runSchedule(name) {
      checkText2("runSchedule: name", name);
      const { time } = await callTestNode(address, "run-schedule", name);
      const runs = await client.runs(name);
      const run = runs.find((each) => each.manual && each.time.toISOString() === time);
      if (run !== undefined)
        return run;
      const problem = `the run has left the history of ${JSON.stringify(name)}`;
      throw new HedgerowError4("not_found", `${problem}: do not delete the schedule meanwhile`);
    },
    stop,
    [Symbol.asyncDispose]: stop
  };
}
function checkText2(what, value) {
  if (typeof value !== "string")
    throw new TypeError(`${what} is ${typeof value}: give a string`);
}
function flagsOf(options) {
  const { attach, statePrefixes = [], flags = [], ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new TypeError(`startNode: no option "${unknown}": there are attach, flags, statePrefixes`);
  if (!Array.isArray(flags))
    throw new TypeError('startNode: flags is not an array: give one such as ["--keep-versions", "1"]');
  if (!Array.isArray(statePrefixes))
    throw new TypeError('startNode: statePrefixes is not an array: give one such as ["games/"]');
  for (const prefix of statePrefixes)
    checkText2("startNode: a state prefix", prefix);
  const hasStates = statePrefixes.length > 0;
  if (hasStates && attach === false)
    throw new TypeError("startNode: statePrefixes imply attach: drop attach: false");
  const stateFlags = statePrefixes.map((prefix) => `--state-prefix=${prefix}`);
  return [...attach || hasStates ? ATTACH_FLAGS : [], ...stateFlags, ...flags];
}
export {
  offlineKey,
  startNode
};
