var moduleUrl = require("node:url").pathToFileURL(__filename).href;
var __defProp = Object.defineProperty;
var __getOwnPropNames = Object.getOwnPropertyNames;
var __getOwnPropDesc = Object.getOwnPropertyDescriptor;
var __hasOwnProp = Object.prototype.hasOwnProperty;
function __accessProp(key) {
  return this[key];
}
var __toCommonJS = (from) => {
  var entry = (__moduleCache ??= new WeakMap).get(from), desc;
  if (entry)
    return entry;
  entry = __defProp({}, "__esModule", { value: true });
  if (from && typeof from === "object" || typeof from === "function") {
    for (var key of __getOwnPropNames(from))
      if (!__hasOwnProp.call(entry, key))
        __defProp(entry, key, {
          get: __accessProp.bind(from, key),
          enumerable: !(desc = __getOwnPropDesc(from, key)) || desc.enumerable
        });
  }
  __moduleCache.set(from, entry);
  return entry;
};
var __moduleCache;
var __export = (target, all) => {
  for (var name in all)
    __defProp(target, name, {
      get: all[name],
      enumerable: true,
      configurable: true
    });
};

// src/testing/index.ts
var exports_index = {};
__export(exports_index, {
  offlineActor: () => offlineActor,
  offlineKey: () => offlineKey,
  runQueuedCall: () => runQueuedCall,
  startNode: () => startNode
});
module.exports = __toCommonJS(exports_index);

// src/errors.ts
var import_connect = require("@connectrpc/connect");
var ERROR_CODES = {
  invalid_argument: { connect: import_connect.Code.InvalidArgument, http: 400 },
  too_large: { connect: import_connect.Code.ResourceExhausted, http: 413 },
  not_found: { connect: import_connect.Code.NotFound, http: 404 },
  conflict: { connect: import_connect.Code.AlreadyExists, http: 409 },
  no_leader: { connect: import_connect.Code.Unavailable, http: 503 },
  not_leader: { connect: import_connect.Code.FailedPrecondition, http: 503 },
  moved: { connect: import_connect.Code.FailedPrecondition, http: 503 },
  fenced: { connect: import_connect.Code.Aborted, http: 503 },
  unavailable: { connect: import_connect.Code.Unavailable, http: 503 },
  timeout: { connect: import_connect.Code.DeadlineExceeded, http: 504, isOutcomeUnknown: true },
  canceled: { connect: import_connect.Code.Canceled, http: 499 },
  outcome_unknown: { connect: import_connect.Code.Unknown, http: 504, isOutcomeUnknown: true },
  claim_lost: { connect: import_connect.Code.Aborted, http: 409 },
  already_held: { connect: import_connect.Code.AlreadyExists, http: 409 },
  taken: { connect: import_connect.Code.ResourceExhausted, http: 409 },
  not_acquired: { connect: import_connect.Code.DeadlineExceeded, http: 504 },
  other_limit: { connect: import_connect.Code.FailedPrecondition, http: 409 },
  no_space: { connect: import_connect.Code.ResourceExhausted, http: 507 },
  data_lost: { connect: import_connect.Code.DataLoss, http: 500 },
  out_of_reach: { connect: import_connect.Code.Aborted, http: 503 },
  expired: { connect: import_connect.Code.OutOfRange, http: 410 },
  not_enough_nodes: { connect: import_connect.Code.Unavailable, http: 503 },
  not_supported: { connect: import_connect.Code.Unimplemented, http: 501 },
  no_handler: { connect: import_connect.Code.Unimplemented, http: 501 },
  handler_failed: { connect: import_connect.Code.Internal, http: 500 },
  rejected: { connect: import_connect.Code.FailedPrecondition, http: 409 },
  overloaded: { connect: import_connect.Code.ResourceExhausted, http: 503 },
  stopped: { connect: import_connect.Code.Unavailable, http: 503 },
  other_cluster: { connect: import_connect.Code.FailedPrecondition, http: 409 },
  wrong_cluster: { connect: import_connect.Code.FailedPrecondition, http: 409 },
  wrong_node: { connect: import_connect.Code.FailedPrecondition, http: 409 },
  store_failed: { connect: import_connect.Code.Internal, http: 503 },
  unauthenticated: { connect: import_connect.Code.Unauthenticated, http: 401 },
  forbidden: { connect: import_connect.Code.PermissionDenied, http: 403 },
  internal: { connect: import_connect.Code.Internal, http: 500 }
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
    const { reason } = extras;
    const facts = factsOf(extras);
    if (reason !== undefined)
      Object.defineProperty(this, "reason", { value: reason });
    if (facts !== undefined)
      Object.defineProperty(this, "facts", { value: facts });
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
function factsOf({ facts, cause }) {
  const foreignParts = HedgerowError.is(cause) ? cause.facts?.foreignParts : undefined;
  return foreignParts === undefined ? facts : { foreignParts, ...facts };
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
function rejectionIn(thrown) {
  try {
    if (isRejected(thrown))
      return thrown;
    const isAggregate = isError(thrown) && thrown.name === "AggregateError";
    const errors = isAggregate ? thrown.errors : [];
    return errors.length === 1 ? rejectionIn(errors[0]) : null;
  } catch {
    return null;
  }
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
function errorFields(thrown) {
  const { code, message } = HedgerowError.from(thrown);
  return { code, error: message };
}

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
  if (isBytes(given))
    return "a Uint8Array";
  return typeof given === "object" ? "an object" : `a ${typeof given}`;
}

// src/limits.ts
var MAX_KEY_BYTES = 4096;
var MAX_VALUE_BYTES = 2 * 1024 * 1024;
var MAX_MESSAGE_BYTES = 4 * 1024 * 1024;
var MAX_QUEUED_MESSAGE_BYTES = 64 * 1024;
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
function checkBytesOfText(what, text, maxBytes) {
  if (exceeds(text, maxBytes))
    throw tooLargeError(what, Buffer.byteLength(text), maxBytes);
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
var MAX_WAITED_MS = 2 ** 32 - 1;

// src/runtime/text.ts
function unquoted(text) {
  return /^(["'])(.*)\1$/s.exec(text)?.[2] ?? text;
}
function settingText(text) {
  return unquoted(text.trim()).trim();
}

// src/runtime/duration.ts
var UNIT_MS = {
  ms: 1,
  s: 1000,
  m: 60000,
  h: 3600000,
  d: 86400000
};
var DURATION_PART = /(\d+(?:\.\d+)?)\s*(ms|[smhd])\s*/g;
var AMBIGUOUS_UNIT = /(?<![hH]\s*[\d.]+\s*)M(?![\s\d.]*[sS])/;
function ambiguousUnitProblem(text) {
  if (!text.includes("M") || parseDuration(text) === null || !AMBIGUOUS_UNIT.test(text))
    return null;
  return "M could mean minutes or months: write m for minutes, or d for days";
}
function parseDuration(text) {
  const typed = settingText(text).toLowerCase();
  if (typed === "0")
    return 0;
  if (typed === "" || typed.replaceAll(DURATION_PART, "") !== "")
    return null;
  let ms = 0;
  for (const [, number, unit = ""] of typed.matchAll(DURATION_PART))
    ms += Number(number) * (UNIT_MS[unit] ?? 0);
  return Number.isFinite(ms) ? ms : null;
}

// src/api/checks/keys.ts
var TTL_MS = { min: 1000, max: 3650 * 86400000 };
function parseTtl(ttl) {
  const ms = typeof ttl === "string" ? parseDuration(ttl) : ttl;
  return ms !== null && ms >= TTL_MS.min && ms <= TTL_MS.max ? Math.ceil(ms) : null;
}
function requireTtl(what, ttl) {
  const ms = parseTtl(ttl);
  const ambiguity = typeof ttl === "string" ? ambiguousUnitProblem(ttl) : null;
  if (ms !== null && ambiguity === null)
    return ms;
  const fix = ambiguity ?? 'give 1s to 3650d, as a text such as "30s" or a number of milliseconds, minimum 1000';
  const given = typeof ttl === "string" ? JSON.stringify(ttl.slice(0, 40)) : `${ttl} ms`;
  throw usageError(`${what}: ttl ${given} is not valid: ${fix}`);
}

// src/api/checks/arguments.ts
var isText = (given) => typeof given === "string";
var isNumber = (given) => typeof given === "number" && !Number.isNaN(given);
var TEXT = ["a string", isText];
var TEXTS = ["an array of strings", (given) => Array.isArray(given) && given.every(isText)];
var TTL = [
  'a text such as "30s", or a number of milliseconds',
  (given) => isText(given) || isNumber(given)
];
var YES_NO = ["true or false", (given) => typeof given === "boolean"];
var NUMBER = ["a number", isNumber];
var MILLISECONDS = ["a number of milliseconds", isNumber];
var CALLBACK = ["a function", (given) => typeof given === "function"];
var KINDS = {
  addresses: TEXTS,
  attempts: NUMBER,
  background: YES_NO,
  catchUp: YES_NO,
  change: CALLBACK,
  cron: TEXT,
  cursor: TEXT,
  data: ["a string or a Uint8Array", (given) => typeof given === "string" || isBytes(given)],
  delete: TEXTS,
  detached: YES_NO,
  directWrite: YES_NO,
  diskBytes: NUMBER,
  ephemeral: YES_NO,
  expiryMs: MILLISECONDS,
  fence: [
    "{ name, token } of a held lock, two strings; permits and broadcasts have no fence",
    (given) => isObject(given) && isText(Reflect.get(given, "name")) && isText(Reflect.get(given, "token"))
  ],
  from: NUMBER,
  fromId: TEXT,
  graceMs: MILLISECONDS,
  id: TEXT,
  idTtl: TTL,
  if: ["an array of { key, version }", isObjectArray],
  ifVersion: TEXT,
  initial: YES_NO,
  input: [
    "an iterable of strings and Uint8Arrays, such as an array or an async generator",
    (given) => typeof given === "object" && given !== null && !isBytes(given) && ((Symbol.asyncIterator in given) || (Symbol.iterator in given))
  ],
  job: CALLBACK,
  key: TEXT,
  label: TEXT,
  leaseMs: MILLISECONDS,
  limit: ["a whole number", Number.isSafeInteger],
  memoryBytes: NUMBER,
  metadata: [
    "an object of strings",
    (given) => isObject(given) && Object.values(given).every(isText)
  ],
  name: TEXT,
  noAppend: YES_NO,
  observer: CALLBACK,
  onChange: CALLBACK,
  onError: CALLBACK,
  onlySendTo: TEXTS,
  openMetrics: YES_NO,
  owner: TEXT,
  pageToken: TEXT,
  partial: YES_NO,
  participantsOnly: YES_NO,
  prefix: TEXT,
  put: ["an array of { key, value }", isObjectArray],
  retries: NUMBER,
  signal: ["an AbortSignal", (given) => given instanceof AbortSignal],
  skipSelf: YES_NO,
  state: [
    '"viewer", "participant" or "terminating"',
    (given) => given === "viewer" || given === "participant" || given === "terminating"
  ],
  task: CALLBACK,
  timeoutMs: MILLISECONDS,
  timeZone: TEXT,
  to: TEXT,
  token: TEXT,
  topic: TEXT,
  transaction: ["an object with if, put, delete", isObject],
  ttl: TTL,
  value: TEXT,
  version: TEXT,
  work: CALLBACK
};
var CALL = ["timeoutMs", "signal"];
var PREFIX_DELETE = [...CALL, "directWrite", "fence"];
var TRANSACTION = [...PREFIX_DELETE, "id"];
var DELETE = [...TRANSACTION, "ifVersion"];
var LOCK = ["leaseMs", "label"];
var OPTIONS_OF = {
  call: CALL,
  sendToOwner: [...CALL, "id", "idTtl"],
  put: [...DELETE, "noAppend", "ttl", "ephemeral"],
  update: [...CALL, "directWrite", "fence", "ttl", "ephemeral"],
  get: [...CALL, "limit"],
  getPage: [...CALL, "limit", "pageToken"],
  keys: [...CALL, "limit", "pageToken", "prefix"],
  mirror: [...CALL, "onChange", "onError", "background"],
  sendToLeader: [...CALL, "retries"],
  broadcast: [...CALL, "skipSelf", "onlySendTo"],
  streamToLeader: [...CALL, "metadata"],
  streamBroadcast: [...CALL, "metadata", "skipSelf", "onlySendTo"],
  lock: LOCK,
  withLock: [...LOCK, ...CALL],
  locks: [...CALL, "name"],
  revokeLock: [...CALL, "token"],
  stepDown: [...CALL, "to", "token"],
  acquirePermit: [...CALL, "owner", "detached"],
  spill: ["memoryBytes", "diskBytes", "expiryMs"],
  schedule: ["timeZone", "attempts", "retries", "timeoutMs", "catchUp", "graceMs"],
  metrics: ["openMetrics"],
  observe: ["participantsOnly", "initial"],
  observeOwned: ["initial"]
};
function checkArguments(method, given, options, known = []) {
  for (const name in given)
    checkKind(method, name, given[name]);
  if (options === undefined)
    return;
  const names = () => known.join(", ");
  if (!isObject(options)) {
    throw usageError(`${method}: options are ${kindOf(options)}: give an object with ${names()}`);
  }
  for (const name in options) {
    if (!known.includes(name)) {
      throw usageError(`${method}: no option ${JSON.stringify(name)}: there are ${names()}`);
    }
    const value = Reflect.get(options, name);
    if (value !== undefined)
      checkKind(method, name, value);
  }
}
function checkOwnerCall(method, given, options) {
  checkArguments(method, given, options, OPTIONS_OF.sendToOwner);
  if (options !== undefined && "id" in options && options.id === undefined)
    throw usageError(`${method}: id is undefined: give a string, or omit it for a call without an id`);
}
function checkKind(method, name, given) {
  const [fix, is] = KINDS[name];
  if (is(given))
    return;
  const example = name === "data" && isJsonContainer(given) ? ", such as JSON.stringify(data)" : "";
  throw usageError(`${method}: ${name} is ${kindOf(given)}: give ${fix}${example}`);
}
function isJsonContainer(given) {
  return Array.isArray(given) || Object.prototype.toString.call(given) === "[object Object]";
}
function isObjectArray(given) {
  return Array.isArray(given) && given.every(isObject);
}

// src/observe/format.ts
function withFields(message, fields) {
  const head = oneLine(message);
  const texts = Object.entries(fields).filter(([, value]) => value !== undefined).map(([name, value]) => `${name}=${quoted(String(value))}`);
  return texts.length === 0 ? head : `${head}  ${texts.join(" ")}`;
}
var OWN_NAMES = new Set(["time", "level", "severity", "message"]);
function quoted(text) {
  return text === "" || /[\s"=]/.test(text) || hasControl(text) ? oneLine(JSON.stringify(text)) : text;
}
function oneLine(text) {
  return hasControl(text) ? text.replace(CONTROL, escapeCharacter) : text;
}
var CONTROL = /[\p{Cc}\u00ad\u061c\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff]/gu;
function hasControl(text) {
  return text.search(CONTROL) !== -1;
}
function escapeCharacter(character) {
  if (character === `
`)
    return "\\n";
  if (character === "\t")
    return "\\t";
  if (character === "\r")
    return "\\r";
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
var stderrLogger = {
  debug() {},
  info() {},
  warn: (message, fields = {}) => printLine("warn", message, fields),
  error: (message, fields = {}) => printLine("error", message, fields)
};
function printLine(level, message, fields) {
  try {
    console[level](`hedgerow: ${withFields(message, fields)}`);
  } catch {}
}

// src/portable/values/json-depth.ts
var MAX_LEVELS = 100;
var CALL_LEVELS = 2;
var TOO_DEEP = `is nested too deeply, the limit is ${MAX_LEVELS} levels: use fewer levels`;
var QUOTE = 34;
var BACKSLASH = 92;
var CURLY = 32;
var OPENING = 123;
var CLOSING = 125;
function isTooDeep(text, outerLevels = 0) {
  const limit = MAX_LEVELS + outerLevels;
  if (text.length <= limit || countUpTo(text, "[", limit) + countUpTo(text, "{", limit) <= limit)
    return false;
  let levels = 0;
  for (let at = 0;at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE)
      at = endOfString(text, at);
    else if ((code | CURLY) === CLOSING)
      levels--;
    else if ((code | CURLY) === OPENING && ++levels > limit)
      return true;
  }
  return false;
}
function isDeepAlready(stored) {
  return stored !== null && isTooDeep(stored);
}
function countUpTo(text, character, limit) {
  let count = 0;
  let at = text.indexOf(character);
  for (;at >= 0 && count <= limit; at = text.indexOf(character, at + 1))
    count++;
  return count;
}
function endOfString(text, start) {
  let at = start + 1;
  while (at < text.length && text.charCodeAt(at) !== QUOTE)
    at += text.charCodeAt(at) === BACKSLASH ? 2 : 1;
  return at;
}

// src/portable/values/faithful-json.ts
var MAX_PATH_CHARACTERS = 100;
var MANY_DIGITS = /\d{16}/;
var STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;
var PLAIN_FIX = "use only plain objects, arrays, strings, finite numbers, booleans and null";
function isContainer(value) {
  return typeof value === "object" && value !== null;
}
function parseJsonObject(text) {
  try {
    const value = JSON.parse(text);
    return isObject(value) ? value : null;
  } catch {
    return null;
  }
}
function faithfulJson(value, fail, maxLevels = MAX_LEVELS) {
  if (isPlainScalar(value))
    return JSON.stringify(value);
  return withinStack(() => {
    const misfit = misfitOf(value, { parents: [], path: [], maxLevels, fail });
    if (misfit !== null)
      throw fail(`${describe(misfit)}: ${PLAIN_FIX}`);
    return JSON.stringify(value);
  }, fail);
}
function withinStack(walk, fail) {
  try {
    return walk();
  } catch (error) {
    throw error instanceof RangeError ? fail(TOO_DEEP) : error;
  }
}
function checkIntegers(text, parsed, fail, field) {
  if (!MANY_DIGITS.test(text))
    return;
  const rounded = withinStack(() => roundedInteger(text, parsed, field), fail);
  if (rounded !== null)
    throw fail(`${describe(rounded)}: store that number as a string`);
}
function isPlainScalar(value) {
  const type = typeof value;
  return value === null || type === "string" || type === "boolean" || Number.isFinite(value);
}
function misfitOf(value, walk) {
  const { parents, path, maxLevels, fail } = walk;
  if (typeof value !== "object" || value === null)
    return { path, kind: typeof value === "number" ? String(value) : kindOf(value) };
  if (parents.includes(value))
    return { path, kind: "a cycle" };
  if (parents.length === maxLevels)
    throw fail(TOO_DEEP);
  const isArray = Array.isArray(value);
  if (!isArray && !isPlain(value))
    return { path, kind: `an instance of ${value.constructor?.name || "a class"}` };
  parents.push(value);
  for (const name of isArray ? value.keys() : Object.keys(value)) {
    const field = value[name];
    if (isPlainScalar(field) || field === undefined && !isArray)
      continue;
    path.push(name);
    const misfit = misfitOf(field, walk);
    if (misfit !== null)
      return misfit;
    path.pop();
  }
  parents.pop();
  if (!isArray || Object.values(value).length === value.length)
    return null;
  return { path, kind: "an array with a named property" };
}
function isPlain(value) {
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}
function roundedInteger(text, parsed, field) {
  const isRounded = (token) => /^-?\d{16,}$/.test(token) && String(Number(token)) !== token;
  const quoted = text.replace(STRING_OR_NUMBER, (token) => isRounded(token) ? '""' : token);
  if (quoted === text)
    return null;
  const partOf = (whole) => field === undefined ? whole : { [field]: whole[field] };
  const path = firstDifference(partOf(parsed), partOf(JSON.parse(quoted)));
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
function valueAt(root, path) {
  return path.reduce((parent, name) => parent?.[name], root);
}
function quotePath(path) {
  return JSON.stringify(pathText(path));
}
function pathText(path) {
  return path.join(".").slice(0, MAX_PATH_CHARACTERS);
}

// src/portable/values/dropped-fields.ts
var MAX_CONVERTED = 100;
var PROBE = /* @__PURE__ */ Symbol("probe");

class DroppedFieldFinder {
  validate;
  #converted = new Set;
  constructor(validate) {
    this.validate = validate;
  }
  find(input, output) {
    if (input === output || !isContainer(input))
      return null;
    const all = suspectsOf(input, output, [], []);
    const suspects = all.filter(({ path }) => !this.#converted.has(placeOf(path)));
    return suspects.length === 0 ? null : this.#judge(input, output, suspects);
  }
  async #judge(input, output, all) {
    const passed = objectsOf(output);
    const asked = new Map;
    const hasSpied = await tryValidate(this.validate, spyOn(input, asked)) !== null;
    const isAsked = (parent, name) => !hasSpied || asked.get(parent)?.has(String(name)) === true;
    const isSeen = ({ parent, output }) => isContainer(output) || [...asked.get(parent) ?? []].some((name) => name !== "then");
    const suspects = all.filter((suspect) => !passed.has(suspect.parent) && isSeen(suspect));
    const doubtful = suspects.filter(({ parent, path }) => isAsked(parent, path.at(-1)));
    const isIgnored = doubtful.length > 0 && await this.#ignores(input, output, doubtful);
    const converted = new Set(isIgnored ? [] : doubtful);
    for (const { path } of converted)
      if (this.#converted.size < MAX_CONVERTED)
        this.#converted.add(placeOf(path));
    const missing = new Map;
    const dropped = outermost(suspects.filter((suspect) => !converted.has(suspect)));
    return dropped.map(({ path, parent, output }) => {
      const names = missing.get(parent) ?? missingNames(parent, output, asked.get(parent));
      missing.set(parent, names);
      return { path, intended: names.get(foldedName(String(path.at(-1)))) };
    });
  }
  async #ignores(input, output, suspects) {
    const fields = outermost(suspects);
    if (fields.some(({ parent }) => Array.isArray(parent)))
      return false;
    const copy = JSON.parse(JSON.stringify(input));
    for (const { path } of fields) {
      const parent = path.slice(0, -1).reduce((value, name) => value[name], copy);
      Object.defineProperty(parent, path.at(-1), { value: PROBE });
    }
    const result = await tryValidate(this.validate, copy);
    return result !== null && isSame(result.value, output);
  }
}
async function tryValidate(validate, copy) {
  try {
    const result = await validate(copy);
    return result.issues ? null : result;
  } catch {
    return null;
  }
}
function suspectsOf(parent, output, path, found) {
  for (const name of Array.isArray(parent) ? parent.keys() : Object.keys(parent)) {
    const given = parent[name];
    const isKept = isContainer(output) && Object.hasOwn(output, name);
    const kept = isKept ? output[name] : undefined;
    if (given === kept)
      continue;
    path.push(name);
    if (!isKept && (typeof name === "string" || Array.isArray(output)))
      found.push({ path: [...path], parent, output });
    if (isContainer(given))
      suspectsOf(given, kept, path, found);
    path.pop();
  }
  return found;
}
function outermost(suspects) {
  let outer;
  return suspects.filter(({ path }) => {
    if (outer?.every((name, index) => name === path[index]))
      return false;
    outer = path;
    return true;
  });
}
function objectsOf(value) {
  const objects = new Set([value]);
  for (const each of objects) {
    if (!isContainer(each))
      continue;
    const isCollection = each instanceof Map || each instanceof Set;
    for (const field of isCollection ? each.values() : Object.values(each))
      if (isContainer(field))
        objects.add(field);
  }
  return objects;
}
function spyOn(value, asked) {
  if (!isContainer(value))
    return value;
  const names = new Set;
  asked.set(value, names);
  const copy = Array.isArray(value) ? value.map((element) => spyOn(element, asked)) : Object.fromEntries(Object.entries(value).map(([name, field]) => [name, spyOn(field, asked)]));
  const note = (name) => typeof name === "string" && names.add(name);
  return new Proxy(copy, {
    get(target, name) {
      note(name);
      return Reflect.get(target, name);
    },
    has(target, name) {
      note(name);
      return Reflect.has(target, name);
    }
  });
}
function missingNames(parent, output, asked = new Set) {
  const names = [...asked, ...isContainer(output) ? Object.keys(output) : []];
  return new Map(names.filter((name) => !(name in parent)).map((name) => [foldedName(name), name]));
}
function foldedName(name) {
  return name.startsWith("_") ? name : name.replace(/[_-]/g, "").toLowerCase();
}
function placeOf(path) {
  return path.map((name) => typeof name === "number" ? "*" : name).join(".");
}
function isSame(first, second) {
  if (!isContainer(first) || !isContainer(second))
    return first === second;
  if (first instanceof Date && second instanceof Date)
    return first.getTime() === second.getTime();
  const names = Object.keys(first);
  return (Array.isArray(first) || Object.getPrototypeOf(first) === Object.prototype) && names.length === Object.keys(second).length && names.every((name) => isSame(first[name], second[name]));
}

// src/portable/values/field-warnings.ts
var MAX_FIELDS = 100;
var NIL_FIX = "send an empty value in place of Go's nil slice, map or pointer, or let the schema take null";

class FieldWarnings {
  prefix;
  logger;
  #warned = {
    state: new Set,
    nested: new Set,
    call: new Set
  };
  constructor(prefix, logger) {
    this.prefix = prefix;
    this.logger = logger;
  }
  warnOfUnknownField(key, field) {
    if (!this.#isFirst("state", field))
      return;
    const fix = "add it there, or to droppedFields if you have removed it";
    this.#warn(key, field, `a stored state has a field that the initial state lacks: ${fix}`);
  }
  warnOfAddedField(key, field) {
    if (!this.#isFirst("state", field))
      return;
    const fix = "correct its name if that is a typo, or add it to the initial state";
    this.#warn(key, field, `a step stores a field that the initial state lacks: ${fix}`);
  }
  warnOfChangedKind(key, whole, changed) {
    if (!this.#isFirst("nested", changed.place))
      return;
    const problem = `${whole} has ${changed.kind ?? "no field"} where the initial state has ${changed.initialKind}`;
    const fix = changed.kind === null ? "declare a version and migrate, or start an optional field as undefined" : "correct the value, or start the field as null";
    this.#warn(key, pathText(changed.path), `${problem}: ${fix}`);
  }
  warnOfDroppedField(key, whole, path) {
    if (!this.#isFirst("call", `${whole} ${pathText([placeOf(path)])}`))
      return;
    const fix = "add the field to the schema, or correct its name";
    this.#warn(key, pathText(path), `${whole} has a field that its schema drops: ${fix}`);
  }
  warnOfNull(key, whole, path) {
    if (!this.#isFirst("call", `null in ${whole}`))
      return;
    this.#warn(key, pathText(path), `${whole} has a null that is read as empty: ${NIL_FIX}`);
  }
  #isFirst(kind, field) {
    const warned = this.#warned[kind];
    if (warned.has(field) || warned.size >= MAX_FIELDS)
      return false;
    warned.add(field);
    return true;
  }
  #warn(key, field, message) {
    this.logger.warn(message, { prefix: this.prefix, key, field });
  }
}

// src/portable/values/omitted-fields.ts
var MAX_SOURCES = 8;
var UNDECLARED = "hedgerow.undeclared";
async function omittedFieldsOf(validate, argument, { fields, replacement }) {
  const names = Object.keys(replacement);
  let sources = 0;
  for (const [object, path] of objectsIn(argument, [])) {
    const shared = names.filter((name) => Object.hasOwn(object, name)).length;
    const isWhole = shared === names.length && shared === Object.keys(object).length;
    if (!isWhole && shared === 0)
      continue;
    const keptOf = async (added) => {
      const result = await tryValidate(validate, withFields2(argument, path, added));
      const output = valueAt(result?.value, path);
      return Object.keys(added).filter((name) => isObject(output) && Object.hasOwn(output, name));
    };
    const absent = Object.entries(fields).filter(([name]) => !Object.hasOwn(object, name));
    const kept = await keptOf(Object.fromEntries(absent));
    const isDeclared = async () => (await keptOf({ [UNDECLARED]: absent[0]?.[1] })).length === 0;
    if (kept.length > 0 && (isWhole || await isDeclared()))
      return kept;
    if (++sources === MAX_SOURCES)
      break;
  }
  return [];
}
function* objectsIn(value, path) {
  if (isObject(value))
    yield [value, path];
  for (const [name, part] of isContainer(value) ? Object.entries(value) : [])
    if (isContainer(part))
      yield* objectsIn(part, [...path, name]);
}
function withFields2(value, [name, ...rest], fields) {
  if (name === undefined)
    return { ...value, ...fields };
  const part = { [name]: withFields2(value[name], rest, fields) };
  return Array.isArray(value) ? Object.assign([...value], part) : { ...value, ...part };
}

// src/portable/values/actor-arguments.ts
var INVALID_CALL = "hedgerow.invalid_call";
var UNKNOWN_METHOD = "hedgerow.unknown_method";
var TYPES = "String, Number, Integer, Boolean or a Standard Schema, such as z.array(z.string())";
var UNKNOWN_FIX = "omit it, add it to the schema, or let the schema take unknown fields, as z.looseObject does";
var EXPECTS_CONTAINER = /\b(array|tuple|record|object)\b/i;
var EXPECTS_COLLECTION = /\b(array|record)\b/i;
var Integer = {
  "~standard": { validate: validatorOf("an integer", Number.isSafeInteger) }
};
var BUILT_IN = new Map([
  [String, validatorOf("a string", (value) => typeof value === "string")],
  [Number, validatorOf("a number", Number.isFinite)],
  [Boolean, validatorOf("a boolean", (value) => typeof value === "boolean")]
]);
function validatorOf(expected, fits) {
  return (value) => fits(value) ? { value } : { issues: [{ message: `expected ${expected}, got ${kindOf(value)}` }] };
}
function checkTypes(what, parameters, result) {
  if (!Array.isArray(parameters))
    throw usageError(`${what}: the parameters are ${kindOf(parameters)}: give an array of ${TYPES}`);
  const index = parameters.findIndex((each) => !isType(each));
  if (index >= 0)
    throw usageError(`${what}: parameter ${index + 1} has no type: give ${TYPES}`);
  if (result !== undefined && !isType(result))
    throw usageError(`${what}: the result has no type: give ${TYPES}`);
}
function checkType(what, type) {
  if (!isType(type))
    throw usageError(`${what} is no type: give ${TYPES}`);
}
function isType(given) {
  const schema = given;
  return BUILT_IN.has(given) || typeof schema?.["~standard"]?.validate === "function";
}
function declaredType(type) {
  const validate = BUILT_IN.get(type) ?? ((value) => type["~standard"].validate(value));
  return { validate, dropped: new DroppedFieldFinder(validate) };
}

class ArgumentChecker {
  method;
  #types;
  constructor(method, parameters) {
    this.method = method;
    this.#types = parameters.map(declaredType);
  }
  check(args, site, checked = []) {
    if (args.length > this.#types.length)
      throw this.#countError(args);
    while (checked.length < this.#types.length) {
      const result = this.#types[checked.length].validate(args[checked.length]);
      const pending = "then" in result ? result.then((settled) => this.#add(settled, args, site, checked)) : this.#add(result, args, site, checked);
      if (pending !== undefined)
        return pending.then(() => this.check(args, site, checked));
    }
    return checked;
  }
  findProblem(args) {
    if (args.length > this.#types.length)
      return this.#countError(args).text;
    for (const [index, { validate }] of this.#types.entries()) {
      const result = validate(args[index]);
      if ("then" in result)
        result.then(undefined, () => {});
      else if (result.issues)
        return this.#issueError(args, index, result.issues[0]).text;
    }
    return null;
  }
  async findOmitted(args, loss) {
    const found = this.#types.map(({ validate }, index) => omittedFieldsOf(validate, args[index], loss));
    return (await Promise.all(found)).flat();
  }
  #add(result, args, site, checked) {
    const index = checked.length;
    if (result.issues)
      throw this.#issueError(args, index, result.issues[0]);
    checked.push(result.value);
    return this.#types[index]?.dropped.find(args[index], result.value)?.then((fields) => {
      const mistake = fields.map((field) => describeMistake(field, args[index])).find((problem) => problem !== null);
      if (mistake !== undefined)
        throw this.#argumentError(index, mistake);
      for (const { path } of fields)
        site.warnings.warnOfDroppedField(site.key, `argument ${index + 1} of ${this.method}`, path);
    });
  }
  #issueError(args, index, issue) {
    if (index >= args.length)
      return this.#countError(args);
    return this.#argumentError(index, describeIssue(issue, args[index]));
  }
  #argumentError(index, problem) {
    return new Rejected(INVALID_CALL, `${this.method}: argument ${index + 1}${problem}`);
  }
  #countError({ length }) {
    const count = this.#types.length;
    const expected = count === 1 ? "1 argument" : `${count} arguments`;
    return new Rejected(INVALID_CALL, `${this.method}: expected ${expected}, got ${length}`);
  }
}

class ResultChecker {
  what;
  #type;
  constructor(what, type) {
    this.what = what;
    this.#type = declaredType(type);
  }
  findProblem(given) {
    const result = this.#type.validate(given);
    if (!("then" in result))
      return result.issues ? describeMisfit(result.issues[0], given) : null;
    result.then(undefined, () => {});
    return null;
  }
  async check(given, fail, site) {
    return await this.#valueOf(given, await this.#type.validate(given), fail, site);
  }
  async receive(given, fail, site) {
    const result = await this.#type.validate(given);
    const root = [given];
    const [first] = result.issues?.flatMap((issue) => fillNull(root, issue)) ?? [];
    if (first === undefined)
      return await this.#valueOf(given, result, fail, site);
    const value = await this.check(root[0], fail, site);
    site.warnings.warnOfNull(site.key, this.what, first);
    return value;
  }
  async #valueOf(given, result, fail, site) {
    if (result.issues)
      throw fail(describeMisfit(result.issues[0], given));
    for (const { path } of await this.#type.dropped.find(given, result.value) ?? [])
      site.warnings.warnOfDroppedField(site.key, this.what, path);
    return result.value;
  }
}
function describeMistake({ path, intended }, argument) {
  const name = path.at(-1);
  if (typeof name === "number")
    return `${fieldText(path.slice(0, -1))}: the array is too long: give at most ${name} elements`;
  const problem = `${fieldText(path)}: the schema has no such field`;
  if (intended !== undefined)
    return `${problem}: name it ${quotePath([intended])}`;
  return valueAt(argument, path) === null ? null : `${problem}: ${UNKNOWN_FIX}`;
}
function fillNull(root, issue) {
  const expected = EXPECTS_COLLECTION.exec(issue.message)?.[0].toLowerCase();
  const path = pathOfIssue(issue);
  const parent = valueAt(root, [0, ...path].slice(0, -1));
  const name = path.at(-1) ?? 0;
  if (expected === undefined || parent?.[name] !== null)
    return [];
  parent[name] = expected === "array" ? [] : {};
  return [path];
}
function pathOfIssue(issue) {
  return issue?.path?.map((part) => String(typeof part === "object" ? part.key : part)) ?? [];
}
function describeMisfit(issue, given) {
  return `does not fit its type${describeIssue(issue, given)}`;
}
function describeIssue(issue, given) {
  const path = pathOfIssue(issue);
  const problem = issue?.message ?? "its schema refuses it";
  const mayBeNil = valueAt(given, path) === null && EXPECTS_CONTAINER.test(problem);
  return `${fieldText(path)}: ${problem}${mayBeNil ? `: ${NIL_FIX}` : ""}`;
}
function fieldText(path) {
  return path.length === 0 ? "" : `, field ${quotePath(path)}`;
}

// src/runtime/abort.ts
var followers = new WeakMap;
var checks = new WeakMap;
function checkedProperty(name) {
  return {
    configurable: true,
    get() {
      checks.get(this)?.();
      return Reflect.get(Object.getPrototypeOf(this), name, this);
    }
  };
}
var CHECKED_PROPERTIES = {
  aborted: checkedProperty("aborted"),
  reason: checkedProperty("reason"),
  throwIfAborted: {
    configurable: true,
    writable: true,
    value() {
      if (this.aborted)
        throw this.reason;
    }
  }
};

// src/runtime/iteration.ts
var LEFT = new HedgerowError("canceled", "the caller has left the loop");

// src/runtime/utf8.ts
var LENIENT = new TextDecoder;
var LENIENT_WITH_BOM = new TextDecoder("utf-8", { ignoreBOM: true });
var STRICT = new TextDecoder("utf-8", { fatal: true });
var STRICT_WITH_BOM = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
function decodeUtf8(bytes) {
  return LENIENT.decode(bytes);
}
function decodeUtf8WithBom(bytes) {
  return LENIENT_WITH_BOM.decode(bytes);
}
function decodeStrictUtf8(bytes) {
  return STRICT.decode(bytes);
}
function decodeStrictUtf8WithBom(bytes) {
  return STRICT_WITH_BOM.decode(bytes);
}

// src/runtime/runtime.ts
var CROCKFORD = new TextEncoder().encode("0123456789ABCDEFGHJKMNPQRSTVWXYZ");
var TIME_END = 10;
var SEQUENCE_END = 14;
var characters = new Uint8Array(26);
var lastWallMs = -1;
function ulid(wallMs, sequence, random5Bits) {
  if (wallMs !== lastWallMs) {
    lastWallMs = wallMs;
    encodeNumber(wallMs, 0, TIME_END);
  }
  encodeNumber(sequence, TIME_END, SEQUENCE_END);
  for (let i = SEQUENCE_END;i < characters.length; i++) {
    characters[i] = CROCKFORD[random5Bits() & 31];
  }
  return decodeUtf8(characters);
}
function uuidOf(id) {
  let bits = 0n;
  for (const character of id)
    bits = bits << 5n | BigInt(CROCKFORD.indexOf(character.charCodeAt(0)));
  const hex = (value, digits) => BigInt.asUintN(4 * digits, value).toString(16).padStart(digits, "0");
  const time = hex(bits >> 80n, 12);
  const rest = hex(2n << 62n | BigInt.asUintN(62, bits >> 6n), 16);
  return `${time.slice(0, 8)}-${time.slice(8)}-7${hex(bits >> 68n, 3)}-${rest.slice(0, 4)}-${rest.slice(4)}`;
}
function encodeNumber(value, start, end) {
  for (let rest = value, i = end;i-- > start; rest = Math.floor(rest / 32)) {
    characters[i] = CROCKFORD[rest % 32];
  }
}

// src/portable/actors/activity-limits.ts
var MAX_ACTIVITY_BYTES = 64 * 1024;
var RESULT_TOO_LARGE = "hedgerow.result_too_large";
var MAX_ACTOR_ACTIVITIES = 1000;
var MAX_STEP_INPUT_BYTES = 2 * 1024 * 1024;
var MAX_ACTIVITY_NAMES = 64;
var DEFAULT_ACTIVITY_TIMEOUT_MS = 600000;
var MAX_ACTIVITY_TIMEOUT_MS = 86400000;
var DEFAULT_MAX_CONCURRENT_ACTIVITIES = 100;
var MAX_CONCURRENT_ACTIVITIES = 1e5;
var ACTIVITY_LOCKS = "hedgerow/activity/";
function isActivityId(id) {
  return /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/.test(id);
}

// src/api/step-runner.ts
var DEFAULT_ALARM_TIMEOUT_MS = 30000;

// src/portable/actors/alarm-policies.ts
var MAX_NAMED_ALARMS = 16;
var MAX_OPTION = 2 ** 31 - 1;
var DEFAULT_PAUSE_MS = { first: 1000, longest: 600000 };
var POLICY_OPTIONS = ["attempts", "firstPauseMs", "longestPauseMs", "timeoutMs"];
function isAlarmName(name) {
  return typeof name === "string" && /^[A-Za-z][\w-]{0,63}$/.test(name);
}
function checkAlarmName(what, name) {
  const shown = JSON.stringify(name.slice(0, 80));
  const fix = "give up to 64 letters, digits, _ and -, and begin with a letter";
  if (!isAlarmName(name))
    throw usageError(`${what} has the invalid name ${shown}: ${fix}`);
}
function alarmPoliciesOf(what, declared) {
  if (declared.length > MAX_NAMED_ALARMS)
    throw usageError(`${what} has ${declared.length} names: give at most ${MAX_NAMED_ALARMS}`);
  const policies = new Map;
  for (const alarm of declared) {
    const name = JSON.stringify(alarm.name.slice(0, 80));
    checkAlarmName(what, alarm.name);
    if (policies.has(alarm.name))
      throw usageError(`${what} has the name ${name} twice: drop one`);
    policies.set(alarm.name, policyOf(`${what}.${alarm.name}`, alarm));
  }
  return policies.size === 0 ? undefined : policies;
}
function policyOf(what, alarm) {
  for (const option of POLICY_OPTIONS) {
    const value = alarm[option];
    if (value === undefined || option === "attempts" && value === Infinity)
      continue;
    if (!Number.isInteger(value) || value < 1 || value > MAX_OPTION)
      throw usageError(`${what}.${option} is invalid: give a whole number from 1 to ${MAX_OPTION}`);
  }
  const {
    attempts = Infinity,
    firstPauseMs = Math.min(DEFAULT_PAUSE_MS.first, alarm.longestPauseMs ?? Infinity),
    longestPauseMs = Math.max(DEFAULT_PAUSE_MS.longest, firstPauseMs),
    timeoutMs = DEFAULT_ALARM_TIMEOUT_MS
  } = alarm;
  if (firstPauseMs > longestPauseMs)
    throw usageError(`${what}: the first pause exceeds the longest: correct one of them`);
  return { attempts, firstPauseMs, longestPauseMs, timeoutMs };
}

// src/portable/actors/option-names.ts
function checkOptionNames(what, given, names) {
  const unknown = Object.keys(given).find((name) => !names.includes(name));
  if (unknown === undefined)
    return;
  throw usageError(`${what}: no option ${JSON.stringify(unknown)}: there are ${names.join(", ")}`);
}

// src/portable/activities/checked-activities.ts
var OPTIONS = ["input", "result", "run", "done", "failed", ...POLICY_OPTIONS, "maxConcurrent"];

class CheckedActivity {
  name;
  hasDone;
  hasFailed;
  policy;
  maxConcurrent;
  #declared;
  #types;
  constructor(what, name, given) {
    this.name = name;
    if (!isObject(given) || typeof Reflect.get(given, "run") !== "function")
      throw usageError(`${what} has no handler: give { run }`);
    checkOptionNames(what, given, OPTIONS);
    const declared = given;
    const {
      timeoutMs = DEFAULT_ACTIVITY_TIMEOUT_MS,
      maxConcurrent = DEFAULT_MAX_CONCURRENT_ACTIVITIES
    } = declared;
    for (const step of ["done", "failed"])
      if (declared[step] !== undefined && typeof declared[step] !== "function")
        throw usageError(`${what}.${step} is ${kindOf(declared[step])}: give a function`);
    checkCount(`${what}.timeoutMs`, timeoutMs, MAX_ACTIVITY_TIMEOUT_MS);
    checkCount(`${what}.maxConcurrent`, maxConcurrent, MAX_CONCURRENT_ACTIVITIES);
    const checkerOf = (part) => {
      const type = declared[part];
      if (type === undefined)
        return;
      checkType(`${what}.${part}`, type);
      return new ResultChecker(this.#nameOf(part), type);
    };
    this.hasDone = declared.done !== undefined;
    this.hasFailed = declared.failed !== undefined;
    this.policy = policyOf(what, { ...declared, name, timeoutMs });
    this.maxConcurrent = maxConcurrent;
    this.#declared = declared;
    this.#types = { input: checkerOf("input"), result: checkerOf("result") };
  }
  encodeInput(input) {
    const what = `start: ${this.#nameOf("input")}`;
    const fail = (problem) => usageError(`${what} ${problem}`);
    const json = faithfulJson(input ?? null, fail);
    checkBytesOfText(what, json, MAX_ACTIVITY_BYTES);
    const problem = this.#types.input?.findProblem(JSON.parse(json)) ?? null;
    if (problem !== null)
      throw fail(problem);
    return json;
  }
  async encodeResult(result, site) {
    const fail = this.#failOf("result");
    const json = faithfulJson(result ?? null, fail);
    try {
      checkBytesOfText(this.#nameOf("result"), json, MAX_ACTIVITY_BYTES);
    } catch (error) {
      throw new Rejected(RESULT_TOO_LARGE, messageOf(error));
    }
    await this.#types.result?.check(JSON.parse(json), fail, site);
    return json;
  }
  async decode(part, json, site) {
    const fail = this.#failOf(part);
    const parsed = JSON.parse(json);
    checkIntegers(json, parsed, fail);
    const type = this.#types[part];
    return type === undefined ? parsed : await type.check(parsed, fail, site);
  }
  run(activity, input) {
    return this.#declared.run(activity, input);
  }
  async end(state, step, ended, site) {
    const { id, name, result, failure } = ended;
    const activity = { id, name, input: await this.decode("input", ended.input, site) };
    if (failure !== undefined)
      await this.#declared.failed?.(state, step, { ...failure }, activity);
    else
      await this.#declared.done?.(state, step, await this.decode("result", result, site), activity);
  }
  #nameOf(part) {
    return `the ${part} of the activity ${this.name}`;
  }
  #failOf(part) {
    return (problem) => new HedgerowError("handler_failed", `${this.#nameOf(part)} ${problem}`);
  }
}
function checkedActivities(what, given = {}) {
  if (!isObject(given))
    throw usageError(`${what} is ${kindOf(given)}: give an object with { run } for each name`);
  const entries = Object.entries(given);
  if (entries.length > MAX_ACTIVITY_NAMES)
    throw usageError(`${what} has ${entries.length} names: give at most ${MAX_ACTIVITY_NAMES}`);
  const checked = new Map;
  for (const [name, declared] of entries) {
    checkAlarmName(what, name);
    checked.set(name, new CheckedActivity(`${what}.${name}`, name, declared));
  }
  return checked.size === 0 ? undefined : checked;
}
function checkCount(what, value, max) {
  if (!Number.isInteger(value) || value < 1 || value > max)
    throw usageError(`${what} is invalid: give a whole number from 1 to ${max}`);
}

// src/portable/actors/actor-dispatch.ts
var NO_ARGUMENTS = [];
function dispatcherOf(methods) {
  const byName = new Map(Object.entries(methods).map(([name, method]) => [name, runnerOf(name, method)]));
  return (state, data, step, warnings) => {
    const { method, args } = decodeCall(data);
    const run = byName.get(method);
    if (run !== undefined)
      return run(state, step, args, warnings);
    const problem = `no method ${JSON.stringify(method.slice(0, 100))}`;
    throw new Rejected(UNKNOWN_METHOD, `${problem}: there are ${[...byName.keys()].join(", ")}`);
  };
}
function findOmitted(methods, call, loss) {
  const { method, args } = decodeCall(call);
  return new ArgumentChecker(method, methods[method]?.parameters ?? []).findOmitted(args, loss);
}
function runnerOf(name, method) {
  const checker = new ArgumentChecker(name, method.parameters);
  const fail = (problem) => new HedgerowError("handler_failed", `the result of ${name} ${problem}`);
  const resultChecker = method.result && new ResultChecker(`the result of ${name}`, method.result);
  const encode = (result, site) => {
    const json = faithfulJson(result ?? null, fail);
    return resultChecker?.check(JSON.parse(json), fail, site).then(() => json) ?? json;
  };
  const run = (state, step, args, site) => {
    const result = method(state, step, ...args);
    return isThenable(result) ? Promise.resolve(result).then((settled) => encode(settled, site)) : encode(result, site);
  };
  return (state, step, given, warnings) => {
    const site = { key: step.key, warnings };
    const args = checker.check(given, site);
    return Array.isArray(args) ? run(state, step, args, site) : args.then((all) => run(state, step, all, site));
  };
}
function isThenable(value) {
  return typeof value?.then === "function";
}
function decodeCall(data) {
  const text = textOrNull(data);
  if (text !== null && isTooDeep(text, CALL_LEVELS))
    throw new Rejected(INVALID_CALL, `an argument ${TOO_DEEP}`);
  const call = text === null ? null : parseJsonObject(text);
  const method = call?.method;
  const args = call === null ? null : argumentsOf(call);
  if (text === null || typeof method !== "string" || !Array.isArray(args)) {
    const fix = 'send JSON such as {"method":"add","args":[1]}';
    throw new Rejected(INVALID_CALL, `the message is no call: ${fix}`);
  }
  if (args.some(mayBeRounded))
    checkIntegers(text, call, invalidCallError, "args");
  return { method, args };
}
function argumentsOf(call) {
  if (call.args !== undefined)
    return call.args;
  return Object.keys(call).some((name) => name.toLowerCase() === "args") ? null : NO_ARGUMENTS;
}
function mayBeRounded(value) {
  return typeof value === "number" ? !Number.isSafeInteger(value) : typeof value === "object";
}
function invalidCallError(problem) {
  return new Rejected(INVALID_CALL, `the call ${problem}`);
}
function textOrNull(data) {
  try {
    return decodeStrictUtf8(data);
  } catch {
    return null;
  }
}

// src/portable/values/nested-kinds.ts
class NestedKinds {
  #fields;
  #optional = new Set;
  constructor(initial) {
    this.#fields = exampleOf(initial, "").parts.filter(([, { parts, element }]) => parts.length > 0 || element !== undefined);
    for (const { place, kind } of this.changedIn(initial))
      if (kind === null)
        this.#optional.add(place);
  }
  changedIn(state) {
    const found = [];
    for (const [name, example] of this.#fields)
      compare(state, name, example, [], found);
    return found.filter(({ place, kind }) => kind !== null || !this.#optional.has(place));
  }
}
function exampleOf(value, place) {
  const kind = kindOf(value);
  if (!isContainer(value))
    return { place, kind, parts: [] };
  const isArray = Array.isArray(value);
  if (isArray && new Set(value.map(kindOf)).size === 1 && value[0] !== null)
    return { place, kind, parts: [], element: exampleOf(value[0], `${place}.*`) };
  const parts = (isArray ? [...value.entries()] : Object.entries(value)).filter(([, part]) => part !== null || !isArray).map(([name, part]) => [name, exampleOf(part, `${place}.${name}`)]);
  return { place, kind, parts };
}
function compare(parent, name, { place, kind: initialKind, parts, element }, path, found) {
  const value = Object.hasOwn(parent, name) ? parent[name] : undefined;
  if (value === undefined && typeof name === "string" && path.length > 0)
    found.push({ place, path: [...path, name], kind: null, initialKind });
  if (value === null || value === undefined || initialKind === "null")
    return;
  path.push(name);
  const kind = kindOf(value);
  if (kind !== initialKind)
    found.push({ place, path: [...path], kind, initialKind });
  else if (element === undefined)
    for (const [part, example] of parts)
      compare(value, part, example, path, found);
  else
    for (const index of value.keys())
      compare(value, index, element, path, found);
  path.pop();
}

// src/portable/values/object-marks.ts
var ID = /^_?id$/i;
var REFERENCE = /(_id|Id|ID)$/;
var TAGS = ["kind", "type"];
function haveOtherTags(first, second) {
  const isTag = (value) => typeof value === "string";
  return TAGS.some((tag) => isTag(first[tag]) && isTag(second[tag]) && first[tag] !== second[tag]);
}
function haveOtherIds(first, second) {
  return first.id !== undefined && second.id !== undefined && first.id !== second.id;
}
function marksOf(object) {
  const filled = Object.entries(object).filter(([, value]) => value && typeof value !== "object");
  const telling = filled.filter(([name, value]) => typeof value === "string" || REFERENCE.test(name));
  const id = filled.find(([name]) => ID.test(name));
  const values = (telling.length > 0 ? telling : filled).map((field) => JSON.stringify(field));
  return { id: id && JSON.stringify(id), values: values.sort() };
}

// src/portable/values/renamed-fields.ts
class RenamedFields {
  dropped;
  #declared;
  constructor(initial, dropped) {
    this.dropped = dropped;
    this.#declared = declaredBy([initial]);
  }
  findIn(state) {
    const found = { missing: [], unknown: [] };
    const renamed = this.#declared && this.#search(state, this.#declared, [], found);
    if (renamed !== undefined || found.missing.length === 0)
      return renamed;
    const byName = new Map(found.missing.map((path) => [path.at(-1), path]));
    const unknown = found.unknown.find((path) => byName.has(path.at(-1)));
    return unknown && { missing: byName.get(unknown.at(-1)), unknown };
  }
  #search(value, declared, path, found) {
    if (Array.isArray(value)) {
      for (const [index, element] of value.entries()) {
        const renamed = this.#search(element, declared, [...path, index], found);
        if (renamed !== undefined)
          return renamed;
      }
    }
    if (!isObject(value))
      return;
    const object = value;
    if (path.length > 0 && haveOtherTags(object, declared.example))
      return;
    const missing = declared.required.filter((name) => !Object.hasOwn(object, name) || object[name] === undefined);
    for (const name of missing)
      found.missing.push([...path, name]);
    const isRecord = path.length === 0 || missing.length < declared.required.length;
    for (const name in object) {
      const inner = declared.fields.get(name);
      if (inner !== undefined) {
        const renamed = this.#search(object[name], inner, [...path, name], found);
        if (renamed !== undefined)
          return renamed;
      }
      if (declared.fields.has(name) || this.dropped.has(name) || object[name] === undefined)
        continue;
      if (isRecord && missing[0] !== undefined)
        return { missing: [...path, missing[0]], unknown: [...path, name] };
      found.unknown.push([...path, name]);
    }
    return;
  }
}
function declaredBy(values) {
  const objects = values.flat(Infinity).filter(isContainer);
  const names = [...new Set(objects.flatMap((object) => Object.keys(object)))];
  if (names.length === 0)
    return;
  return {
    example: { ...objects[0] },
    required: names.filter((name) => objects.every((object) => object[name] !== undefined)),
    fields: new Map(names.map((name) => [name, declaredBy(objects.map((each) => each[name]))]))
  };
}

// src/portable/values/list-copies.ts
var MAX_CANDIDATES = 8;
function* listCopiesOf(before, after, old, kept) {
  const common = commonMarks(before.filter((value) => kept.has(value)));
  const removed = new RemovedElements(elementsOf(before, kept, common));
  const changed = [];
  for (const copy of elementsOf(after, old, common)) {
    const origin = removed.takeClosest(copy, copy.identities);
    if (origin === undefined)
      changed.push(copy);
    else
      yield [origin.index, copy.value];
  }
  for (const copy of changed) {
    const origin = removed.takeClosest(copy, copy.hints);
    if (origin !== undefined)
      yield [origin.index, copy.value];
  }
}

class RemovedElements {
  #groups = new Map;
  constructor(elements) {
    for (const element of elements) {
      for (const name of [...element.identities, ...element.hints])
        this.#groups.set(name, (this.#groups.get(name) ?? new Set).add(element));
    }
  }
  takeClosest(copy, groups) {
    const candidates = new Set;
    for (const name of groups) {
      let count = 0;
      for (const element of this.#groups.get(name) ?? []) {
        if (!haveOtherIds(element, copy))
          candidates.add(element);
        if (++count === MAX_CANDIDATES)
          break;
      }
    }
    const closest = closestTo(copy, candidates);
    if (closest === undefined)
      return;
    for (const name of [...closest.identities, ...closest.hints])
      this.#groups.get(name)?.delete(closest);
    return closest;
  }
}
function elementsOf(list, lasting, common) {
  const elements = [];
  for (const [index, value] of list.entries()) {
    if (lasting.has(value))
      continue;
    const marks = marksOf(value);
    const identity = `identity ${marks.id ?? marks.values.join()}`;
    const place = `after ${index - elements.length} lasting elements`;
    const names = Object.keys(value).join();
    const scalars = Object.values(value).filter((field) => !isContainer(field));
    const identities = [`${identity} ${names} ${scalars.join()}`, `${identity} ${names}`, identity];
    const hints = [`${place} ${names}`, place, ...marks.values.filter((mark) => !common.has(mark))];
    elements.push({ ...marks, value, index, identities, hints });
  }
  return elements;
}
function commonMarks(objects) {
  let common = new Set(marksOf(objects[0] ?? {}).values);
  for (const object of objects) {
    if (common.size === 0)
      break;
    common = new Set(marksOf(object).values.filter((mark) => common.has(mark)));
  }
  return common;
}
function closestTo({ value: copy }, candidates) {
  let closest;
  let [mostEqual, fewestLacking] = [-1, 0];
  for (const candidate of candidates) {
    const names = Object.keys(candidate.value);
    const equal = names.filter((name) => candidate.value[name] === copy[name]).length;
    const lacking = names.filter((name) => !Object.hasOwn(copy, name)).length;
    if (equal === names.length)
      return candidate;
    if (equal > mostEqual || equal === mostEqual && lacking < fewestLacking)
      [closest, mostEqual, fewestLacking] = [candidate, equal, lacking];
  }
  return closest;
}

// src/portable/values/replaced-objects.ts
function shapeOf(initial) {
  if (!isContainer(initial) || Array.isArray(initial))
    return;
  return new Map(Object.entries(initial).map(([name, field]) => [name, shapeOf(field)]));
}

class ReplacedObjects {
  state;
  #before;
  constructor(state, shape) {
    this.state = state;
    this.#before = placesOf(state, shape);
  }
  findLosses(dropped) {
    const replaced = this.#before.filter((place) => currentValueAt(place) !== place.value);
    if (replaced.length === 0)
      return [];
    const old = new Set(this.#before.map(({ value }) => value));
    const kept = new Set(placesOf(this.state, undefined).map(({ value }) => value));
    const comparison = new Comparison(old, kept, dropped);
    const lists = new Set;
    for (const place of replaced) {
      const parent = place.parent;
      if (!kept.has(parent.value))
        continue;
      if (Array.isArray(parent.value))
        lists.add(parent);
      else
        comparison.compare(place, currentValueAt(place));
    }
    for (const list of lists)
      comparison.compareElements(list.parts, list.value);
    return comparison.losses;
  }
}

class Comparison {
  old;
  kept;
  dropped;
  losses = [];
  constructor(old, kept, dropped) {
    this.old = old;
    this.kept = kept;
    this.dropped = dropped;
  }
  compare(place, successor) {
    const { value } = place;
    if (!isContainer(successor) || this.old.has(successor) || this.kept.has(value))
      return;
    if (Array.isArray(value) !== Array.isArray(successor))
      return;
    if (Array.isArray(successor))
      this.compareElements(place.parts, successor);
    else
      this.#compareFields(place, successor);
  }
  #compareFields(place, after) {
    const [before, shape] = [place.value, place.shape];
    if (haveOtherTags(before, after) || haveOtherIds(marksOf(before), marksOf(after)))
      return;
    const isShared = (name) => Object.hasOwn(after, name);
    const names = Object.keys(before);
    const isRecord = shape ? shape.size > 0 : names.some(isShared);
    const isLost = (name) => !isShared(name) && !shape?.has(name) && !this.dropped.has(name);
    const lost = isRecord ? Object.entries(before).filter(([name]) => isLost(name)) : [];
    if (lost.length > 0)
      this.losses.push({
        path: pathOf(place),
        fields: Object.fromEntries(lost),
        replacement: after
      });
    for (const part of place.parts)
      if (isShared(part.name))
        this.compare(part, after[part.name]);
  }
  compareElements(before, after) {
    const elements = after.filter(isContainer);
    if (!this.#mayLose(before, elements))
      return;
    const values = before.map(({ value }) => value);
    for (const [origin, copy] of listCopiesOf(values, elements, this.old, this.kept))
      this.compare(before[origin], copy);
  }
  #mayLose(before, after) {
    const removed = before.filter(({ value }) => !this.kept.has(value));
    const added = after.filter((value) => !this.old.has(value));
    if (added.length === 0)
      return false;
    if (removed.some(({ parts }) => parts.some(({ value }) => !this.kept.has(value))))
      return true;
    const names = [...new Set(removed.flatMap(({ value }) => Object.keys(value)))];
    return added.some((value) => names.some((name) => !Object.hasOwn(value, name)));
  }
}
function placesOf(state, shape) {
  const places = [{ value: state, name: "", parent: null, shape, parts: [] }];
  for (const place of places) {
    for (const name of namesOf(place.value)) {
      const field = place.value[name];
      if (!isContainer(field))
        continue;
      const part = childOf(place, name, field);
      place.parts.push(part);
      places.push(part);
    }
  }
  return places;
}
function namesOf(value) {
  return Array.isArray(value) ? value.keys() : Object.keys(value);
}
function currentValueAt({ parent, name, value }) {
  return parent === null ? value : parent.value[name];
}
function childOf(parent, name, value) {
  return { value, name, parent, shape: parent.shape?.get(`${name}`), parts: [] };
}
function pathOf({ parent, name }) {
  return parent === null ? [] : [...pathOf(parent), name];
}

// src/portable/actors/state-version.ts
var VERSION_FIELD = "__hedgerow_version";
var MAX_STATE_VERSION = 999999999;
function versionOfFields(state) {
  const version = state?.[VERSION_FIELD];
  return typeof version === "number" && Number.isInteger(version) && version > 1 ? version : 1;
}
function newerStateError(key, stored, known, reader = "its owner's handler") {
  const problem = `the state of ${JSON.stringify(key)} has version ${stored}, but ${reader} has version ${known}`;
  const wayBack = `the old code as version ${stored + 1} with a migrate that undoes the change`;
  const fix = `roll out the service of version ${stored}, or to go back, ${wayBack}`;
  return new HedgerowError("no_handler", `${problem}: ${fix}`);
}

// src/portable/values/state-json.ts
var MAX_STATE_BYTES = 64 * 1024;
var MAX_PROBED_LOSSES = 20;
var REPAIR_FIX = "put a valid state, which keeps the key's alarms";
var OPTIONAL_FIX = "give each optional field the initial value undefined, and each map the initial value {}";
var RENAME_FIX = `after a rename raise version and migrate, after a removal list the old name in droppedFields, or ${OPTIONAL_FIX}`;
var LOSS_FIX = "change the object in place or spread it, or to lose the field, give it as undefined or list its name in droppedFields";
var OWN_VERSION = `has the reserved field "${VERSION_FIELD}": remove it, and use the option version`;
var GENERATED_VALUE = /[\da-f]{8}(-[\da-f]{4}){3}-(?!0{12})[\da-f]{12}|\b[12]\d{9}(?!000)\d{3}\b|T(?!00:00:00)[\d:]{8}\.\d{3}/;

class StateJson {
  initialFields;
  #initial;
  #kinds;
  #nestedKinds;
  #names;
  #generated;
  #shape;
  #dropped;
  #renamed;
  #migrate;
  version;
  constructor(what, { initial, version = 1, migrate, droppedFields }, initialFields) {
    this.initialFields = initialFields;
    this.#initial = checkedStateJson(what, initial, version);
    const fields = Object.entries(JSON.parse(this.#initial));
    this.#kinds = new Map(fields.map(([name, value]) => [name, kindOf(value)]));
    this.#nestedKinds = new NestedKinds(Object.fromEntries(fields));
    this.#names = new Set(Object.keys(initial));
    this.#generated = fields.filter(([, value]) => GENERATED_VALUE.test(JSON.stringify(value))).map(([name]) => name);
    this.#shape = shapeOf(initial);
    this.#dropped = new Set(droppedFields);
    this.#renamed = new RenamedFields(initial, this.#dropped);
    this.#migrate = migrate;
    this.version = version;
  }
  decode(key, stored, warnings, reader) {
    if (stored === null)
      return JSON.parse(this.#initial);
    const fail = (problem) => stateError("the stored state", key, problem);
    let state = parseJsonObject(stored);
    if (state === null)
      throw fail(`is no JSON object: ${REPAIR_FIX}`);
    const isDeep = isDeepAlready(stored);
    if (isDeep)
      withinStack(() => JSON.stringify(state), (problem) => fail(`${problem}, and ${REPAIR_FIX}`));
    const version = versionOfFields(state);
    if (version > this.version)
      throw newerStateError(key, version, this.version, reader);
    checkIntegers(stored, state, fail);
    if (VERSION_FIELD in state)
      delete state[VERSION_FIELD];
    if (version < this.version)
      state = this.#migrated(key, state, version, isDeep);
    const changed = this.#changedKind(state);
    if (changed !== null)
      throw fail(`${changed}: ${REPAIR_FIX}`);
    const isStep = reader !== "this process's actor";
    const renamed = isStep ? this.#renamed.findIn(state) : undefined;
    if (renamed !== undefined)
      throw fail(`${describeRename(renamed)}: ${RENAME_FIX}`);
    for (const each of this.#nestedKinds.changedIn(state))
      warnings?.warnOfChangedKind(key, "a stored state", each);
    const isComplete = this.#missingField(state) === undefined;
    const declaresAll = this.initialFields === "all" && isStep;
    if (warnings && (declaresAll || !isComplete)) {
      for (const name in state) {
        if (!this.#names.has(name) && !this.#dropped.has(name))
          warnings.warnOfUnknownField(key, pathText([name]));
      }
    }
    return isComplete ? state : { ...JSON.parse(this.#initial), ...state };
  }
  noteObjects(state) {
    return new ReplacedObjects(state, this.#shape);
  }
  findLosses(objects) {
    return objects.findLosses(this.#dropped);
  }
  async checkLosses(key, losses, findOmitted) {
    const omitted = new Set;
    let probes = 0;
    for (const loss of losses) {
      const findLost = () => Object.keys(loss.fields).find((name) => !omitted.has(name));
      if (findLost() === undefined)
        continue;
      if (++probes > MAX_PROBED_LOSSES)
        return;
      for (const name of await findOmitted(loss) ?? [])
        omitted.add(name);
      const lost = findLost();
      if (lost === undefined)
        continue;
      const problem = `would lose the field ${quotePath([...loss.path, lost])}, since the step has replaced its object`;
      throw stateError("the new state", key, `${problem}: ${LOSS_FIX}`);
    }
  }
  mayDecodeDifferently(key, stored, decoded) {
    if (this.version === 1 && this.#generated.length === 0)
      return false;
    const isCurrent = stored.startsWith(`{"${VERSION_FIELD}":${this.version},`);
    if (this.version > 1 && !isCurrent && JSON.stringify(this.decode(key, stored)) !== decoded)
      return true;
    if (this.#generated.length === 0)
      return false;
    const fields = JSON.parse(stored);
    return this.#generated.some((name) => !Object.hasOwn(fields, name));
  }
  #migrated(key, stored, from, isDeep) {
    const what = `the migration from version ${from}`;
    let result;
    try {
      result = this.#migrate?.(stored, from);
    } catch (cause) {
      const fix = `correct migrate, or put the state with its ${VERSION_FIELD}`;
      throw stateError(what, key, `has failed: ${messageOf(cause)}: ${fix}`, cause);
    }
    const fail = (problem) => stateError(`the result of ${what}`, key, problem);
    if (!isObject(result))
      throw fail(`is ${kindOf(result)}: return the new state`);
    const state = JSON.parse(faithfulJson(result, fail, isDeep ? Infinity : MAX_LEVELS));
    if (VERSION_FIELD in state)
      throw fail(OWN_VERSION);
    const changed = this.#changedKind(state);
    if (changed !== null)
      throw fail(`${changed}: correct migrate`);
    return state;
  }
  encodeChanged(key, state, stored, before, warnings) {
    const fail = (problem) => stateError("the new state", key, problem);
    const json = faithfulJson(state, fail, isDeepAlready(stored) ? Infinity : MAX_LEVELS);
    if (json === before)
      return;
    if (VERSION_FIELD in state)
      throw fail(OWN_VERSION);
    const missing = this.#missingField(state);
    if (missing !== undefined) {
      const problem = `lacks the field ${quotePath([missing])}, which would get its initial value`;
      throw fail(`${problem}: set the field to null, or omit it from the initial state`);
    }
    const changed = this.#changedKind(state);
    if (changed !== null)
      throw fail(`${changed}: keep the field's kind, or start it as null`);
    const renamed = this.#renamed.findIn(state);
    if (renamed !== undefined)
      throw fail(`${describeRename(renamed)}: ${OPTIONAL_FIX}`);
    const text = withVersion(json, this.version);
    checkSize(state, text, fail);
    if (warnings)
      this.#warnOfNewState(key, state, warnings);
    return text;
  }
  #warnOfNewState(key, state, warnings) {
    for (const each of this.#nestedKinds.changedIn(state))
      warnings.warnOfChangedKind(key, "a step's new state", each);
    if (this.initialFields !== "all")
      return;
    for (const name in state) {
      if (!this.#names.has(name) && !this.#dropped.has(name) && state[name] !== undefined)
        warnings.warnOfAddedField(key, pathText([name]));
    }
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
function checkedStateJson(what, state, version = 1) {
  const fail = (problem) => usageError(`${what} ${problem}`);
  if (!isObject(state))
    throw fail(`is ${kindOf(state)}: give an object, such as { count: 0 }`);
  if (VERSION_FIELD in state)
    throw fail(OWN_VERSION);
  const json = faithfulJson(state, fail);
  checkSize(state, withVersion(json, version), fail);
  return json;
}
function describeRename({ missing, unknown }) {
  return `lacks the field ${quotePath(missing)}, and has the unknown field ${quotePath(unknown)}`;
}
function stateError(what, key, problem, cause) {
  return new HedgerowError("handler_failed", `${what} of ${JSON.stringify(key)} ${problem}`, {
    cause
  });
}
function withVersion(json, version) {
  if (version === 1)
    return json;
  return `{"${VERSION_FIELD}":${version}${json === "{}" ? "" : ","}${json.slice(1)}`;
}
function checkSize(state, json, fail) {
  if (!exceeds(json, MAX_STATE_BYTES))
    return;
  const largest = Object.entries(state).map((field) => ({ name: field[0], length: JSON.stringify(field).length })).reduce((a, b) => b.length > a.length ? b : a);
  const problem = `is ${Buffer.byteLength(json)} bytes, the limit is ${MAX_STATE_BYTES}`;
  throw fail(`${problem}: shorten its largest field, ${quotePath([largest.name])}`);
}

// src/portable/actors/checked-key-state.ts
var MAX_ALARM_TIMEOUT_MS = 2 ** 31 - 1;
var MAX_CONCURRENT_ALARMS = 192;
var STATE_OPTIONS = [
  "onAlarm",
  "alarms",
  "alarmTimeoutMs",
  "maxConcurrentAlarms",
  "version",
  "migrate",
  "droppedFields",
  "pure"
];
function checkedKeyState(what, given, initialFields = "required") {
  if (!isObject(given))
    throw usageError(`${what} is ${kindOf(given)}: give keyState({ initial, onMessage })`);
  checkOptionNames(what, given, ["initial", "onMessage", ...STATE_OPTIONS]);
  const handlers = given;
  const { onMessage, onAlarm, alarmTimeoutMs } = handlers;
  checkVersion(what, handlers);
  checkDroppedFields(`${what}.droppedFields`, handlers.droppedFields);
  if (handlers.pure !== undefined && typeof handlers.pure !== "boolean")
    throw usageError(`${what}.pure is ${kindOf(handlers.pure)}: give true or false`);
  const json = new StateJson(`${what}.initial`, handlers, initialFields);
  if (typeof onMessage !== "function")
    throw usageError(`${what}.onMessage is ${kindOf(onMessage)}: give a function`);
  const named = checkedAlarms(`${what}.alarms`, handlers);
  checkAlarmLimit(`${what}.maxConcurrentAlarms`, handlers.maxConcurrentAlarms);
  const handleMessage = (state, data, step) => handlers.onMessage(state, data, step);
  if (onAlarm === undefined) {
    if (alarmTimeoutMs === undefined)
      return { handlers, handleMessage, json, ...named, alarmTimeoutMs: null };
    throw usageError(`${what}.alarmTimeoutMs has no effect without onAlarm: add one, or drop it`);
  }
  if (typeof onAlarm !== "function")
    throw usageError(`${what}.onAlarm is ${kindOf(onAlarm)}: give a function`);
  const timeoutMs = alarmTimeoutMs === undefined ? DEFAULT_ALARM_TIMEOUT_MS : alarmTimeoutMs;
  if (typeof timeoutMs !== "number" || !(timeoutMs > 0 && timeoutMs <= MAX_ALARM_TIMEOUT_MS)) {
    const fix = `give milliseconds above 0, at most ${MAX_ALARM_TIMEOUT_MS}`;
    throw usageError(`${what}.alarmTimeoutMs is invalid: ${fix}`);
  }
  return { handlers, handleMessage, json, ...named, alarmTimeoutMs: Math.ceil(timeoutMs) };
}
function checkedAlarms(what, { alarms = {} }) {
  if (!isObject(alarms))
    throw usageError(`${what} is ${kindOf(alarms)}: give an object with a handler for each name`);
  const namedHandlers = new Map;
  const declared = [];
  for (const [name, given] of Object.entries(alarms)) {
    const alarm = typeof given === "function" ? { run: given } : given;
    if (!isObject(alarm) || typeof alarm.run !== "function")
      throw usageError(`${what}.${name} has no handler: give a function, or { run }`);
    checkOptionNames(`${what}.${name}`, alarm, ["run", ...POLICY_OPTIONS]);
    namedHandlers.set(name, (state, step) => alarm.run(state, step));
    declared.push({ ...alarm, name });
  }
  return { namedAlarms: alarmPoliciesOf(what, declared), namedHandlers };
}
function checkAlarmLimit(what, limit) {
  if (limit === undefined)
    return;
  if (!Number.isInteger(limit) || limit < 1 || limit > MAX_CONCURRENT_ALARMS)
    throw usageError(`${what} is invalid: give a whole number from 1 to ${MAX_CONCURRENT_ALARMS}`);
}
function checkDroppedFields(what, names = []) {
  if (!Array.isArray(names) || names.some((name) => typeof name !== "string"))
    throw usageError(`${what} is no array of names: give one such as ["cents"]`);
}
function checkVersion(what, { version = 1, migrate }) {
  if (!Number.isInteger(version) || version < 1 || version > MAX_STATE_VERSION)
    throw usageError(`${what}.version is invalid: give a whole number from 1 to ${MAX_STATE_VERSION}`);
  if (version === 1 && migrate !== undefined)
    throw usageError(`${what}.migrate has no effect without a version above 1: add one, or drop it`);
  if (version > 1 && typeof migrate !== "function") {
    const fix = `give a function that turns an older state into one of version ${version}`;
    throw usageError(`${what}.migrate is ${kindOf(migrate)}: ${fix}`);
  }
}

// src/portable/actors/checked-actor.ts
var RESERVED_NAMES = [
  "key",
  "state",
  "watch",
  "with",
  "then",
  "toJSON",
  "onAlarm",
  "constructor",
  "toString",
  "valueOf",
  "__proto__"
];
var checkedActors = new WeakMap;
function checkedActor(what, given) {
  if (!isObject(given))
    throw usageError(`${what}: the actor is ${kindOf(given)}: give actor({ prefix, initial, methods })`);
  const known = checkedActors.get(given);
  if (known !== undefined)
    return known;
  checkOptionNames(what, given, ["prefix", "initial", "methods", "activities", ...STATE_OPTIONS]);
  const { prefix, methods, activities, ...options } = given;
  if (typeof prefix !== "string")
    throw usageError(`${what}.prefix is ${kindOf(prefix)}: give a string, such as "auctions/"`);
  checkFilled(`${what}.prefix`, prefix, MAX_KEY_BYTES);
  checkMethods(`${what}.methods`, methods);
  const handleMessage = dispatcherOf(methods);
  const keyState = checkedKeyState(what, { ...options, onMessage: handleMessage }, "all");
  const results = new Map(Object.entries(methods).map(([name, { result }]) => [
    name,
    result && new ResultChecker(`the result of ${name}`, result)
  ]));
  const checked = {
    ...keyState,
    handleMessage,
    prefix,
    results,
    activities: checkedActivities(`${what}.activities`, activities),
    methodNames: [...results.keys()],
    findOmitted: (call, loss) => findOmitted(methods, call, loss)
  };
  checkedActors.set(given, checked);
  return checked;
}
function checkMethods(what, methods) {
  const example = "method([String], (state, step, text) => …)";
  if (!isObject(methods) || Object.keys(methods).length === 0)
    throw usageError(`${what} has no method: give an object such as { say: ${example} }`);
  for (const [name, method] of Object.entries(methods)) {
    if (RESERVED_NAMES.includes(name))
      throw usageError(`${what}: the name ${name} is reserved: rename the method`);
    if (typeof method !== "function" || !("parameters" in method))
      throw usageError(`${what}.${name} declares no parameters: give ${example}`);
    checkTypes(`${what}.${name}`, method.parameters, Reflect.get(method, "result"));
  }
}

// src/portable/messages/message-data.ts
function textOf(data) {
  checkArguments("textOf", { data });
  return decode(data);
}
function decode(data) {
  return typeof data === "string" ? data : decodeUtf8WithBom(data);
}

// src/portable/actors/actor-handle.ts
var callerWarnings = new WeakMap;
function warningsOf(logger, { prefix }) {
  const byPrefix = callerWarnings.get(logger) ?? new Map;
  const warnings = byPrefix.get(prefix) ?? new FieldWarnings(prefix, logger);
  callerWarnings.set(logger, byPrefix.set(prefix, warnings));
  return warnings;
}
function actorKey(what, { prefix }, id) {
  if (typeof id !== "string" || id === "")
    throw usageError(`${what}: the id is ${id === "" ? "empty" : kindOf(id)}: give a string`);
  checkKey(prefix + id);
  return prefix + id;
}
function actorCalls({ results }, site, send) {
  const calls = {};
  for (const [method, checker] of results) {
    calls[method] = async (...args) => {
      const fail = (problem) => replyError(site.key, method, problem);
      const result = decodeReply(await sendCall(site.key, encodeCall(method, args), send), fail);
      return checker === undefined ? result : await checker.receive(result, fail, site);
    };
  }
  return calls;
}
function encodeCall(method, args) {
  while (args.length > 0 && args.at(-1) === undefined)
    args.pop();
  const encoded = args.map((value, index) => faithfulJson(value, (problem) => usageError(`${method}: argument ${index + 1} ${problem}`)));
  return `{"method":${JSON.stringify(method)},"args":[${encoded.join()}]}`;
}
async function sendCall(key, message, send) {
  try {
    return await send(message);
  } catch (error) {
    throw callerError(key, error);
  }
}
function callerError(key, error) {
  const rejection = HedgerowError.is(error, "rejected") ? error.rejection : undefined;
  if (rejection?.code !== INVALID_CALL && rejection?.code !== UNKNOWN_METHOD)
    return error;
  const code = rejection.code === INVALID_CALL ? "invalid_argument" : "no_handler";
  return new HedgerowError(code, `the actor ${JSON.stringify(key)}: ${rejection.text}`);
}
function replyError(key, method, problem) {
  const step = `the step of ${JSON.stringify(key)} was stored`;
  return new HedgerowError("outcome_unknown", `${step}, but the reply of ${method} ${problem}`);
}
function decodeReply(reply, fail) {
  const text = textOf(reply) || "null";
  if (isTooDeep(text))
    throw fail(TOO_DEEP);
  let result;
  try {
    result = JSON.parse(text);
  } catch {
    throw fail("is not JSON: let an actor serve this prefix");
  }
  checkIntegers(text, result, fail);
  return result;
}

// src/portable/actors/call-id.ts
var MAX_CALL_ID_BYTES = 256;
var DEFAULT_TTL_MS = 86400000;
function callIdOf({ id, idTtl } = {}) {
  if (id === undefined) {
    if (idTtl === undefined)
      return;
    throw usageError("sendToOwner: idTtl has no effect without an id: add one, or drop it");
  }
  checkFilled("sendToOwner: the call's id", id, MAX_CALL_ID_BYTES);
  return { id, ttlMs: requireTtl("sendToOwner: the id", idTtl ?? DEFAULT_TTL_MS) };
}
function isRecordedRejection({ rejection }) {
  return rejection !== undefined && !rejection.code.startsWith("hedgerow.");
}

// src/testing/memory-key.ts
var import_node3 = require("#client");

// src/portable/messages/handler-node.ts
function addNode(context, node) {
  return Object.defineProperty(context, "node", { value: node });
}

// src/portable/messages/reply-bytes.ts
var utf8 = new TextEncoder;
function replyBytesOf(reply) {
  if (isBytes(reply))
    return new Uint8Array(reply);
  if (reply === undefined || typeof reply === "string")
    return utf8.encode(reply ?? "");
  const fix = "return a string, a Uint8Array or nothing";
  throw new HedgerowError("handler_failed", `the handler returned ${kindOf(reply)}: ${fix}`);
}

// src/portable/actors/chain-limits.ts
var MAX_CHAIN_BYTES = 256 * 1024;
var MAX_CHAIN_MS = 20;

// src/portable/actors/run-chain.ts
async function runChain(first, { clock, isPure, signal, runStep }) {
  const { followers = [], maxReplyBytes = Infinity } = first;
  const steps = [];
  const startedAt = clock.now();
  let request = first;
  let follower;
  let bytes = 0;
  for (let at = startedAt;; ) {
    let outcome;
    let error;
    try {
      const returned = await runStep(request, follower);
      checkBytes("reply", returned.reply, maxReplyBytes);
      outcome = returned;
    } catch (thrown) {
      error = thrown;
    }
    const durationMs = clock.now() - at;
    at += durationMs;
    steps.push(outcome === undefined ? { durationMs, error } : { durationMs, outcome });
    bytes += outcome === undefined ? rejectionLengthOf(error) : lengthOf(outcome);
    follower = followers[steps.length - 1];
    if (follower === undefined || follower.remainingMs() <= 0 || signal.aborted)
      break;
    if (at - startedAt >= MAX_CHAIN_MS || bytes >= MAX_CHAIN_BYTES)
      break;
    if (outcome !== undefined && (isPure ? endsPureChain(outcome) : hasChange(outcome)))
      break;
    request = requestAfter(request, outcome, follower.data);
  }
  return withoutReplacedStates(steps);
}
function hasChange(outcome) {
  const { state, alarmInMs, cancelAlarm, namedAlarms, startedActivities, canceledActivities } = outcome;
  if (state !== undefined || alarmInMs !== undefined || cancelAlarm || outcome.delete)
    return true;
  return [namedAlarms, startedActivities, canceledActivities].some((each) => each?.length);
}
function endsPureChain(outcome) {
  return outcome.delete === true || isDue(outcome) || outcome.namedAlarms?.some(isDue) === true;
}
function isDue({ alarmInMs }) {
  return alarmInMs === 0;
}
function lengthOf({ reply, startedActivities = [] }) {
  return startedActivities.reduce((sum, { input }) => sum + input.length, reply.length);
}
function rejectionLengthOf(error) {
  return isRejected(error) ? error.message.length : 0;
}
function requestAfter(request, outcome, data) {
  if (outcome === undefined)
    return { ...request, data };
  const { timeMs } = request;
  const state = outcome.state ?? request.state;
  const alarmAt = alarmTimeAfter(outcome, request.alarmAt, timeMs);
  if (outcome.namedAlarms === undefined)
    return { ...request, data, state, alarmAt };
  const namedAlarmTimes = new Map(request.namedAlarmTimes);
  for (const change of outcome.namedAlarms) {
    const at = alarmTimeAfter(change, null, timeMs);
    if (at === null)
      namedAlarmTimes.delete(change.name);
    else
      namedAlarmTimes.set(change.name, at);
  }
  return { ...request, data, state, alarmAt, namedAlarmTimes };
}
function alarmTimeAfter({ alarmAtMs, alarmInMs, cancelAlarm }, before, timeMs) {
  if (alarmInMs !== undefined)
    return alarmAtMs ?? Math.ceil(timeMs + alarmInMs);
  return cancelAlarm ? null : before;
}
function withoutReplacedStates(steps) {
  const last = steps.findLastIndex(({ outcome }) => outcome?.state !== undefined);
  return steps.map((step, i) => i > 0 && i < last && step.outcome?.state !== undefined ? { durationMs: step.durationMs, outcome: { ...step.outcome, state: undefined } } : step);
}

// src/portable/activities/step-activities.ts
var UTF8 = new TextEncoder;

class StepActivities {
  declared;
  random;
  #started = [];
  #canceled = new Set;
  #inputBytes = 0;
  constructor(declared, random) {
    this.declared = declared;
    this.random = random;
  }
  get hasStarted() {
    return this.#started.length > 0;
  }
  get change() {
    return {
      ...this.hasStarted && { startedActivities: this.#started },
      ...this.#canceled.size > 0 && { canceledActivities: [...this.#canceled] }
    };
  }
  start(name, given) {
    const activity = this.declared?.get(name);
    if (activity === undefined) {
      const shown = typeof name === "string" ? JSON.stringify(name.slice(0, 80)) : kindOf(name);
      const fix = "correct it, or add it to the activities of an actor";
      throw usageError(`start: no activity has the name ${shown}: ${fix}`);
    }
    if (this.#started.length === MAX_ACTOR_ACTIVITIES)
      throw tooLargeError2(`an actor has at most ${MAX_ACTOR_ACTIVITIES} unfinished activities`);
    const input = activity.encodeInput(given);
    const bytes = this.#inputBytes + UTF8.encode(input).length;
    if (bytes > MAX_STEP_INPUT_BYTES)
      throw tooLargeError2(`the inputs of one step have at most ${MAX_STEP_INPUT_BYTES} bytes`);
    const id = uuidOf(this.random.id());
    this.#inputBytes = bytes;
    this.#started.push({ id, name, input });
    return id;
  }
  cancel(id) {
    if (typeof id !== "string")
      throw usageError(`cancel: the id is ${kindOf(id)}: give the result of step.start`);
    if (isActivityId(id))
      this.#canceled.add(id);
  }
}
function tooLargeError2(limit) {
  return new HedgerowError("too_large", `start: ${limit}: start the others in later steps`);
}

// src/portable/actors/step-calls.ts
var MAX_ALARM_DELAY_MS = 50 * 365 * 86400000;

class StepCalls {
  declared;
  random;
  timeMs;
  #plain = {};
  #named = null;
  #activities = null;
  #deletes = false;
  #phase = "running";
  constructor(declared, random, timeMs) {
    this.declared = declared;
    this.random = random;
    this.timeMs = timeMs;
  }
  get change() {
    if (this.#deletes)
      return { delete: true };
    if (this.#named === null && this.#activities === null)
      return this.#plain;
    const named = this.#named && { namedAlarms: [...this.#named.values()] };
    return { ...this.#plain, ...named, ...this.#activities?.change };
  }
  get needsState() {
    if (this.#activities?.hasStarted)
      return true;
    const sets = ({ alarmInMs }) => alarmInMs !== undefined;
    return sets(this.#plain) || this.#named !== null && [...this.#named.values()].some(sets);
  }
  setAlarm(delayMs, name) {
    this.#checkMaySetAlarm("setAlarm", name);
    if (!Number.isFinite(delayMs) || delayMs > MAX_ALARM_DELAY_MS) {
      const fix = "give a delay, not a time, in milliseconds and of at most 50 years";
      throw usageError(`setAlarm: the delay is invalid: ${fix}`);
    }
    this.#record(name, { alarmInMs: Math.max(0, delayMs) });
  }
  setAlarmAt(time, name) {
    this.#checkMaySetAlarm("setAlarmAt", name);
    const alarmAtMs = millisecondsOf(time);
    const delayMs = alarmAtMs - this.timeMs;
    if (!(delayMs <= MAX_ALARM_DELAY_MS))
      throw usageError("setAlarmAt: the time is invalid: give a Date at most 50 years ahead");
    this.#record(name, { alarmAtMs, alarmInMs: Math.max(0, delayMs) });
  }
  cancelAlarm(name) {
    this.#checkRunning("cancelAlarm");
    if (name !== undefined)
      this.checkName("cancelAlarm", name);
    this.#record(name, { cancelAlarm: true });
  }
  start(name, input) {
    return this.#activitiesFor("start").start(name, input);
  }
  cancel(id) {
    this.#activitiesFor("cancel").cancel(id);
  }
  delete() {
    this.#checkRunning("delete");
    this.#deletes = true;
  }
  checkName(method, name) {
    if (this.declared.namedAlarms === undefined || !isAlarmName(name))
      throw unknownNameError(method, name);
  }
  end() {
    this.#phase = "ended";
  }
  #activitiesFor(method) {
    this.#checkRunning(method);
    this.#activities ??= new StepActivities(this.declared.activities, this.random);
    return this.#activities;
  }
  #record(name, change) {
    if (name === undefined)
      this.#plain = change;
    else
      this.#named = (this.#named ?? new Map).set(name, { name, ...change });
  }
  #checkMaySetAlarm(method, name) {
    this.#checkRunning(method);
    if (name !== undefined && this.declared.namedAlarms?.has(name) !== true)
      throw unknownNameError(method, name);
    if (name === undefined && this.declared.alarmTimeoutMs === null) {
      const fix = this.declared.namedAlarms === undefined ? "add one" : "add one, or give an alarm's name";
      throw usageError(`${method}: the state has no onAlarm: ${fix}`);
    }
    if (this.#deletes)
      throw usageError(`${method}: the step has deleted the key: drop one of the two calls`);
  }
  #checkRunning(method) {
    if (this.#phase === "ended")
      throw usageError(`${method}: the step has ended: call it before the handler returns`);
  }
}
function unknownNameError(method, name) {
  const shown = typeof name === "string" ? JSON.stringify(name.slice(0, 80)) : kindOf(name);
  return usageError(`${method}: no alarm has the name ${shown}: correct it, or add it to alarms`);
}
function millisecondsOf(date) {
  const isDate = Object.prototype.toString.call(date) === "[object Date]";
  return isDate ? date.getTime() : Number.NaN;
}

// src/portable/actors/run-step.ts
var NO_REPLY = new Uint8Array;
var FORBIDDEN_NODE = {
  get() {
    const problem = "step.node: a pure actor's method may see a state that is never stored";
    throw usageError(`${problem}: do this work in an activity or an alarm, or remove pure`);
  }
};

class KeyStateRunner {
  options;
  #byPrefix = new Map;
  constructor(byPrefix, options) {
    this.options = options;
    for (const [prefix, checked] of byPrefix)
      this.#byPrefix.set(prefix, {
        ...checked,
        warnings: new FieldWarnings(prefix, options.logger)
      });
  }
  get prefixes() {
    return [...this.#byPrefix.keys()];
  }
  versionOf(prefix) {
    return this.#byPrefix.get(prefix)?.json.version ?? null;
  }
  alarmTimeoutMs(prefix) {
    return this.#byPrefix.get(prefix)?.alarmTimeoutMs ?? null;
  }
  namedAlarms(prefix) {
    return this.#byPrefix.get(prefix)?.namedAlarms;
  }
  activities(prefix) {
    return this.#byPrefix.get(prefix)?.activities;
  }
  offeredActivities() {
    return [...this.#byPrefix].flatMap(([prefix, { activities, warnings }]) => Array.from(activities?.values() ?? [], (declared) => ({ prefix, declared, warnings })));
  }
  methodsOf(prefix) {
    return this.#byPrefix.get(prefix)?.methodNames;
  }
  maxConcurrentAlarms(prefix) {
    return this.#byPrefix.get(prefix)?.handlers.maxConcurrentAlarms;
  }
  run(request, context) {
    const keyState = this.#byPrefix.get(request.prefix);
    if (keyState === undefined)
      return Promise.reject(noStepHandlerError(request.prefix, "handlers"));
    const timeMs = request.timeMs ?? Math.floor(this.options.clock.wallMicros() / 1000);
    return request.followers?.length ? this.#runChain(keyState, { ...request, timeMs }, context) : this.#runStep(keyState, request, context, timeMs);
  }
  async #runChain(keyState, first, context) {
    const { clock, inTraceOf } = this.options;
    const { key, signal } = context;
    const runStep = (request, follower) => {
      const attempt = (follower ?? context).attempt;
      const run = () => this.#runStep(keyState, request, { key, attempt, signal }, first.timeMs);
      return follower === undefined || inTraceOf === undefined ? run() : inTraceOf(follower, run);
    };
    const isPure = keyState.handlers.pure === true;
    return { reply: NO_REPLY, chain: await runChain(first, { clock, isPure, signal, runStep }) };
  }
  async #runStep(keyState, request, context, timeMs) {
    const { prefix, data, alarmName, endedActivity: ended, state: stored } = request;
    const named = alarmName === undefined ? undefined : keyState.namedHandlers.get(alarmName);
    if (alarmName !== undefined && named === undefined)
      throw noStepHandlerError(prefix, `alarm ${JSON.stringify(alarmName)}`);
    if (data === null && named === undefined && keyState.alarmTimeoutMs === null)
      throw noStepHandlerError(prefix, "onAlarm");
    const activity = ended && activityFor(prefix, keyState, ended);
    const { handlers, handleMessage, json, warnings } = keyState;
    const state = json.decode(context.key, stored, warnings);
    const before = JSON.stringify(state);
    const objects = stored === null ? null : json.noteObjects(state);
    const calls = new StepCalls(keyState, this.options.random, timeMs);
    const isMessage = data !== null && ended === undefined;
    const withoutNode = stepOf(request, context, calls);
    const step = isMessage && handlers.pure === true ? Object.defineProperty(withoutNode, "node", FORBIDDEN_NODE) : addNode(withoutNode, this.options.node());
    let returned;
    try {
      if (ended !== undefined)
        await activity?.end(state, step, ended, { key: context.key, warnings });
      else if (named !== undefined)
        await named(state, step);
      else if (data === null)
        await handlers.onAlarm?.(state, step);
      else
        returned = await handleMessage(state, data, step, warnings);
    } catch (cause) {
      const rejection = rejectionIn(cause);
      if (isMessage && request.isQueued === true && rejection?.code.startsWith("hedgerow.") === false) {
        const fields = { key: context.key, code: rejection.code, text: rejection.text };
        this.options.logger.warn("a queued call was rejected, and its sender does not learn of it", fields);
      }
      if (isMessage || rejection === null)
        throw rejection ?? cause;
      throw new HedgerowError("handler_failed", rejection.message, { cause });
    } finally {
      calls.end();
    }
    const reply = replyBytesOf(returned);
    const { change } = calls;
    if (change.delete)
      return { reply, delete: true };
    let changed = json.encodeChanged(context.key, state, stored, before, warnings);
    if (changed !== undefined) {
      const losses = objects === null ? [] : json.findLosses(objects);
      const findOmitted = isMessage ? keyState.findOmitted : undefined;
      if (losses.length > 0)
        await json.checkLosses(context.key, losses, (loss) => findOmitted?.(data, loss));
    } else if (stored === null ? calls.needsState : json.mayDecodeDifferently(context.key, stored, before))
      changed = json.encodeChanged(context.key, state, stored, null, warnings);
    return { reply, ...change, ...changed !== undefined && { state: changed } };
  }
}
function noStepHandlerError(prefix, missing) {
  const problem = `this process has no ${missing} for the state prefix ${JSON.stringify(prefix)}`;
  return new HedgerowError("no_handler", `${problem}: correct its actors or keyStates`);
}
function activityFor(prefix, { activities }, { name, failure }) {
  const activity = activities?.get(name);
  if (activity !== undefined && (failure === undefined || activity.hasFailed))
    return activity;
  const step = failure === undefined ? "done" : "failed";
  throw noStepHandlerError(prefix, `${step} of the activity ${JSON.stringify(name)}`);
}
function stepOf({ data, alarmName, alarmAt, namedAlarmTimes }, context, calls) {
  return {
    key: context.key,
    attempt: context.attempt,
    get signal() {
      return context.signal;
    },
    get time() {
      return new Date(calls.timeMs);
    },
    alarmTime: data === null && alarmName === undefined || alarmAt === null ? null : new Date(alarmAt),
    alarmTimeOf(name) {
      calls.checkName("alarmTimeOf", name);
      const at = namedAlarmTimes?.get(name);
      return at === undefined ? null : new Date(at);
    },
    setAlarm: (delayMs, name) => calls.setAlarm(delayMs, name),
    setAlarmAt: (time, name) => calls.setAlarmAt(time, name),
    cancelAlarm: (name) => calls.cancelAlarm(name),
    start: (name, input) => calls.start(name, input),
    cancel: (id) => calls.cancel(id),
    delete: () => calls.delete()
  };
}

// src/runtime/real-time.ts
var MAX_DATE_SHIFT_MS = 500;
var IS_BUN = "Bun" in globalThis;
var timersModule = builtinModule("node:timers") ?? globalThis;
var stopwatch = (IS_BUN ? null : builtinModule("node:perf_hooks")?.performance) ?? performance;
var readStopwatch = stopwatch.now.bind(stopwatch);
var readDate = Date.now;
var realTimers = null;
var readFreshDate = null;
function builtinModule(name) {
  try {
    return globalThis.process?.getBuiltinModule?.(name);
  } catch {
    return;
  }
}
function isFake(timer) {
  return timer !== undefined && (("clock" in timer) || timer.name.startsWith("bound "));
}
function timers() {
  if (realTimers !== null)
    return realTimers;
  const { setTimeout, clearTimeout, setImmediate, clearImmediate } = timersModule;
  const current = { setTimeout, clearTimeout, setImmediate, clearImmediate };
  if (!isFake(setTimeout) && !isFake(setImmediate))
    realTimers = current;
  return current;
}
timers();
function hasFakeStopwatch() {
  return IS_BUN && "clock" in globalThis.setTimeout;
}
function wallMs() {
  if (readFreshDate !== null)
    return readFreshDate();
  const ms = readDate();
  const shiftMs = Math.abs(ms - stopwatch.timeOrigin - readStopwatch());
  if (shiftMs <= MAX_DATE_SHIFT_MS && !hasFakeStopwatch())
    return ms;
  readFreshDate = builtinModule("node:vm")?.runInNewContext("() => Date.now()") ?? readDate;
  return readFreshDate();
}
function bunClock() {
  let nowMs = 0;
  let lastWallMs = null;
  let lastAwakeMs = null;
  return () => {
    const wall = wallMs();
    const awake = hasFakeStopwatch() ? null : readStopwatch();
    if (awake !== null && lastAwakeMs !== null)
      nowMs += awake - lastAwakeMs;
    else
      nowMs += Math.max(0, wall - (lastWallMs ?? wall));
    lastWallMs = wall;
    lastAwakeMs = awake;
    return nowMs;
  };
}
function afterAtomicWait(ms, run) {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  let isCanceled = false;
  Promise.resolve(Atomics.waitAsync(cell, 0, 0, Math.max(1, ms)).value).then(() => {
    if (!isCanceled)
      run();
  });
  return () => {
    isCanceled = true;
    Atomics.notify(cell, 0);
  };
}
var realTime = {
  now: IS_BUN ? bunClock() : readStopwatch,
  wallMs,
  after(ms, run, kind) {
    const { setTimeout, clearTimeout } = timers();
    if (IS_BUN && "clock" in setTimeout)
      return afterAtomicWait(ms, run);
    const timer = setTimeout(run, Math.min(Math.max(0, ms), 2 ** 31 - 1));
    if (kind === "background")
      timer.unref?.();
    return () => clearTimeout(timer);
  },
  afterIo: timersModule.setImmediate === undefined ? null : (run) => {
    const { setImmediate, clearImmediate } = timers();
    const immediate = setImmediate(run);
    return () => clearImmediate(immediate);
  }
};

// src/runtime/web.ts
var afterTick = realTime.afterIo ?? ((run) => Promise.resolve().then(run));
function webRandom() {
  const pool = new Uint8Array(4096);
  let used = pool.length;
  const nextByte = () => {
    if (used === pool.length) {
      crypto.getRandomValues(pool);
      used = 0;
    }
    return pool[used++];
  };
  let lastWallMs = -1;
  let sequence = 0;
  const id = () => {
    const wallMs = Date.now();
    if (wallMs === lastWallMs)
      sequence++;
    else
      sequence = nextByte() << 11 | nextByte() << 3 | nextByte() & 7;
    lastWallMs = wallMs;
    return ulid(wallMs, sequence, nextByte);
  };
  return { next: Math.random, id };
}

// src/testing/attempt-budget.ts
var MAX_ATTEMPTS = 1e5;
var MAX_ATTEMPTS_AT_ONCE = 1e4;

class AttemptBudget {
  #attempts = 0;
  #attemptsAtOnce = 0;
  #lastMs = -Infinity;
  spend(title, timeMs) {
    this.#attemptsAtOnce = timeMs > this.#lastMs ? 1 : this.#attemptsAtOnce + 1;
    this.#lastMs = timeMs;
    if (this.#attemptsAtOnce > MAX_ATTEMPTS_AT_ONCE) {
      const problem = `${title} is still due after ${MAX_ATTEMPTS_AT_ONCE} attempts in which no time has passed`;
      throw new RangeError(`passTime: ${problem}: end the chain of alarms, or give it a delay`);
    }
    if (++this.#attempts > MAX_ATTEMPTS) {
      const problem = `${title} is still due after ${MAX_ATTEMPTS} attempts`;
      const fix = "end the chain of alarms, or let less time pass in one call";
      throw new RangeError(`passTime: ${problem}: ${fix}`);
    }
  }
}

// src/api/checks/locks.ts
var MAX_LIMIT = 2 ** 32 - 1;

// src/keys/read/prefix-rules.ts
var ALARM_ROWS = "__alarms/";
var NAMED_ALARM_ROWS = "__timers/";
var ALARM_ROOTS = [ALARM_ROWS, NAMED_ALARM_ROWS];
var ACTIVITY_ROWS = "__activities/";
var ACTIVITY_INPUT_ROWS = "__inputs/";
var ACTIVITY_ROOTS = [ACTIVITY_ROWS, ACTIVITY_INPUT_ROWS];
var CALL_ROWS = "__calls/";
var COMPANION_ROOTS = [CALL_ROWS, ...ALARM_ROOTS, ...ACTIVITY_ROOTS];

// src/store/inbox-admin-ports.ts
var FAILED_AFTER = 10;

// src/actors/alarms/stored-alarm.ts
var MAX_STATE_KEY_BYTES = MAX_KEY_BYTES - ALARM_ROWS.length;
var FIRST_PAUSE_MS = 1000;
var SHOWN_FAILURES = 2;
function failuresOf({ attempts = 0, unended = 0, unhandled = 0 }) {
  return attempts - Math.min(1, unended) + unhandled;
}
function healthOf(alarm) {
  const failures = failuresOf(alarm);
  if (alarm.at === undefined || failures >= FAILED_AFTER)
    return "failed";
  return failures >= SHOWN_FAILURES ? "retrying" : "healthy";
}
var MAX_DATE_MS = Date.UTC(9999, 11, 31);

// src/actors/activities/stored-activity.ts
function phaseOf(activity) {
  if (activity.running !== undefined)
    return "running";
  if (activity.outcome !== undefined)
    return healthOf(activity.ending ?? {}) === "failed" ? "failed" : "ending";
  if (healthOf(activity) === "failed")
    return "failed";
  return activity.attempts === undefined ? "waiting" : "retrying";
}
function endedActivity(activity, outcome, now) {
  const { at, running, unended, blamed, crashedToken, ...kept } = activity;
  return { ...kept, outcome, ending: { at: Math.ceil(now) } };
}
function stoppedActivity(activity) {
  const { at, running, outcome, ending, error = "", ...kept } = activity;
  return { ...kept, error };
}
function canceledActivity(activity, now) {
  const { canceled, running, outcome } = activity;
  if (canceled || outcome?.kind === "result" || outcome?.kind === "discarded")
    return activity;
  const marked = { ...activity, canceled: true };
  return running || outcome ? marked : endedActivity(marked, { kind: "canceled" }, now);
}
function failureOf(activity) {
  const { outcome, error = "", begun = false, attempts = 0 } = activity;
  if (outcome === undefined || outcome.kind === "result" || outcome.kind === "discarded")
    return;
  const { kind: reason, code = "" } = outcome;
  return { reason, message: error, code, hasBegun: begun, attempts };
}
var MAX_DATE_MS2 = Date.UTC(9999, 11, 31);

// src/actors/alarms/attempts/alarm-retries.ts
var MAX_UNENDED = 3;
var MAX_UNDECIDED = 17;
var EXTRA_ATTEMPTS = 9;
var PLAIN_RETRIES = {
  attempts: Infinity,
  firstPauseMs: FIRST_PAUSE_MS,
  longestPauseMs: 600000
};
var UNHANDLED_RETRIES = { ...PLAIN_RETRIES, longestPauseMs: 3600000 };
function isExhausted(policy, { attempts = 0, unended = 0, undecided = 0 }) {
  if (unended === 0)
    return attempts >= policy.attempts;
  return unended >= MAX_UNENDED || undecided >= MAX_UNDECIDED || attempts >= policy.attempts + EXTRA_ATTEMPTS;
}
function pauseAfter(policy, attempt, random) {
  return Math.min(policy.longestPauseMs, policy.firstPauseMs * 2 ** (attempt - 1) * (1 + random / 2));
}

// src/testing/memory-activities.ts
var import_node = require("#client");

// src/portable/activities/worker-attempt.ts
var import_protobuf = require("@bufbuild/protobuf");

// src/gen/hedgerow/v1/hedgerow_pb.ts
var import_codegenv2 = require("@bufbuild/protobuf/codegenv2");
var import_wkt = require("@bufbuild/protobuf/wkt");

// src/portable/activities/worker-attempt.ts
var ATTEMPT_ENDED = new HedgerowError("canceled", "the attempt has ended");

// src/testing/memory-activities.ts
var END_RETRIES = { attempts: Infinity, firstPauseMs: 1000, longestPauseMs: 600000 };

class MemoryActivities {
  key;
  offered;
  node;
  clock;
  #byId = new Map;
  #tokens = 0;
  constructor(key, offered, node, clock) {
    this.key = key;
    this.offered = offered;
    this.node = node;
    this.clock = clock;
  }
  list() {
    return Array.from(this.#byId.values(), ({ id, stored, attempt }) => ({
      id,
      name: stored.name,
      input: JSON.parse(stored.input ?? "null"),
      phase: attempt === null ? phaseOf(stored) : "running",
      attempts: stored.attempts ?? 0,
      error: stored.ending?.error || stored.error || null,
      isCanceled: stored.canceled === true
    }));
  }
  find(which) {
    for (const { id, stored, attempt } of this.#byId.values())
      if (attempt === null && [undefined, id, stored.name].includes(which))
        return id;
    const named = which === undefined ? "" : ` ${JSON.stringify(which)}`;
    const problem = `the actor ${JSON.stringify(this.key)} has no activity${named} that waits`;
    throw new import_node.HedgerowError("not_found", `${problem}: call a method that starts one`);
  }
  firstDue() {
    let first;
    for (const { id, stored, attempt } of this.#byId.values()) {
      const { at } = stored.ending ?? stored;
      if (attempt === null && at !== undefined && at < (first?.at ?? Infinity))
        first = { id, name: stored.name, at };
    }
    return first;
  }
  countFailedEnd(id, error) {
    const activity = this.#byId.get(id);
    const attempts = (activity.stored.ending?.attempts ?? 0) + 1;
    const at = this.clock.nowMs() + pauseAfter(END_RETRIES, attempts, 0);
    activity.stored = { ...activity.stored, ending: { at, attempts, error: messageOf(error) } };
  }
  hasOutcome(id) {
    return this.#byId.get(id)?.stored.outcome !== undefined;
  }
  async attempt(id, body) {
    const activity = this.#byId.get(id);
    const { prefix, declared, warnings } = activity.offered;
    const { name, input = "null", attempts = 0 } = activity.stored;
    const site = { key: this.key, warnings };
    activity.attempt = new AbortController;
    activity.stored = { ...activity.stored, at: 0, attempts: attempts + 1, begun: true };
    const fence = { name: ACTIVITY_LOCKS + prefix + id, token: String(++this.#tokens) };
    const facts = {
      id,
      key: this.key,
      name,
      attempt: attempts + 1,
      signal: activity.attempt.signal,
      fence
    };
    try {
      const decoded = await declared.decode("input", input, site);
      const returned = await (body ? body() : declared.run(addNode(facts, this.node), decoded));
      const result = await declared.encodeResult(returned, site);
      activity.stored = endedActivity(activity.stored, { kind: "result", result }, 0);
      return null;
    } catch (error) {
      activity.stored = afterFailure(activity, error, this.clock.nowMs());
      return activity.stored.canceled || rejectionIn(error) !== null ? null : { error };
    } finally {
      activity.attempt?.abort(ATTEMPT_ENDED);
      activity.attempt = null;
    }
  }
  endOf(id) {
    const activity = this.#byId.get(id);
    const outcome = activity?.stored.outcome;
    if (activity === undefined || outcome === undefined)
      return null;
    const { stored, offered } = activity;
    const started = { id, name: stored.name, input: stored.input ?? "null" };
    const failure = failureOf(stored);
    if (outcome.kind === "result" && offered.declared.hasDone)
      return { ...started, result: outcome.result };
    if (failure !== undefined && offered.declared.hasFailed)
      return { ...started, failure };
    if (failure === undefined || stored.canceled)
      this.#byId.delete(id);
    else
      activity.stored = stoppedActivity(stored);
    return null;
  }
  commit(outcome, endedId) {
    const { startedActivities = [], canceledActivities = [] } = outcome;
    const kept = this.#byId.size - (endedId === undefined ? 0 : 1);
    if (kept + startedActivities.length > MAX_ACTOR_ACTIVITIES) {
      const problem = `an actor has at most ${MAX_ACTOR_ACTIVITIES} unfinished activities`;
      throw new import_node.HedgerowError("too_large", `${problem}: start the others when some have ended`);
    }
    if (endedId !== undefined)
      this.#byId.delete(endedId);
    for (const { id, name, input } of startedActivities) {
      const offered = this.offered.find(({ declared }) => declared.name === name);
      const stored = { name, input, life: "", startedAt: 0, at: 0 };
      this.#byId.set(id, { id, offered, stored, attempt: null });
    }
    for (const id of outcome.delete ? this.#byId.keys() : canceledActivities)
      this.#cancel(id);
    if (outcome.delete)
      this.#byId.clear();
  }
  #cancel(id) {
    const activity = this.#byId.get(id);
    if (activity === undefined)
      return;
    const { stored, attempt } = activity;
    activity.stored = attempt === null ? canceledActivity(stored, 0) : { ...stored, canceled: true };
    attempt?.abort(new import_node.HedgerowError("canceled", "the activity was canceled"));
  }
}
function afterFailure({ stored, offered }, thrown, now) {
  const rejection = rejectionIn(thrown);
  const failed = { ...stored, error: rejection?.text ?? messageOf(thrown) };
  if (stored.canceled)
    return endedActivity(failed, { kind: "canceled" }, 0);
  if (rejection !== null)
    return endedActivity(failed, { kind: "rejected", code: rejection.code }, 0);
  const { policy } = offered.declared;
  if (isExhausted(policy, failed))
    return endedActivity(failed, { kind: "exhausted" }, 0);
  return { ...failed, at: now + pauseAfter(policy, stored.attempts ?? 1, 0) };
}

// src/testing/memory-alarms.ts
var PLAIN = "";

class MemoryAlarms {
  clock;
  policies;
  #alarms = new Map;
  constructor(clock, policies) {
    this.clock = clock;
    this.policies = policies;
  }
  get(name = PLAIN) {
    return this.#alarms.get(name) ?? null;
  }
  inOrder() {
    return [...this.#alarms.values()].sort((a, b) => a.at - b.at || (a.name < b.name ? -1 : 1));
  }
  remove(name) {
    this.#alarms.delete(name);
  }
  clear() {
    this.#alarms.clear();
  }
  change(name, change, now) {
    const { alarmInMs: inMs, alarmAtMs, cancelAlarm } = change;
    if (cancelAlarm)
      this.remove(name);
    if (inMs === undefined)
      return;
    const at = Math.ceil(Math.max(now, alarmAtMs ?? now + inMs));
    const shownAt = alarmAtMs === undefined ? this.clock.shownMs() + inMs : at;
    const before = this.get(name);
    const failing = inMs === 0 && before !== null && before.attempts > 0 ? before : null;
    const paused = alarmAtMs === undefined ? null : failing;
    if (paused !== null && paused.at > at)
      return;
    const [attempts, retryAt] = [failing?.attempts ?? 0, paused?.retryAt ?? at];
    this.#alarms.set(name, { name, inMs, at, shownAt, attempts, retryAt });
  }
  countFailure(alarm) {
    const policy = this.policies?.get(alarm.name) ?? PLAIN_RETRIES;
    alarm.attempts++;
    alarm.retryAt = this.clock.nowMs() + pauseAfter(policy, alarm.attempts, 0);
    if (isExhausted(policy, { attempts: alarm.attempts }))
      this.remove(alarm.name);
  }
  applyPauses() {
    for (const alarm of this.#alarms.values())
      if (alarm.retryAt > alarm.at)
        alarm.at = alarm.shownAt = alarm.retryAt;
  }
}

// src/testing/memory-calls.ts
var import_node2 = require("#client");

// src/actors/steps/canonical-json.ts
var MAX_BYTES = 64 * 1024;
var MAX_DEPTH = 64;
var SEPARATORS = ` 	\r
,:`;
var NUMBER2 = /^(-?)(\d{1,40})(?:\.(\d{1,40}))?(?:e([+-]?\d{1,4}))?$/i;
function parseCanonical(data) {
  if (data.length > MAX_BYTES)
    return null;
  try {
    const text = decodeStrictUtf8WithBom(data);
    JSON.parse(text);
    return new CanonicalReader(text).value(0);
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof TypeError || error instanceof RangeError)
      return null;
    throw error;
  }
}
function formatCanonical(value) {
  if (typeof value === "string")
    return value;
  const fields = Array.from(value, ([name, text]) => `${name}:${text}`);
  return `{${fields.sort().join()}}`;
}

class CanonicalReader {
  text;
  #at = 0;
  constructor(text) {
    this.text = text;
  }
  value(depth) {
    if (depth > MAX_DEPTH)
      throw new RangeError("the JSON is too deep");
    const first = this.#peek();
    if (first === '"')
      return this.#string();
    if (first !== "[" && first !== "{")
      return this.#word();
    this.#at++;
    const items = [];
    while (!"]}".includes(this.#peek()))
      items.push(formatCanonical(this.value(depth + 1)));
    this.#at++;
    return first === "[" ? `[${items.join()}]` : fieldsOf(items);
  }
  #peek() {
    while (SEPARATORS.includes(this.text[this.#at] ?? "]"))
      this.#at++;
    return this.text.charAt(this.#at);
  }
  #string() {
    const start = this.#at++;
    while (this.text[this.#at] !== '"')
      this.#at += this.text[this.#at] === "\\" ? 2 : 1;
    const token = this.text.slice(start, ++this.#at);
    return token.includes("\\") ? JSON.stringify(JSON.parse(token)) : token;
  }
  #word() {
    const start = this.#at;
    while (!`${SEPARATORS}]}`.includes(this.text[this.#at] ?? "]"))
      this.#at++;
    return canonicalWord(this.text.slice(start, this.#at));
  }
}
function fieldsOf(items) {
  const fields = new Map;
  for (let i = 0;i < items.length; i += 2)
    fields.set(items[i], items[i + 1]);
  if (fields.size * 2 < items.length)
    throw new SyntaxError("an object has a name twice");
  return fields;
}
function canonicalWord(word) {
  const [, sign, whole, fraction = "", exponent = "0"] = NUMBER2.exec(word) ?? [];
  if (whole === undefined)
    return word;
  const digits = (whole + fraction).replace(/^0+/, "");
  const significant = digits.replace(/0+$/, "");
  if (significant === "")
    return `${sign}0`;
  const zeros = digits.length - significant.length;
  return `${sign}${significant}e${Number(exponent) - fraction.length + zeros}`;
}

// src/testing/memory-calls.ts
var MAX_RECORDED_REPLY_BYTES = 64 * 1024;

class MemoryCalls {
  key;
  clock;
  #records = new Map;
  constructor(key, clock) {
    this.key = key;
    this.clock = clock;
  }
  async runOnce({ id, ttlMs }, data, run) {
    const message = formatCanonical(parseCanonical(data) ?? data.join());
    let record = this.#records.get(id);
    if (record === undefined || record.expiresAt <= this.clock.nowMs()) {
      const verdict = await run().catch((error) => {
        if (import_node2.HedgerowError.is(error, "rejected") && isRecordedRejection(error))
          return error;
        throw error;
      });
      record = { message, verdict, expiresAt: this.clock.nowMs() + ttlMs };
      this.#records.set(id, record);
    }
    if (record.message !== message) {
      const problem = `${JSON.stringify(this.key)} has already handled a call with the id ${JSON.stringify(id)} and other data`;
      throw new import_node2.HedgerowError("conflict", `${problem}: retry with that call's data for its result`);
    }
    if (record.verdict instanceof import_node2.HedgerowError)
      throw record.verdict;
    return record.verdict;
  }
}

// src/testing/memory-key.ts
var RANDOM = webRandom();

class MemoryKey {
  options;
  stored;
  activities;
  #alarms;
  #calls;
  #runner;
  #canceled = new Set;
  #lastStep = Promise.resolve();
  constructor(options) {
    this.options = options;
    const { prefix, key, keyState, stored, clock, node = missingNode() } = options;
    this.stored = stored;
    this.#alarms = new MemoryAlarms(clock, keyState.namedAlarms);
    this.#calls = new MemoryCalls(key, clock);
    this.#runner = new KeyStateRunner(new Map([[prefix, keyState]]), {
      node: () => node,
      clock: { wallMicros: () => clock.nowMs() * 1000, now: () => clock.nowMs() },
      random: RANDOM,
      logger: stderrLogger
    });
    this.activities = new MemoryActivities(key, this.#runner.offeredActivities(), node, clock);
  }
  alarmOf(name = PLAIN) {
    return this.#alarms.get(name);
  }
  alarmTimeOf(name) {
    if (this.options.keyState.namedAlarms?.has(name) !== true)
      throw new TypeError(`alarmTimeOf: no alarm has the name ${JSON.stringify(name)}: correct it`);
    const alarm = this.alarmOf(name);
    return alarm && new Date(alarm.at);
  }
  decode() {
    return this.options.keyState.json.decode(this.options.key, this.stored);
  }
  async send(data, order, callId) {
    checkBytes("message", data, MAX_MESSAGE_BYTES);
    const run = async () => {
      if (order === "due alarm first")
        await this.#ringDueAlarms();
      return await this.#step(data, null, callId && MAX_RECORDED_REPLY_BYTES);
    };
    return await this.#inTurn(callId ? () => this.#calls.runOnce(callId, data, run) : run);
  }
  ringAlarm(name) {
    return this.#inTurn(async () => {
      const alarm = name === undefined ? this.#alarms.inOrder()[0] : this.alarmOf(name);
      if (alarm)
        return await this.#ring(alarm);
      const named = name === undefined ? "" : ` ${JSON.stringify(name)}`;
      const problem = `the key ${JSON.stringify(this.options.key)} has no alarm${named}`;
      throw new import_node3.HedgerowError("not_found", `${problem}: send a message that sets one`);
    });
  }
  passTime(ms, runsActivities = false) {
    const { key, clock } = this.options;
    const pass = async () => {
      const endMs = clock.timeAfter("passTime", ms);
      clock.advance(0);
      const budget = new AttemptBudget;
      const logged = new Set;
      for (let due = this.#nextDue(endMs, runsActivities);due; due = this.#nextDue(endMs, runsActivities)) {
        const { kind, name, at } = due;
        const named = name === PLAIN ? "" : ` ${JSON.stringify(name)}`;
        budget.spend(`the ${kind}${named} of ${JSON.stringify(key)}`, Math.max(at, clock.nowMs()));
        await due.run().catch((error) => {
          const failure = `${kind} ${name} ${messageOf(error)}`;
          if (!logged.has(failure))
            this.#logFailure(name, error, kind);
          logged.add(failure);
        });
      }
      clock.reach(endMs);
    };
    return runsActivities ? this.#lastStep.then(pass) : this.#inTurn(pass);
  }
  async attemptActivity(which, body) {
    const { id, attempt } = await this.#inTurn(async () => {
      const id = this.activities.find(which);
      return {
        id,
        attempt: this.activities.hasOutcome(id) ? null : this.activities.attempt(id, body)
      };
    });
    const failure = await attempt;
    await this.#inTurn(() => this.#endActivity(id).then(() => this.#endCanceled()));
    return failure;
  }
  async #endActivity(id) {
    const ended = this.activities.endOf(id);
    if (ended === null)
      return;
    try {
      this.#commit(await this.#callHandler(new Uint8Array, null, ended), id);
    } catch (error) {
      this.activities.countFailedEnd(id, error);
      throw error;
    }
  }
  async #endCanceled() {
    for (const id of [...this.#canceled]) {
      this.#canceled.delete(id);
      await this.#endActivity(id).catch((error) => {
        const fields = { key: this.options.key, id, ...errorFields(error) };
        stderrLogger.warn("the step of a canceled activity has failed", fields);
      });
    }
  }
  #nextDue(endMs, runsActivities) {
    this.#alarms.applyPauses();
    const alarm = this.#alarms.inOrder().find(({ at }) => at <= endMs);
    const activity = runsActivities ? this.activities.firstDue() : undefined;
    if (activity !== undefined && activity.at <= (alarm?.at ?? endMs)) {
      this.options.clock.reach(activity.at);
      return {
        ...activity,
        kind: "activity",
        run: () => this.attemptActivity(activity.id).then(throwFailure)
      };
    }
    if (alarm === undefined)
      return;
    const ring = () => this.#ring(alarm);
    return { ...alarm, kind: "alarm", run: runsActivities ? () => this.#inTurn(ring) : ring };
  }
  async #ringDueAlarms() {
    const { clock } = this.options;
    const dueBy = clock.nowMs();
    for (const { name } of this.#alarms.inOrder().filter(({ at }) => at <= dueBy)) {
      const alarm = this.alarmOf(name);
      if (alarm === null || alarm.at > clock.nowMs())
        continue;
      await this.#ring(alarm).catch((error) => this.#logFailure(name, error));
    }
  }
  #logFailure(name, error, kind = "alarm") {
    const fields = { key: this.options.key, ...name !== PLAIN && { name } };
    stderrLogger.warn(`a due ${kind} has failed`, { ...fields, ...errorFields(error) });
  }
  async #ring(alarm) {
    this.options.clock.reach(alarm.at);
    try {
      await this.#step(null, alarm);
    } catch (error) {
      this.#alarms.countFailure(alarm);
      throw error;
    }
  }
  #inTurn(step) {
    const result = this.#lastStep.then(step);
    this.#lastStep = result.catch(() => {});
    return result;
  }
  async #step(data, firing, maxRecordedBytes = Infinity) {
    const outcome = await this.#callHandler(data, firing);
    if (outcome.reply.length > maxRecordedBytes) {
      const problem = `the reply of a call with an id has over ${maxRecordedBytes} bytes`;
      throw new import_node3.HedgerowError("too_large", `${problem}: return less`);
    }
    this.#commit(outcome, undefined, firing);
    if (this.#canceled.size > 0)
      await this.#endCanceled();
    return outcome.reply;
  }
  async #callHandler(data, firing, endedActivity) {
    const { prefix, key, clock } = this.options;
    const named = this.#alarms.inOrder().filter((alarm) => alarm.name !== PLAIN && alarm !== firing);
    const request = {
      prefix,
      state: this.stored,
      data,
      endedActivity,
      alarmName: firing?.name || undefined,
      alarmAt: this.alarmOf()?.shownAt ?? null,
      namedAlarmTimes: new Map(named.map(({ name, shownAt }) => [name, shownAt])),
      timeMs: clock.nowMs()
    };
    const attempt = (firing?.attempts ?? 0) + 1;
    const { signal } = new AbortController;
    try {
      const outcome = await this.#runner.run(request, { key, attempt, signal });
      checkBytes("reply", outcome.reply, MAX_MESSAGE_BYTES);
      return outcome;
    } catch (cause) {
      if (isRejected(cause)) {
        const { message, code, text } = cause;
        throw new import_node3.HedgerowError("rejected", message, { rejection: { code, text } });
      }
      if (import_node3.HedgerowError.is(cause, "no_handler") && this.#hasNewerState())
        throw cause;
      throw new import_node3.HedgerowError("handler_failed", messageOf(cause), { cause });
    }
  }
  #hasNewerState() {
    const stored = this.stored === null ? null : parseJsonObject(this.stored);
    return versionOfFields(stored) > this.options.keyState.json.version;
  }
  #commit(outcome, endedId, firing) {
    this.activities.commit(outcome, endedId);
    for (const id of outcome.canceledActivities ?? [])
      this.#canceled.add(id);
    if (firing)
      this.#alarms.remove(firing.name);
    this.stored = outcome.delete ? null : outcome.state ?? this.stored;
    if (outcome.delete)
      this.#alarms.clear();
    const now = this.options.clock.nowMs();
    this.#alarms.change(PLAIN, outcome, now);
    for (const change of outcome.namedAlarms ?? [])
      this.#alarms.change(change.name, change, now);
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
function throwFailure(failure) {
  if (failure === null)
    return;
  throw new import_node3.HedgerowError("handler_failed", messageOf(failure.error), { cause: failure.error });
}

// src/testing/offline-clock.ts
class OfflineClock {
  #setMs = null;
  #reachedMs = -Infinity;
  nowMs() {
    return this.#setMs ?? Math.max(Date.now(), this.#reachedMs);
  }
  shownMs() {
    return this.#setMs ?? Date.now();
  }
  set(what, time) {
    const ms = millisecondsOf(time);
    if (Number.isNaN(ms))
      throw new TypeError(`${what} is invalid: give a Date`);
    this.#setMs = ms;
  }
  advance(ms) {
    this.#setMs = this.timeAfter("advance", ms);
  }
  timeAfter(what, ms) {
    const time = new Date(this.nowMs() + ms).getTime();
    if (Number.isSafeInteger(ms) && ms >= 0 && !Number.isNaN(time))
      return time;
    throw new TypeError(`${what}: the duration is invalid: give whole milliseconds, at least 0`);
  }
  reach(ms) {
    if (this.#setMs === null)
      this.#reachedMs = Math.max(this.#reachedMs, ms);
    else
      this.#setMs = Math.max(this.#setMs, ms);
  }
}

// src/testing/offline-actor.ts
var receivers = new WeakMap;
function offlineActor(declaration, options = {}) {
  const keyState = checkedActor("offlineActor", declaration);
  checkOptionNames("offlineActor", options, ["id", "state", "stored", "time", "node"]);
  const clock = new OfflineClock;
  const { id = "offline", time = new Date(clock.nowMs()), node } = options;
  clock.set("offlineActor: time", time);
  const key = actorKey("offlineActor", keyState, id);
  const stored = storedOf(options, keyState.json.version);
  const memory = new MemoryKey({ prefix: keyState.prefix, key, keyState, stored, clock, node });
  const site = { key, warnings: warningsOf(stderrLogger, keyState) };
  const send = (message, callId) => memory.send(new TextEncoder().encode(message), "due alarm first", callId);
  const callsWith = (idOf) => actorCalls(keyState, site, (message) => send(message, idOf()));
  const offline = {
    call: callsWith(() => {
      return;
    }),
    with(callOptions) {
      checkOwnerCall("with", {}, callOptions);
      return callsWith(() => callIdOf(callOptions));
    },
    get state() {
      return memory.decode();
    },
    get stored() {
      return memory.stored;
    },
    get alarmTime() {
      const alarm = memory.alarmOf();
      return alarm && new Date(alarm.at);
    },
    get time() {
      return new Date(clock.nowMs());
    },
    set time(given) {
      clock.set("time", given);
    },
    advance: (ms) => clock.advance(ms),
    passTime: (ms, passing) => memory.passTime(ms, passing?.runActivities),
    ringAlarm: (name) => memory.ringAlarm(name),
    alarmTimeOf: (name) => memory.alarmTimeOf(name),
    get activities() {
      return memory.activities.list();
    },
    runActivity: (which) => memory.attemptActivity(which).then(throwFailure),
    finishActivity: (which, result) => memory.attemptActivity(which, () => result).then(throwFailure),
    failActivity: async (which, error) => void await memory.attemptActivity(which, () => Promise.reject(error))
  };
  receivers.set(offline, { key, send });
  return offline;
}
async function runQueuedCall(actor, call) {
  const receiver = receivers.get(actor);
  if (receiver === undefined)
    throw usageError("runQueuedCall: the actor is not offline: give the result of offlineActor");
  if (!Array.isArray(call) || typeof call[1] !== "string")
    throw usageError("runQueuedCall: the call has no message: give queuedCall(Actor, id).method(…)");
  const [key, message] = call;
  if (key !== receiver.key) {
    const problem = `the call is for ${JSON.stringify(key)}, not for ${JSON.stringify(receiver.key)}`;
    throw usageError(`runQueuedCall: ${problem}: give offlineActor the same actor and id`);
  }
  await sendCall(key, message, receiver.send);
}
function storedOf({ state, stored }, version) {
  if (state !== undefined && stored !== undefined)
    throw new TypeError("offlineActor: state and stored exclude each other: remove one");
  if (state !== undefined)
    return withVersion(checkedStateJson("offlineActor: state", state, version), version);
  if (stored === undefined || typeof stored === "string")
    return stored ?? null;
  return faithfulJson(stored, (problem) => new TypeError(`offlineActor: stored ${problem}`));
}
// src/testing/offline-key.ts
var OFFLINE = "offline";
function offlineKey(handlers, options = {}) {
  const { key = OFFLINE, state, time, node, ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new TypeError(`offlineKey: no option "${unknown}": there are key, state, time, node`);
  if (typeof key !== "string")
    throw new TypeError(`offlineKey: key is ${kindOf(key)}: give a string`);
  checkKey(key);
  const keyState = checkedKeyState("offlineKey: handlers", handlers);
  const { version } = keyState.json;
  const stored = state === undefined ? null : withVersion(checkedStateJson("offlineKey: state", state, version), version);
  const clock = new OfflineClock;
  if (time !== undefined)
    clock.set("offlineKey: time", time);
  const memory = new MemoryKey({ prefix: OFFLINE, key, keyState, stored, clock, node });
  return {
    get state() {
      return memory.stored === null ? null : memory.decode();
    },
    get alarmInMs() {
      return memory.alarmOf()?.inMs ?? null;
    },
    get time() {
      return new Date(clock.nowMs());
    },
    set time(given) {
      clock.set("time", given);
    },
    async send(data) {
      if (typeof data !== "string" && !isBytes(data))
        throw new TypeError(`send: data is ${kindOf(data)}: give a string or a Uint8Array`);
      const bytes = isBytes(data) ? new Uint8Array(data) : new TextEncoder().encode(data);
      return await memory.send(bytes, "ignore alarm");
    },
    passTime: (ms) => memory.passTime(ms),
    ringAlarm: (name) => memory.ringAlarm(name),
    alarmTimeOf: (name) => memory.alarmTimeOf(name)
  };
}
// src/testing/start-node.ts
var import_node5 = require("#client");

// src/testing/find-command.ts
var import_node_fs = require("node:fs");
var import_node_module = require("node:module");
var import_node_path = require("node:path");
var import_node_url = require("node:url");
var IS_PNP = "pnp" in process.versions;
function findCommand(env) {
  const { HEDGEROW_BINARY: given, PATH = "", BERRY_BIN_FOLDER: yarnFolder } = env;
  const onPath = (name) => PATH.split(import_node_path.delimiter).filter((folder) => folder !== "").map((folder) => import_node_path.join(folder, name)).filter(isProgram);
  if (given) {
    const [path] = given.includes(import_node_path.sep) ? [given].filter(isProgram) : onPath(given);
    if (path !== undefined)
      return [path];
    const fix = "give the absolute path of the hedgerow binary";
    throw new Error(`HEDGEROW_BINARY=${given} is not a program: ${fix}`);
  }
  const hasBun = onPath("bun").length > 0;
  const isOfPackage = (path) => path.includes(import_node_path.join("node_modules", ".bin")) || import_node_path.dirname(path) === yarnFolder;
  const path = onPath("hedgerow").find((each) => hasBun || !isOfPackage(each));
  if (path !== undefined)
    return [path];
  const script = findPackageCommand();
  if (script !== undefined)
    return IS_PNP ? [process.execPath, script] : [script];
  throw new Error("the command hedgerow is missing: install hedgerow-VERSION.tgz of a release as a development dependency, " + "put the binary on the PATH, or set HEDGEROW_BINARY to its path");
}
function findPackageCommand() {
  return [import_node_path.dirname(import_node_url.fileURLToPath(moduleUrl)), process.cwd(), ...pnpFolders()].flatMap(withParents).flatMap((folder) => [folder, import_node_path.join(folder, "node_modules/hedgerow")]).map(commandOfPackage).find((command) => command !== undefined);
}
function pnpFolders() {
  if (!IS_PNP)
    return [];
  try {
    return [import_node_path.dirname(import_node_module.createRequire(import_node_path.join(process.cwd(), "package.json")).resolve("hedgerow"))];
  } catch {
    return [];
  }
}
function withParents(folder) {
  const parent = import_node_path.dirname(folder);
  return parent === folder ? [folder] : [folder, ...withParents(parent)];
}
function commandOfPackage(folder) {
  try {
    const { name, bin } = JSON.parse(import_node_fs.readFileSync(import_node_path.join(folder, "package.json"), "utf8"));
    return name === "hedgerow" && bin?.hedgerow ? import_node_path.join(folder, bin.hedgerow) : undefined;
  } catch {
    return;
  }
}
function isProgram(path) {
  try {
    import_node_fs.accessSync(path, import_node_fs.constants.X_OK);
    return import_node_fs.statSync(path).isFile();
  } catch {
    return false;
  }
}

// src/testing/test-node-call.ts
var import_node_http = require("node:http");
var import_consumers = require("node:stream/consumers");
var import_node4 = require("#client");
async function callTestNode(address, route, argument = "") {
  const options = { method: "POST", headers: { accept: "application/json" }, agent: false };
  const response = await new Promise((resolve, reject) => {
    import_node_http.request(`${address}/test/${route}`, options, resolve).on("error", reject).end(argument);
  });
  const body = await import_consumers.json(response);
  if (response.statusCode === 200)
    return body;
  const { code, message, details } = body;
  const lacksRoute = code === "not_found" && details !== undefined;
  if (!lacksRoute)
    throw new import_node4.HedgerowError(code, message);
  const problem = "the command hedgerow lacks this call";
  throw new import_node4.HedgerowError("not_supported", `${problem}: install the client's release`);
}

// src/testing/test-node-process.ts
var import_node_child_process = require("node:child_process");
var import_node_readline = require("node:readline");
var MAX_LOG = 4000;

class TestNodeProcess {
  #child;
  #ended;
  #log = "";
  constructor([program, ...words], env) {
    const child = import_node_child_process.spawn(program, words, { env, detached: true });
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
    const lines = import_node_readline.createInterface(this.#child.stdout);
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
  const { flags, env } = withHiddenPassword(flagsOf(options), process.env);
  const child = new TestNodeProcess([...findCommand(env), "test-node", ...flags], env);
  const address = await child.ready();
  const client = import_node5.connect(address);
  const stop = () => client.close().finally(() => child.stop());
  return {
    address,
    client,
    async revokeLock(name) {
      await import_node5.createClient({ addresses: address }).revokeLock({ name });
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
    async ringNamedAlarm(key, name) {
      checkText2("ringNamedAlarm: key", key);
      checkText2("ringNamedAlarm: name", name);
      await callTestNode(address, `ring-named-alarm?name=${encodeURIComponent(name)}`, key);
    },
    async runSchedule(name) {
      checkText2("runSchedule: name", name);
      const { time } = await callTestNode(address, "run-schedule", name);
      const runs = await client.runs(name);
      const run = runs.find((each) => each.manual && each.time.toISOString() === time);
      if (run !== undefined)
        return run;
      const problem = `the run has left the history of ${JSON.stringify(name)}`;
      throw new import_node5.HedgerowError("not_found", `${problem}: do not delete the schedule meanwhile`);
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
  const { attach, workers, statePrefixes = [], flags = [], ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new TypeError(`startNode: no option "${unknown}": there are attach, flags, statePrefixes, workers`);
  if (!Array.isArray(flags))
    throw new TypeError('startNode: flags is not an array: give one such as ["--keep-versions", "1"]');
  if (!Array.isArray(statePrefixes))
    throw new TypeError('startNode: statePrefixes is not an array: give one such as ["games/"]');
  for (const prefix of statePrefixes)
    checkText2("startNode: a state prefix", prefix);
  const hasStates = statePrefixes.length > 0;
  if (hasStates && attach === false)
    throw new TypeError("startNode: statePrefixes imply attach: drop attach: false");
  if (workers && attach === false)
    throw new TypeError("startNode: workers implies attach: drop attach: false");
  const stateFlags = statePrefixes.map((prefix) => `--state-prefix=${prefix}`);
  const modeFlags = [
    ...attach || hasStates ? ATTACH_FLAGS : [],
    ...workers ? ["--workers"] : []
  ];
  return [...modeFlags, ...stateFlags, ...flags];
}
var URL_WITH_PASSWORD = /^(--store=)?(postgres(?:ql)?:\/\/(?:[^/]*:[^/]*@|.*password=).*)$/s;
function withHiddenPassword(flags, env) {
  for (const [i, flag] of flags.entries()) {
    const [, name, url] = URL_WITH_PASSWORD.exec(flag) ?? [];
    if (url === undefined || name === undefined && flags[i - 1] !== "--store")
      continue;
    const before = flags.slice(0, name === undefined ? i - 1 : i);
    return {
      flags: [...before, "--store-from-env", ...flags.slice(i + 1)],
      env: { ...env, HEDGEROW_STORE: url }
    };
  }
  return { flags, env };
}
// Annotate the CommonJS export names for ESM import in node:
0 && (module.exports = { offlineActor: null, offlineKey: null, runQueuedCall: null, startNode: null });
