var disposeSymbol = Symbol.dispose ?? Symbol.for("Symbol.dispose");
var utf8Length = globalThis.Buffer?.byteLength ?? ((text) => new TextEncoder().encode(text).length);
var __dispose = disposeSymbol || /* @__PURE__ */ Symbol.for("Symbol.dispose");
var __asyncDispose = Symbol.asyncDispose || /* @__PURE__ */ Symbol.for("Symbol.asyncDispose");
var __using = (stack, value, async) => {
  if (value != null) {
    if (typeof value !== "object" && typeof value !== "function")
      throw TypeError('Object expected to be assigned to "using" declaration');
    var dispose, inner;
    if (async)
      dispose = value[__asyncDispose];
    if (dispose == null)
      dispose = inner = value[__dispose];
    if (typeof dispose !== "function")
      throw TypeError("Object not disposable");
    if (async && inner)
      dispose = function() {
        try {
          inner.call(this);
        } catch (e) {
          return Promise.reject(e);
        }
      };
    stack.push([async, dispose, value]);
  } else if (async) {
    stack.push([async]);
  }
  return value;
};
var __callDispose = (stack, error, hasError) => {
  var E = typeof SuppressedError === "function" ? SuppressedError : function(e, s, m, _) {
    return _ = Error(m), _.name = "SuppressedError", _.error = e, _.suppressed = s, _;
  }, fail = (e) => error = hasError ? new E(e, error, "An error was suppressed during disposal") : (hasError = true, e), next = (it) => {
    while (it = stack.pop()) {
      try {
        var result = it[1] && it[1].call(it[2]);
        if (it[0])
          return Promise.resolve(result).then(next, (e) => (fail(e), next()));
      } catch (e) {
        fail(e);
      }
    }
    if (hasError)
      throw error;
  };
  return next();
};

// src/client/node.ts
import { hostname } from "node:os";

// src/runtime/process-zone.ts
import { readFileSync, realpathSync, statSync } from "node:fs";
import { join, resolve } from "node:path/posix";
var ZONEINFO = "/usr/share/zoneinfo";
var LOCALTIME = "/etc/localtime";
var ZONE_TABLES = ["zone1970.tab", "zone.tab"];
var UTC_NAME = /^(Etc\/)?(UTC|UCT|GMT|Universal|Zulu)$/;
function processZone(runtimeZone, isZone) {
  const variable = process.env.TZ?.replace(/^:/, "");
  if (variable === "" || variable === "UTC0")
    return "UTC";
  if (variable !== undefined && isZone(variable))
    return variable;
  const path = resolve(ZONEINFO, variable ?? LOCALTIME);
  const content = contentOf(path);
  if (content === null)
    return path === LOCALTIME ? runtimeZone : null;
  if (content.endsWith(`
UTC0
`))
    return "UTC";
  const linked = /zoneinfo\/(?:posix\/)?(.+)/.exec(realpathSync(path))?.[1];
  const isUtcReplaced = UTC_NAME.test(linked ?? "") && !content.endsWith(`
GMT0
`);
  const name = originalOf(path, content) ?? (isUtcReplaced ? undefined : linked);
  return name !== undefined && isZone(name) ? name : null;
}
function originalOf(path, content) {
  const own = statSync(path);
  for (const table of ZONE_TABLES) {
    const rows = (contentOf(join(ZONEINFO, table)) ?? "").matchAll(/^[^#\s]+\t\S+\t(\S+)/gm);
    const equal = [...rows].flatMap(([, name = ""]) => {
      const file = join(ZONEINFO, name);
      const stats = statSync(file, { throwIfNoEntry: false });
      if (stats?.size !== own.size || contentOf(file) !== content)
        return [];
      return [{ name, isCopy: realpathSync(file) !== realpathSync(path) }];
    });
    if (equal.length > 0)
      return equal.find(({ isCopy }) => isCopy)?.name;
  }
  return;
}
function contentOf(path) {
  try {
    return statSync(path).isFile() ? readFileSync(path, "latin1") : null;
  } catch {
    return null;
  }
}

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
function deadlineError(timeoutMs, what) {
  const problem = `not done within ${Math.round(timeoutMs)} ms`;
  const message = what === undefined ? problem : `${what}: ${problem}`;
  return new HedgerowError("timeout", message, { reason: "deadline" });
}
function claimLostError(what, why) {
  const extras = { reason: "claim_ended", facts: { why } };
  return new HedgerowError("claim_lost", `${what} is lost: ${why}`, extras);
}
function isErrorCode(text) {
  return Object.hasOwn(ERROR_CODES, text);
}
function isOutcomeUnknown(error) {
  return HedgerowError.is(error) && "isOutcomeUnknown" in ERROR_CODES[error.code];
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
var MAX_NAME_BYTES = 1024;
var MAX_KEY_BYTES = 4096;
var MAX_VALUE_BYTES = 2 * 1024 * 1024;
var MAX_ID_BYTES = 128;
var MAX_MESSAGE_BYTES = 4 * 1024 * 1024;
var MAX_QUEUED_MESSAGE_BYTES = 64 * 1024;
var MAX_TOPIC_MESSAGE_BYTES = 256 * 1024;
var MAX_PUBLISH_MESSAGES = 1000;
var MAX_PUBLISH_BYTES = 1024 * 1024;
var COMMON_LIMITS = { keyBytes: MAX_KEY_BYTES, valueBytes: MAX_VALUE_BYTES };
var SPANNER_LIMITS = { keyBytes: 8192, valueBytes: 10 * 1024 * 1024 };
function checkName(name, what = "name") {
  checkFilled(what, name, MAX_NAME_BYTES);
}
function checkKey(key, limits = COMMON_LIMITS) {
  checkFilled("key", key, limits.keyBytes);
}
function checkBytes(what, bytes, maxBytes) {
  if (bytes.length > maxBytes)
    throw tooLargeError(what, bytes.length, maxBytes);
}
function checkBytesOfText(what, text, maxBytes) {
  if (exceeds(text, maxBytes))
    throw tooLargeError(what, utf8Length(text), maxBytes);
}
function checkFilled(what, text, maxBytes) {
  checkText(what, text, maxBytes);
  if (text === "")
    throw usageError(`${what} is empty: give one`);
}
function exceeds(text, maxBytes) {
  return text.length > maxBytes || text.length * 3 > maxBytes && utf8Length(text) > maxBytes;
}
function checkText(what, text, maxBytes) {
  if (exceeds(text, maxBytes))
    throw tooLargeError(what, utf8Length(text), maxBytes);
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
function shownUrl(text) {
  const [, scheme = "", rest = ""] = /^(\s*[a-z][\w+.-]*:\/*)?(.*)$/is.exec(text) ?? [];
  const user = rest.lastIndexOf("@");
  const query = rest.search(/[?#=]/);
  if (user !== -1 && (query !== -1 || rest.includes(",")))
    return `${scheme}...`;
  return scheme + (query === -1 ? rest.slice(user + 1) : rest.slice(0, query));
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

// src/api/keys.ts
var NO_APPEND_ID = "-";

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
function partialPrefixProblem(prefix) {
  if (prefix === "" || prefix.endsWith("/") || prefix.endsWith(":"))
    return null;
  const [given, other] = [prefix, `${prefix}0`].map((text) => JSON.stringify(text.slice(-200)));
  return `the prefix ${given} does not end with / or :, so it also matches ${other}`;
}
function isEntryId(id) {
  return id !== "" && id !== NO_APPEND_ID && !id.startsWith("limit=") && !exceeds(id, MAX_ID_BYTES);
}
function checkEntryId(id) {
  checkText("id", id, MAX_ID_BYTES);
  if (!isEntryId(id)) {
    throw usageError(`id is not valid: give 1 to ${MAX_ID_BYTES} bytes, not - and not limit=...`);
  }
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
var WATCH = ["fromId", "initial", "signal"];
var PREFIX_WATCH = ["prefix", "cursor", "signal"];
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
function checkTransaction(transaction, options) {
  const method = "transaction";
  checkArguments(method, { transaction }, options, TRANSACTION);
  checkArguments(method, {}, transaction, ["if", "put", "delete"]);
  for (const each of transaction.if ?? []) {
    checkArguments(method, { key: each.key, version: each.version }, each, ["key", "version"]);
  }
  for (const each of transaction.put ?? []) {
    checkArguments(method, { key: each.key, value: each.value }, each, [
      "key",
      "value",
      "ttl",
      "ephemeral"
    ]);
  }
}
function checkRemoval(method, target, options) {
  if (typeof target !== "object" || target === null) {
    checkArguments(method, { key: target }, options, DELETE);
  } else {
    checkArguments(method, { prefix: target.prefix }, target, ["prefix", "partial"]);
    checkArguments(method, {}, options, PREFIX_DELETE);
    const problem = target.partial === true ? null : partialPrefixProblem(target.prefix);
    if (problem !== null)
      throw usageError(`${method}: ${problem}: add the separator, or set partial`);
  }
}
function checkWatch(target, options) {
  if (typeof target !== "object" || target === null) {
    checkArguments("watch", { key: target }, options, WATCH);
    if (options?.initial && options.fromId !== undefined)
      throw usageError("watch: initial and fromId exclude each other: remove one");
    return;
  }
  if ("initial" in target)
    throw usageError("watch: a prefix without a cursor always begins with its keys: remove initial");
  checkArguments("watch", { prefix: target.prefix }, target, PREFIX_WATCH);
  if (options !== undefined)
    throw usageError("watch: a prefix takes no second argument: give { prefix, cursor, signal }");
}
function refuseWait(method, limits) {
  const name = Object.keys(limits).find((each) => limits[each] !== undefined);
  if (name === undefined)
    return;
  throw usageError(`${method}: ${name} has no effect with background, which does not wait: drop one`);
}
function checkStreamReplies(given) {
  const [fix, is] = KINDS.input;
  if (!is(given))
    throw usageError(`the handler returned ${kindOf(given)}: return nothing, or ${fix}`);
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
var DEFAULT_ACTIVITY_GRACE_MS = 20000;
var MAX_ACTIVITY_GRACE_MS = 86400000;
var MAX_ACTIVITY_WAIT_MS = 5000;
var MAX_ATTEMPTS_PER_CALL = 256;
var MAX_FAILED_SEQUENCES = 64;
function attemptNameOf(token, id) {
  return `${token} ${id}`;
}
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
function policyToWire(name, { attempts, ...times }) {
  return { name, ...attempts !== Infinity && { attempts }, ...times };
}

// src/portable/actors/option-names.ts
function checkOptionNames(what, given, names) {
  const unknown = Object.keys(given).find((name) => !names.includes(name));
  if (unknown === undefined)
    return;
  throw usageError(`${what}: no option ${JSON.stringify(unknown)}: there are ${names.join(", ")}`);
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
      const result = await tryValidate(validate, withFields(argument, path, added));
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
function withFields(value, [name, ...rest], fields) {
  if (name === undefined)
    return { ...value, ...fields };
  const part = { [name]: withFields(value[name], rest, fields) };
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
  const problem = `is ${utf8Length(json)} bytes, the limit is ${MAX_STATE_BYTES}`;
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

// src/portable/actors/checked-prefixes.ts
function checkedPrefixes(caller, { keyStates = {}, actors = [] }) {
  const what = `${caller}keyStates`;
  if (!isObject(keyStates) || Symbol.iterator in keyStates) {
    const kind = isObject(keyStates) ? "a collection" : kindOf(keyStates);
    throw usageError(`${what} is ${kind}: give an object such as { "games/": keyState(…) }`);
  }
  if (!Array.isArray(actors))
    throw usageError(`${caller}actors is ${kindOf(actors)}: give an array such as [Auction]`);
  const checked = new Map;
  for (const [prefix, handlers] of Object.entries(keyStates)) {
    checkFilled(`${what}: a prefix`, prefix, MAX_KEY_BYTES);
    checkOverlap(what, prefix, checked.keys());
    checked.set(prefix, checkedKeyState(`${what}[${JSON.stringify(prefix)}]`, handlers));
  }
  for (const [index, given] of actors.entries()) {
    const actor = checkedActor(`${caller}actors[${index}]`, given);
    checkOverlap(`${caller}actors`, actor.prefix, checked.keys());
    checked.set(actor.prefix, actor);
  }
  return checked;
}
function checkOverlap(what, prefix, others) {
  for (const other of others) {
    if (!other.startsWith(prefix) && !prefix.startsWith(other))
      continue;
    const problem = `the prefixes ${JSON.stringify(other)} and ${JSON.stringify(prefix)} overlap`;
    throw usageError(`${what}: ${problem}: let neither begin with the other`);
  }
}

// src/portable/messages/handler-node.ts
function addNode(context, node) {
  return Object.defineProperty(context, "node", { value: node });
}

// src/observe/program-sdk.ts
var REGISTRY = Symbol.for("opentelemetry.js.api.1");
var SPAN = Symbol.for("OpenTelemetry Context Key SPAN");
function programSdk() {
  return globalThis[REGISTRY];
}
function inProgramTrace({ traceparent, tracestate }, run) {
  const { context, propagation } = traceparent !== "" && programSdk() || {};
  if (context === undefined || propagation === undefined)
    return run();
  const getter = {
    keys: Object.keys,
    get: (headers, name) => headers[name]
  };
  const parent = propagation.extract(context.active(), { traceparent, tracestate }, getter);
  return context.with(parent, run);
}
function onlyInProgramTrace(headers, run) {
  const context = programSdk()?.context;
  if (context === undefined)
    return run();
  return context.with(context.active().deleteValue(SPAN), () => inProgramTrace(headers, run));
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

// src/runtime/runtime.ts
function backoffMs(random, attempt, baseMs, maxMs) {
  const full = Math.min(maxMs, baseMs * 2 ** Math.min(attempt, 30));
  return full * (1 - random.next() / 2);
}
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

// src/runtime/signals.ts
var NUMBERS = { SIGTERM: 15, SIGINT: 2, SIGHUP: 1 };
var STOP_SIGNALS = Object.keys(NUMBERS);
var SAME_SIGNAL_MS = 500;
function hasSignals() {
  return typeof globalThis.process?.kill === "function";
}
function isIgnored(signal) {
  const { process: process2 } = globalThis;
  if (process2.platform !== "linux" || !("Bun" in globalThis))
    return false;
  const status = process2.getBuiltinModule("node:fs").readFileSync("/proc/self/status", "utf8");
  const mask = /^SigIgn:\s*([0-9a-f]+)$/m.exec(status)?.[1];
  const bit = BigInt(NUMBERS[signal] - 1);
  return mask !== undefined && (BigInt(`0x${mask}`) >> bit & 1n) === 1n;
}
function endBySignal(signal) {
  const { process: process2 } = globalThis;
  if (process2.pid === 1 || "Deno" in globalThis)
    process2.exit(128 + NUMBERS[signal]);
  process2.kill(process2.pid, signal);
}
function signalExitListeners() {
  const emitters = [
    Reflect.get(globalThis, Symbol.for("signal-exit emitter")),
    Reflect.get(globalThis.process, "__signal_exit_emitter__")
  ];
  return emitters.reduce((sum, emitter) => sum + (emitter?.count ?? 0), 0);
}

// src/client/connect-options.ts
var isText2 = (given) => typeof given === "string";
var isFunction = (given) => typeof given === "function";
var isArrayOf = (is, given) => Array.isArray(given) && given.every(is);
var CALLBACK_RULE = ["a function", isFunction];
var ADDRESSES = [
  'a URL such as "http://127.0.0.1:9090", or an array of URLs',
  (given) => isText2(given) || isArrayOf(isText2, given)
];
var BOOLEAN_RULE = ["true or false", (given) => typeof given === "boolean"];
var LOGGER_RULE = [
  "an object with debug, info, warn and error",
  (given) => ["debug", "info", "warn", "error"].every((name) => isFunction(Object(given)[name]))
];
var PEM = [
  'the text of a PEM file, such as readFileSync(path, "utf8")',
  (given) => (isText2(given) || isBytes(given)) && `${given}`.includes("-----BEGIN ")
];
var OPTIONS2 = {
  token: [
    "a string, or a function that returns one",
    (given) => isText2(given) || isFunction(given)
  ],
  tls: ["an object with ca, cert, key", isObject],
  timeoutMs: ["a number of milliseconds", (given) => typeof given === "number"],
  logger: LOGGER_RULE,
  onEphemeralLost: CALLBACK_RULE,
  closeOnSignal: BOOLEAN_RULE,
  interceptors: ["an array of functions", (given) => isArrayOf(isFunction, given)],
  fetch: CALLBACK_RULE,
  shareRequests: [
    'true, false or "always"',
    (given) => typeof given === "boolean" || given === "always"
  ]
};
var TLS_OPTIONS = {
  ca: PEM,
  cert: PEM,
  key: PEM,
  rejectUnauthorized: BOOLEAN_RULE
};
function connectOptionsOf(first, second = {}) {
  if (!isObject(second))
    throw usageError(`connect: options are ${kindOf(second)}: give an object`);
  const given = isObject(first) && !(first instanceof URL) ? first : { addresses: first };
  const options = { ...given, ...second };
  checkClientKinds("connect", options, [options.addresses].flat(), { addresses: ADDRESSES });
  checkOne("connect", "addresses", ADDRESSES, options.addresses);
  return options;
}
function checkClientKinds(what, options, addresses, ownRules) {
  checkAll(what, "", { ...ownRules, ...OPTIONS2 }, options);
  const { tls, fetch: fetch2, closeOnSignal } = options;
  if (closeOnSignal === true && !hasSignals())
    throw usageError(`${what}: closeOnSignal works only on Node, Bun and Deno: drop it, and call close`);
  if (tls === undefined)
    return;
  checkAll(what, "tls.", TLS_OPTIONS, tls);
  if (fetch2 !== undefined)
    throw usageError(`${what}: tls and fetch exclude each other: drop one`);
  if (addresses.every((url) => isText2(url) && !url.includes("https://")))
    throw usageError(`${what}: tls has no effect on http addresses: use https, or drop tls`);
}
function checkAll(what, path, rules, given) {
  for (const [name, value] of Object.entries(given)) {
    if (!Object.hasOwn(rules, name)) {
      const names = Object.keys(rules).join(", ");
      throw usageError(`${what}: no option ${JSON.stringify(path + name)}: there are ${names}`);
    }
    if (value !== undefined)
      checkOne(what, path + name, rules[name], value);
  }
}
function checkOne(what, name, [fix, is], given) {
  if (!is(given))
    throw usageError(`${what}: ${name} is ${kindOf(given)}: give ${fix}`);
}

// src/client/attach-options.ts
var OPTIONS3 = {
  onSend: CALLBACK_RULE,
  onBroadcast: CALLBACK_RULE,
  onStream: CALLBACK_RULE,
  onStreamBroadcast: CALLBACK_RULE,
  onKey: CALLBACK_RULE,
  keyStates: ['an object such as { "games/": keyState(…) }', isObject],
  actors: ["an array such as [Auction]", Array.isArray],
  onGap: CALLBACK_RULE,
  background: BOOLEAN_RULE,
  waitMs: ["a number of milliseconds above 0", (given) => typeof given === "number" && given > 0],
  activityGraceMs: [
    `a number of milliseconds from 0 to ${MAX_ACTIVITY_GRACE_MS}`,
    (given) => typeof given === "number" && given >= 0 && given <= MAX_ACTIVITY_GRACE_MS
  ],
  signal: ["an AbortSignal", (given) => given instanceof AbortSignal]
};
function attachOptionsOf(address, options = {}) {
  const addresses = [address].flat();
  if (!addresses.every((url) => typeof url === "string")) {
    const fix = 'give a URL such as "http://127.0.0.1:9090", or for a worker an array of URLs';
    throw usageError(`attach: the address is ${kindOf(address)}: ${fix}`);
  }
  if (!isObject(options))
    throw usageError(`attach: options are ${kindOf(options)}: give an object`);
  checkClientKinds("attach", options, addresses, OPTIONS3);
  const {
    onSend,
    onBroadcast,
    onStream,
    onStreamBroadcast,
    onKey,
    keyStates,
    actors,
    onGap,
    background,
    waitMs,
    signal,
    activityGraceMs,
    ...client
  } = options;
  const prefixes = checkedPrefixes("attach: ", { keyStates, actors });
  const hasSidecarWork = [onSend, onBroadcast, onStream, onStreamBroadcast, onKey].some(Boolean);
  if (addresses.length > 1 && (hasSidecarWork || prefixes.size === 0)) {
    const problem = "only a worker, which has actors or keyStates and no other handler, takes several addresses";
    throw usageError(`attach: ${problem}: give only the URL of the node beside this process`);
  }
  if (background)
    refuseWait("attach", { waitMs, signal });
  return {
    client: { ...client, addresses },
    handlers: { onSend, onBroadcast, onStream, onStreamBroadcast, onKey, keyStates, actors, onGap },
    wait: background ? null : { timeoutMs: waitMs, signal },
    activityGraceMs
  };
}

// src/client/cluster/client-keys.ts
import { durationFromMs } from "@bufbuild/protobuf/wkt";

// src/portable/keys/renews-snapshot.ts
var RENEWS_SNAPSHOT = /* @__PURE__ */ Symbol("renewsSnapshot");

// src/client/cluster/from-wire.ts
import { durationMs } from "@bufbuild/protobuf/wkt";

// src/rpc/timestamp.ts
function timestampOf(micros) {
  const seconds = Math.floor(micros / 1e6);
  return {
    $typeName: "google.protobuf.Timestamp",
    seconds: BigInt(seconds),
    nanos: (micros - seconds * 1e6) * 1000
  };
}
var FIRST_SECOND = -62135596800n;
var LAST_SECOND = 253402300799n;
function microsOf(timestamp) {
  if (timestamp === undefined)
    return 0;
  const { seconds, nanos } = timestamp;
  if (seconds < FIRST_SECOND || seconds > LAST_SECOND || nanos < 0 || nanos >= 1e9) {
    throw new HedgerowError("outcome_unknown", "the response is unreadable: it has an invalid time");
  }
  return Number(seconds) * 1e6 + Math.floor(nanos / 1000);
}
function timeText(timestamp) {
  return rfc3339Micros(microsOf(timestamp));
}
function rfc3339Micros(micros) {
  const seconds = Math.floor(micros / 1e6);
  const text = new Date(seconds * 1000).toISOString().slice(0, -".000Z".length);
  const fraction = String(micros - seconds * 1e6).padStart(6, "0");
  const exact = `${text}.${fraction}`.replace(/\.?0+$/, "");
  return `${exact}Z`;
}

// src/client/cluster/from-wire.ts
function entryFromWire(entry) {
  const { key, id, value, leader, version, deleted, ttl, ephemeral } = entry;
  const plain = { key, id, value, leader, timestamp: microsOf(entry.timestamp), version };
  if (!deleted && !ttl && !ephemeral)
    return plain;
  return {
    ...plain,
    ...deleted && { deleted },
    ...ttl && { ttlMs: durationMs(ttl) },
    ...ephemeral && { ephemeral }
  };
}
function resultFromWire(response) {
  const { id, version, timestamp } = response;
  return { id, version, timestamp: microsOf(timestamp) };
}
function keyFromWire({ key, oldest, newest }) {
  return { key, oldest: microsOf(oldest), newest: microsOf(newest) };
}
function batchFromWire(response) {
  const { entries, cursor, synced, outage } = response;
  const batch = { entries: entries.map(entryFromWire), cursor, synced };
  if (outage === undefined)
    return batch;
  const code = isErrorCode(outage.code) ? outage.code : "unavailable";
  return { ...batch, error: new HedgerowError(code, outage.message) };
}
function replyFromWire({
  node,
  outcome,
  errorCode = ""
}) {
  if (outcome.case !== "error")
    return { node, data: outcome.value ?? new Uint8Array };
  return { node, error: failureFromWire({ code: errorCode, message: outcome.value }) };
}
function failureFromWire({
  code,
  message
}) {
  return new HedgerowError(isErrorCode(code) ? code : "outcome_unknown", message);
}
function memberFromWire(member) {
  const { name, address, incarnation, release } = member;
  const suspect = member.state === "suspect";
  const state = suspect ? "participant" : member.state;
  const known = { name, address, incarnation: Number(incarnation), state, suspect };
  return { ...known, release: release || undefined, ...member.passive && { passive: true } };
}
function scheduleFromWire(schedule) {
  const { name, cron, timeZone, next, pausedAt, lastSuccess, runs } = schedule;
  const times = {
    next: dateOf(next),
    pausedAt: dateOf(pausedAt),
    lastSuccess: dateOf(lastSuccess)
  };
  const history = { runs: runs.map(runFromWire) };
  return { name, cron, timeZone, ...times, ...history };
}
function runFromWire(run) {
  const { attempt, node, manual } = run;
  return {
    time: new Date(microsOf(run.time) / 1000),
    attempt,
    node,
    began: dateOf(run.began),
    ended: dateOf(run.ended),
    outcome: run.outcome || null,
    error: run.error || null,
    manual,
    ...run.superseded && { superseded: true }
  };
}
function dateOf(timestamp) {
  return timestamp === undefined ? null : new Date(microsOf(timestamp) / 1000);
}

// src/client/cluster/client-keys.ts
class ClientKeys {
  options;
  #client;
  constructor(options) {
    this.options = options;
    this.#client = options.client;
  }
  async put(key, value, options = {}) {
    const { ifVersion, noAppend = false, ttl, ephemeral } = options;
    if (ttl !== undefined || ephemeral === true) {
      const conditions = ifVersion === undefined ? [] : [{ key, version: ifVersion }];
      const transaction = { if: conditions, put: [{ key, value, ttl, ephemeral }] };
      return await this.transact(transaction, options, "put");
    }
    const request = { key, value, ifVersion, noAppend, ...writeFields(options) };
    return resultFromWire(await this.#write(request, this.#client.put, options));
  }
  async transact(transaction, options = {}, what = "transaction") {
    const puts = (transaction.put ?? []).map(({ key, value, ttl, ephemeral = false }) => {
      const duration = ttl === undefined ? undefined : durationFromMs(requireTtl(what, ttl));
      return { key, value, ttl: duration, ephemeral };
    });
    const request = {
      conditions: [...transaction.if ?? []],
      puts,
      deletes: [...transaction.delete ?? []],
      noAppend: options.noAppend ?? false,
      ...writeFields(options)
    };
    if (request.fence === undefined && puts.some(({ ephemeral }) => ephemeral))
      request.fence = fenceOf(await this.options.ephemeralFence(what, callOf(options)));
    return resultFromWire(await this.#write(request, this.#client.transact, options));
  }
  async remove(what, key, options = {}) {
    const request = { key, ifVersion: options.ifVersion, ...writeFields(options) };
    return resultFromWire(await this.#write(request, (...call) => this.#remove(what, ...call), options));
  }
  async removePrefix(what, { prefix, partial }, options = {}) {
    const request = { prefix, partial, ...writeFields(options) };
    return (await this.#write(request, (...call) => this.#remove(what, ...call), options)).count ?? 0;
  }
  async get(key, options = {}) {
    const request = { key, limit: BigInt(options.limit ?? 0) };
    return (await this.#client.get(request, callOf(options))).entries.map(entryFromWire);
  }
  async getPage(key, options = {}) {
    const request = { key, limit: BigInt(options.limit ?? 0), pageToken: options.pageToken ?? "" };
    const { entries, nextPageToken } = await this.#client.get(request, callOf(options));
    return { entries: entries.map(entryFromWire), nextPageToken: nextPageToken || null };
  }
  async keys(options = {}) {
    const page = await this.#client.keys(pageRequest("keys", options), callOf(options));
    return { keys: page.keys.map(keyFromWire), nextPageToken: page.nextPageToken || null };
  }
  async list(options = {}) {
    const request = { ...pageRequest("list", options), renewSnapshot: options[RENEWS_SNAPSHOT] };
    const page = await this.#client.list(request, callOf(options));
    const { entries, cursor, nextPageToken } = page;
    return { entries: entries.map(entryFromWire), cursor, nextPageToken: nextPageToken || null };
  }
  async #remove(what, request, call) {
    return await this.#client[what](request, call);
  }
  async #write(request, send, options) {
    try {
      return await send(request, callOf(options));
    } catch (error) {
      if (request.fence && HedgerowError.is(error, "fenced"))
        this.options.onFenced(request.fence);
      throw error;
    }
  }
}
function callOf({ timeoutMs, signal } = {}) {
  return { ...timeoutMs !== undefined && { timeoutMs }, ...signal && { signal } };
}
function writeFields({ id, directWrite = false, fence }) {
  if (id === "")
    checkEntryId(id);
  return { id: id ?? "", directWrite, fence: fence && fenceOf(fence) };
}
function fenceOf({ name, token }) {
  return { name, token };
}
function pageRequest(what, { prefix = "", limit, pageToken = "" }) {
  if (limit !== undefined && limit < 1)
    throw usageError(`${what}: limit ${limit}: give 1 to 1000`);
  return { prefix, limit: limit ?? 0, pageToken };
}

// src/api/checks/spill-handle.ts
var HANDLE_PREFIX = "hedgerow-spill:";
function isHandle(text) {
  return text.startsWith(HANDLE_PREFIX);
}
function refuseHandle(name, fix) {
  if (isHandle(name))
    throw usageError(`the name of the spill store is a handle: ${fix}`);
}

// src/api/checks/spill.ts
function checkClientSpill(name, limits) {
  checkArguments("spill", { name }, limits, OPTIONS_OF.spill);
  refuseHandle(name, "give it to findSpill");
  for (const [limit, given] of Object.entries(limits ?? {})) {
    if (given !== undefined && !isCount(given))
      throw usageError(`spill: ${limit} ${given}: give a whole number, minimum 0`);
  }
}
function checkReadOptions(options) {
  checkArguments("reader", {}, options, ["from", "signal"]);
  const { from = 0 } = options ?? {};
  if (!isCount(from))
    throw usageError(`from ${from}: give the index of a record`);
}
function isCount(given) {
  return Number.isSafeInteger(given) && given >= 0;
}

// src/runtime/copy-bytes.ts
function checkNotTransferred(what, data) {
  if (data.length > 0 || !("detached" in data.buffer) || !data.buffer.detached)
    return;
  const message = `${what} has no bytes, its buffer was transferred: transfer a copy`;
  throw usageError(message);
}
function copyBytes(what, data) {
  checkNotTransferred(what, data);
  return new Uint8Array(data);
}

// src/api/checks/topics.ts
var utf82 = new TextEncoder;
var LARGE_MESSAGE_FIX = "store it, and publish its key";
function checkTopic(topic) {
  checkName(topic, "topic");
}
function checkTopicMessage(topic, data) {
  checkTopic(topic);
  if (data.length <= MAX_TOPIC_MESSAGE_BYTES)
    return;
  const problem = `message is ${data.length} bytes, the limit is ${MAX_TOPIC_MESSAGE_BYTES}`;
  throw new HedgerowError("too_large", `${problem}: ${LARGE_MESSAGE_FIX}`);
}
function checkPublish(topic, data, options) {
  checkArguments("publish", { topic, data }, options, OPTIONS_OF.call);
  const bytes = typeof data === "string" ? utf82.encode(data) : data;
  checkTopicMessage(topic, bytes);
  return bytes === data ? copyBytes("message", bytes) : bytes;
}
function checkSubscribe(topic, options) {
  checkArguments("subscribe", { topic }, options, OPTIONS_OF.call);
  checkTopic(topic);
}
function checkLoopStart(isClosed, signal) {
  if (!isClosed || signal?.aborted)
    return;
  throw usageError("the subscription is closed, as after leaving its loop: subscribe again");
}

// src/concurrency/call-gate.ts
var MAX_BYTES = 256 * 1024 * 1024;
var SMALL_CALL_BYTES = 1024;
var ONE_CALL = { calls: 1, bytes: 0 };

class CallGate {
  maxCalls;
  maxLargeBytes;
  #count = 0;
  #bytes = 0;
  #idle = null;
  constructor(maxCalls = Infinity, maxLargeBytes = () => Infinity) {
    this.maxCalls = maxCalls;
    this.maxLargeBytes = maxLargeBytes;
  }
  get count() {
    return this.#count;
  }
  enter(load = ONE_CALL) {
    const isFull = this.#count >= this.maxCalls || load.bytes > 0 && this.#bytes >= this.#maxBytesFor(load);
    if (isFull && load.calls > 0)
      throw this.#overloadedError(load);
    this.#count += load.calls;
    this.#bytes += load.bytes;
    return load === ONE_CALL ? this.#leaveOne : () => this.#leave(load);
  }
  async run(work, load) {
    const leave = this.enter(load);
    try {
      return await work();
    } finally {
      leave();
    }
  }
  async* runAll(replies) {
    const leave = this.enter();
    try {
      yield* replies();
    } finally {
      leave();
    }
  }
  drained(clock, boundMs) {
    if (this.#count === 0)
      return Promise.resolve();
    return new Promise((resolve) => {
      const bound = clock.schedule(boundMs, resolve);
      this.#idle = () => {
        bound.cancel();
        resolve();
      };
    });
  }
  #maxBytesFor({ calls, bytes }) {
    return bytes > calls * SMALL_CALL_BYTES ? Math.min(MAX_BYTES, this.maxLargeBytes()) : MAX_BYTES;
  }
  #overloadedError(load) {
    const problem = `${this.#count} calls are in progress here already`;
    const message = this.#count >= this.maxCalls ? `${problem}: try again later, or raise maxCalls (--max-calls)` : `${problem}, with the maximum of ${Math.round(this.#maxBytesFor(load) / 2 ** 20)} MiB: try again later`;
    return new HedgerowError("overloaded", message);
  }
  #leaveOne = () => this.#leave(ONE_CALL);
  #leave({ calls, bytes }) {
    this.#count -= calls;
    this.#bytes -= bytes;
    if (this.#count === 0)
      this.#idle?.();
  }
}

// src/gen/hedgerow/v1/hedgerow_pb.ts
import { enumDesc, fileDesc, messageDesc, serviceDesc } from "@bufbuild/protobuf/codegenv2";
import { file_google_protobuf_duration, file_google_protobuf_timestamp } from "@bufbuild/protobuf/wkt";
var file_hedgerow_v1_hedgerow = /* @__PURE__ */ fileDesc("ChpoZWRnZXJvdy92MS9oZWRnZXJvdy5wcm90bxILaGVkZ2Vyb3cudjEi0gEKDVN0YXR1c1JlcXVlc3QSEwoLYXNrX21lbWJlcnMYASABKAgSGQoMYXNrX2xvZ190aW1lGAIgASgISACIAQESGgoNYXNrX3JlYWRpbmVzcxgDIAEoCEgBiAEBEhoKDWFza19wcm9jZXNzZXMYBCABKAhIAogBARIWCglhc2tfaW5ib3gYBSABKAhIA4gBAUIPCg1fYXNrX2xvZ190aW1lQhAKDl9hc2tfcmVhZGluZXNzQhAKDl9hc2tfcHJvY2Vzc2VzQgwKCl9hc2tfaW5ib3gizAQKDlN0YXR1c1Jlc3BvbnNlEgwKBG5vZGUYASABKAkSDgoGbGVhZGVyGAIgASgJEhEKCWlzX2xlYWRlchgDIAEoCBINCgV0b2tlbhgEIAEoCRIqCgdtZW1iZXJzGAUgAygLMhkuaGVkZ2Vyb3cudjEuTWVtYmVyU3RhdHVzEisKCHNldHRpbmdzGAYgASgLMhkuaGVkZ2Vyb3cudjEuTm9kZVNldHRpbmdzEisKB2NsdXN0ZXIYByABKAsyGi5oZWRnZXJvdy52MS5DbHVzdGVyUmVwb3J0EhIKCmxvZ19mb3JtYXQYCCABKA0SEQoJZ29fbGVhZGVyGAkgASgJEiwKCGxvZ190aW1lGAogASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcBIUCgdwcm9ibGVtGAsgASgJSACIAQESLgoGYXR0YWNoGAwgASgLMhkuaGVkZ2Vyb3cudjEuQXR0YWNoUmVwb3J0SAGIAQESLQoMaGFuZGxlcl9nYXBzGA0gAygLMhcuaGVkZ2Vyb3cudjEuSGFuZGxlckdhcBISCgVzY29wZRgOIAEoCUgCiAEBEi8KB3dvcmtlcnMYDyABKAsyGS5oZWRnZXJvdy52MS5Xb3JrZXJSZXBvcnRIA4gBARIVCghpbmJveF9pZBgQIAEoCUgEiAEBEhQKDHJlc3RvcmVfaG9sZBgRIAEoCEIKCghfcHJvYmxlbUIJCgdfYXR0YWNoQggKBl9zY29wZUIKCghfd29ya2Vyc0ILCglfaW5ib3hfaWQiZQoMV29ya2VyUmVwb3J0EiwKCHByZWZpeGVzGAEgAygLMhouaGVkZ2Vyb3cudjEuUHJlZml4V29ya2VycxInCgljdXRfbGlua3MYAiADKAsyFC5oZWRnZXJvdy52MS5DdXRMaW5rImQKDVByZWZpeFdvcmtlcnMSDgoGcHJlZml4GAEgASgJEi0KCHZlcnNpb25zGAIgAygLMhsuaGVkZ2Vyb3cudjEuVmVyc2lvbldvcmtlcnMSFAoMaGFzX3NpZGVjYXJzGAMgASgIIj8KDlZlcnNpb25Xb3JrZXJzEg8KB3ZlcnNpb24YASABKA0SDQoFY291bnQYAiABKA0SDQoFbmFtZXMYAyADKAkiJgoHQ3V0TGluaxINCgVvd25lchgBIAEoCRIMCgRob21lGAIgASgJIkcKCkhhbmRsZXJHYXASDAoEcm9sZRgBIAEoCRINCgVjYXVzZRgCIAEoCRIPCgdwcm9ibGVtGAMgASgJEgsKA2ZpeBgEIAEoCSKPAQoMQXR0YWNoUmVwb3J0EikKBW5vZGVzGAEgAygLMhouaGVkZ2Vyb3cudjEuTm9kZVByb2Nlc3NlcxIcChRzaGFyZHNfd2l0aG91dF9vd25lchgCIAEoDRIfChJoYXNfc3RhdGVfcHJlZml4ZXMYAyABKAhIAIgBAUIVChNfaGFzX3N0YXRlX3ByZWZpeGVzIvQBCg1Ob2RlUHJvY2Vzc2VzEg8KB2FkZHJlc3MYASABKAkSLQoJcHJvY2Vzc2VzGAIgAygLMhouaGVkZ2Vyb3cudjEuUHJvY2Vzc1N0YXR1cxINCgVlcnJvchgDIAEoCRI+ChRsYXN0X2hhbmRsZXJfZmFpbHVyZRgEIAEoCzIbLmhlZGdlcm93LnYxLkhhbmRsZXJGYWlsdXJlSACIAQESLwoHd29ya2VycxgFIAEoCzIZLmhlZGdlcm93LnYxLldvcmtlclJlcG9ydEgBiAEBQhcKFV9sYXN0X2hhbmRsZXJfZmFpbHVyZUIKCghfd29ya2VycyLPAQoOSGFuZGxlckZhaWx1cmUSDAoEa2luZBgBIAEoCRIPCgdwcm9jZXNzGAIgASgJEg0KBWVycm9yGAMgASgJEiYKA2FnZRgEIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhINCgVjb3VudBgFIAEoBBIQCgNrZXkYBiABKAlIAIgBARIUCgdpc19zdGVwGAcgASgISAGIAQESEgoFYWxhcm0YCCABKAlIAogBAUIGCgRfa2V5QgoKCF9pc19zdGVwQggKBl9hbGFybSI+Cg1Qcm9jZXNzU3RhdHVzEgwKBG5hbWUYASABKAkSDgoGYWN0aXZlGAIgAygJEg8KB3N0YW5kYnkYAyADKAkiNwoNQ2x1c3RlclJlcG9ydBImCgVub2RlcxgBIAMoCzIXLmhlZGdlcm93LnYxLk5vZGVSZXBvcnQihwEKCk5vZGVSZXBvcnQSDwoHYWRkcmVzcxgBIAEoCRItCgljb25kaXRpb24YAiABKAsyGi5oZWRnZXJvdy52MS5Ob2RlQ29uZGl0aW9uEg0KBWVycm9yGAMgASgJEhIKCnJlYWNoZWRfYnkYBCADKAkSFgoOY2xvY2tfYWhlYWRfbXMYBSABKAEizAIKDU5vZGVDb25kaXRpb24SDwoHcmVsZWFzZRgBIAEoCRIOCgZsZWFkZXIYAiABKAkSDwoHbWVtYmVycxgDIAMoCRIPCgdwcm9ibGVtGAQgASgJEjoKCHNldHRpbmdzGAUgAygLMiguaGVkZ2Vyb3cudjEuTm9kZUNvbmRpdGlvbi5TZXR0aW5nc0VudHJ5EioKBmxpbWl0cxgGIAEoCzIaLmhlZGdlcm93LnYxLlByb2Nlc3NMaW1pdHMSEwoLd2FsbF9taWNyb3MYByABKAESIwoEcm9sZRgIIAEoCzIVLmhlZGdlcm93LnYxLk5vZGVSb2xlEhUKDXRva2VuX3Byb2JsZW0YCSABKAkSDgoGc2NvcGVzGAogASgNGi8KDVNldHRpbmdzRW50cnkSCwoDa2V5GAEgASgJEg0KBXZhbHVlGAIgASgJOgI4ASI0CghOb2RlUm9sZRIPCgdwYXNzaXZlGAEgASgIEhcKD2xlYWRlcl9oYW5kbGVycxgCIAMoCSKUAQoNUHJvY2Vzc0xpbWl0cxIaChJtZW1vcnlfbGltaXRfYnl0ZXMYASABKAQSFAoMbWVtb3J5X2J5dGVzGAIgASgEEhIKCnByb2Nlc3NvcnMYAyABKAESEQoJdGhyb3R0bGVkGAQgASgBEhYKDm1heF9vcGVuX2ZpbGVzGAUgASgNEhIKCm9wZW5fZmlsZXMYBiABKA0igQEKDE5vZGVTZXR0aW5ncxINCgVzdG9yZRgBIAEoCRISCgpsb2NrX3RhYmxlGAIgASgJEhEKCWxvY2tfbmFtZRgDIAEoCRIRCglsb2dfdGFibGUYBCABKAkSKAoFbGVhc2UYBSABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24icwoMTWVtYmVyU3RhdHVzEg8KB2FkZHJlc3MYASABKAkSDQoFc3RhdGUYAiABKAkSEwoLaW5jYXJuYXRpb24YAyABKAQSDAoEbmFtZRgEIAEoCRIPCgdyZWxlYXNlGAUgASgJEg8KB3Bhc3NpdmUYBiABKAgiRAoTV2F0Y2hNZW1iZXJzUmVxdWVzdBIZChFwYXJ0aWNpcGFudHNfb25seRgBIAEoCBISCgpoZWFydGJlYXRzGAIgASgIIkIKFFdhdGNoTWVtYmVyc1Jlc3BvbnNlEioKB21lbWJlcnMYASADKAsyGS5oZWRnZXJvdy52MS5NZW1iZXJTdGF0dXMi2QEKClB1dFJlcXVlc3QSCwoDa2V5GAEgASgJEg0KBXZhbHVlGAIgASgJEhEKCW5vX2FwcGVuZBgDIAEoCBIUCgxkaXJlY3Rfd3JpdGUYBCABKAgSCgoCaWQYBSABKAkSFwoKaWZfdmVyc2lvbhgGIAEoCUgAiAEBEiEKBWZlbmNlGAcgASgLMhIuaGVkZ2Vyb3cudjEuRmVuY2USLwoLdmFsaWRfdW50aWwYCCABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wQg0KC19pZl92ZXJzaW9uIiQKBUZlbmNlEgwKBG5hbWUYASABKAkSDQoFdG9rZW4YAiABKAkiWQoLUHV0UmVzcG9uc2USCgoCaWQYASABKAkSLQoJdGltZXN0YW1wGAIgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcBIPCgd2ZXJzaW9uGAMgASgJIqECCg9UcmFuc2FjdFJlcXVlc3QSLQoKY29uZGl0aW9ucxgBIAMoCzIZLmhlZGdlcm93LnYxLktleUNvbmRpdGlvbhIhCgRwdXRzGAIgAygLMhMuaGVkZ2Vyb3cudjEuS2V5UHV0Eg8KB2RlbGV0ZXMYAyADKAkSCgoCaWQYBCABKAkSIQoFZmVuY2UYBSABKAsyEi5oZWRnZXJvdy52MS5GZW5jZRIUCgxkaXJlY3Rfd3JpdGUYBiABKAgSEQoJbm9fYXBwZW5kGAcgASgIEi8KC3ZhbGlkX3VudGlsGAggASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcBIVCghyZXN0b3JlcxgJIAEoCEgAiAEBQgsKCV9yZXN0b3JlcyIsCgxLZXlDb25kaXRpb24SCwoDa2V5GAEgASgJEg8KB3ZlcnNpb24YAiABKAkiXwoGS2V5UHV0EgsKA2tleRgBIAEoCRINCgV2YWx1ZRgCIAEoCRImCgN0dGwYAyABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24SEQoJZXBoZW1lcmFsGAQgASgIIl4KEFRyYW5zYWN0UmVzcG9uc2USCgoCaWQYASABKAkSLQoJdGltZXN0YW1wGAIgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcBIPCgd2ZXJzaW9uGAMgASgJIuwBCg1EZWxldGVSZXF1ZXN0EgsKA2tleRgBIAEoCRIOCgZwcmVmaXgYAiABKAkSCgoCaWQYAyABKAkSFwoKaWZfdmVyc2lvbhgEIAEoCUgAiAEBEiEKBWZlbmNlGAUgASgLMhIuaGVkZ2Vyb3cudjEuRmVuY2USFAoMZGlyZWN0X3dyaXRlGAYgASgIEi8KC3ZhbGlkX3VudGlsGAcgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcBIUCgdwYXJ0aWFsGAggASgISAGIAQFCDQoLX2lmX3ZlcnNpb25CCgoIX3BhcnRpYWwiegoORGVsZXRlUmVzcG9uc2USCgoCaWQYASABKAkSLQoJdGltZXN0YW1wGAIgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcBIPCgd2ZXJzaW9uGAMgASgJEhIKBWNvdW50GAQgASgNSACIAQFCCAoGX2NvdW50IusBCgxQdXJnZVJlcXVlc3QSCwoDa2V5GAEgASgJEg4KBnByZWZpeBgCIAEoCRIKCgJpZBgDIAEoCRIXCgppZl92ZXJzaW9uGAQgASgJSACIAQESIQoFZmVuY2UYBSABKAsyEi5oZWRnZXJvdy52MS5GZW5jZRIUCgxkaXJlY3Rfd3JpdGUYBiABKAgSLwoLdmFsaWRfdW50aWwYByABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wEhQKB3BhcnRpYWwYCCABKAhIAYgBAUINCgtfaWZfdmVyc2lvbkIKCghfcGFydGlhbCJ5Cg1QdXJnZVJlc3BvbnNlEgoKAmlkGAEgASgJEi0KCXRpbWVzdGFtcBgCIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXASDwoHdmVyc2lvbhgDIAEoCRISCgVjb3VudBgEIAEoDUgAiAEBQggKBl9jb3VudCJQCgpHZXRSZXF1ZXN0EgsKA2tleRgBIAEoCRINCgVsaW1pdBgCIAEoAxIXCgpwYWdlX3Rva2VuGAMgASgJSACIAQFCDQoLX3BhZ2VfdG9rZW4iZAoLR2V0UmVzcG9uc2USIwoHZW50cmllcxgBIAMoCzISLmhlZGdlcm93LnYxLkVudHJ5EhwKD25leHRfcGFnZV90b2tlbhgCIAEoCUgAiAEBQhIKEF9uZXh0X3BhZ2VfdG9rZW4iywEKBUVudHJ5EgsKA2tleRgBIAEoCRINCgV2YWx1ZRgCIAEoCRItCgl0aW1lc3RhbXAYAyABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wEgoKAmlkGAQgASgJEg4KBmxlYWRlchgFIAEoCRIPCgd2ZXJzaW9uGAYgASgJEg8KB2RlbGV0ZWQYByABKAgSJgoDdHRsGAggASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uEhEKCWVwaGVtZXJhbBgJIAEoCCJwCgtMaXN0UmVxdWVzdBIOCgZwcmVmaXgYASABKAkSDQoFbGltaXQYAiABKA0SEgoKcGFnZV90b2tlbhgDIAEoCRIbCg5yZW5ld19zbmFwc2hvdBgEIAEoCEgAiAEBQhEKD19yZW5ld19zbmFwc2hvdCJcCgxMaXN0UmVzcG9uc2USIwoHZW50cmllcxgBIAMoCzISLmhlZGdlcm93LnYxLkVudHJ5Eg4KBmN1cnNvchgCIAEoCRIXCg9uZXh0X3BhZ2VfdG9rZW4YAyABKAkiQAoLS2V5c1JlcXVlc3QSDgoGcHJlZml4GAEgASgJEg0KBWxpbWl0GAIgASgNEhIKCnBhZ2VfdG9rZW4YAyABKAkiSwoMS2V5c1Jlc3BvbnNlEiIKBGtleXMYASADKAsyFC5oZWRnZXJvdy52MS5LZXlJbmZvEhcKD25leHRfcGFnZV90b2tlbhgCIAEoCSJuCgdLZXlJbmZvEgsKA2tleRgBIAEoCRIqCgZvbGRlc3QYAiABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wEioKBm5ld2VzdBgDIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXAiGwoLU2VuZFJlcXVlc3QSDAoEZGF0YRgBIAEoDCIcCgxTZW5kUmVzcG9uc2USDAoEZGF0YRgBIAEoDCIbCgxPd25lclJlcXVlc3QSCwoDa2V5GAEgASgJInAKDU93bmVyUmVzcG9uc2USDQoFb3duZXIYASABKAkSDQoFc2hhcmQYAiABKA0SDgoGc2hhcmRzGAMgASgNEgwKBGxvY2sYBCABKAkSDQoFdG9rZW4YBSABKAkSFAoMbWFnbGV2X293bmVyGAYgASgJIlEKElNlbmRUb093bmVyUmVxdWVzdBILCgNrZXkYASABKAkSDAoEZGF0YRgCIAEoDBIUCgdjYWxsZXJzGAMgASgJSACIAQFCCgoIX2NhbGxlcnMiIwoTU2VuZFRvT3duZXJSZXNwb25zZRIMCgRkYXRhGAEgASgMIowBChZTZW5kVG9Pd25lck9uY2VSZXF1ZXN0EgsKA2tleRgBIAEoCRIMCgRkYXRhGAIgASgMEhQKB2NhbGxlcnMYAyABKAlIAIgBARIKCgJpZBgEIAEoCRIpCgZpZF90dGwYBSABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb25CCgoIX2NhbGxlcnMiJwoXU2VuZFRvT3duZXJPbmNlUmVzcG9uc2USDAoEZGF0YRgBIAEoDCJJChBCcm9hZGNhc3RSZXF1ZXN0EgwKBGRhdGEYASABKAwSEQoJc2tpcF9zZWxmGAIgASgIEhQKDG9ubHlfc2VuZF90bxgDIAMoCSJ1ChFCcm9hZGNhc3RSZXNwb25zZRIMCgRub2RlGAEgASgJEg4KBGRhdGEYAiABKAxIABIPCgVlcnJvchgDIAEoCUgAEhcKCmVycm9yX2NvZGUYBCABKAlIAYgBAUIJCgdvdXRjb21lQg0KC19lcnJvcl9jb2RlImAKFVN0cmVhbVRvTGVhZGVyUmVxdWVzdBIOCgRkYXRhGAEgASgMSAASLwoEb3BlbhgCIAEoCzIfLmhlZGdlcm93LnYxLlN0cmVhbVRvTGVhZGVyT3BlbkgAQgYKBHBhcnQihgEKElN0cmVhbVRvTGVhZGVyT3BlbhI/CghtZXRhZGF0YRgBIAMoCzItLmhlZGdlcm93LnYxLlN0cmVhbVRvTGVhZGVyT3Blbi5NZXRhZGF0YUVudHJ5Gi8KDU1ldGFkYXRhRW50cnkSCwoDa2V5GAEgASgJEg0KBXZhbHVlGAIgASgJOgI4ASImChZTdHJlYW1Ub0xlYWRlclJlc3BvbnNlEgwKBGRhdGEYASABKAwiYgoWU3RyZWFtQnJvYWRjYXN0UmVxdWVzdBIOCgRkYXRhGAEgASgMSAASMAoEb3BlbhgCIAEoCzIgLmhlZGdlcm93LnYxLlN0cmVhbUJyb2FkY2FzdE9wZW5IAEIGCgRwYXJ0IrEBChNTdHJlYW1Ccm9hZGNhc3RPcGVuEkAKCG1ldGFkYXRhGAEgAygLMi4uaGVkZ2Vyb3cudjEuU3RyZWFtQnJvYWRjYXN0T3Blbi5NZXRhZGF0YUVudHJ5EhEKCXNraXBfc2VsZhgCIAEoCBIUCgxvbmx5X3NlbmRfdG8YAyADKAkaLwoNTWV0YWRhdGFFbnRyeRILCgNrZXkYASABKAkSDQoFdmFsdWUYAiABKAk6AjgBInEKF1N0cmVhbUJyb2FkY2FzdFJlc3BvbnNlEgwKBG5vZGUYASABKAkSDgoEZGF0YRgCIAEoDEgAEi0KB2ZhaWx1cmUYAyABKAsyGi5oZWRnZXJvdy52MS5TdHJlYW1GYWlsdXJlSABCCQoHb3V0Y29tZSIuCg1TdHJlYW1GYWlsdXJlEgwKBGNvZGUYASABKAkSDwoHbWVzc2FnZRgCIAEoCSIsCglCeXRlQmF0Y2gSDgoGdmFsdWVzGAEgASgMEg8KB29mZnNldHMYAiABKAwi5AEKEU9wZW5TdHJlYW1SZXF1ZXN0Ej4KCG1ldGFkYXRhGAEgAygLMiwuaGVkZ2Vyb3cudjEuT3BlblN0cmVhbVJlcXVlc3QuTWV0YWRhdGFFbnRyeRIrCgdtZW1iZXJzGAIgASgLMhouaGVkZ2Vyb3cudjEuU3RyZWFtTWVtYmVycxIxCg5hY2NlcHRfdGltZW91dBgDIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhovCg1NZXRhZGF0YUVudHJ5EgsKA2tleRgBIAEoCRINCgV2YWx1ZRgCIAEoCToCOAEiOAoNU3RyZWFtTWVtYmVycxIRCglza2lwX3NlbGYYASABKAgSFAoMb25seV9zZW5kX3RvGAIgAygJIlQKEk9wZW5TdHJlYW1SZXNwb25zZRIOCgZzdHJlYW0YASABKAkSGQoRbWF4X21lc3NhZ2VfYnl0ZXMYAiABKA0SEwoLYmF0Y2hfYnl0ZXMYAyABKA0ijQEKEldyaXRlU3RyZWFtUmVxdWVzdBIOCgZzdHJlYW0YASABKAkSEAoIc2VxdWVuY2UYAiABKAQSKAoIbWVzc2FnZXMYAyABKAsyFi5oZWRnZXJvdy52MS5CeXRlQmF0Y2gSCwoDZW5kGAQgASgIEhMKBm9mZmVycxgFIAEoCEgAiAEBQgkKB19vZmZlcnMiWgoTV3JpdGVTdHJlYW1SZXNwb25zZRIQCghhY2NlcHRlZBgBIAEoCBIOCgZjbG9zZWQYAiABKAgSDAoEZnVsbBgDIAEoCBITCgtiYXRjaF9ieXRlcxgEIAEoDSKHAQoRUmVhZFN0cmVhbVJlcXVlc3QSDgoGc3RyZWFtGAEgASgJEhAKCHNlcXVlbmNlGAIgASgEEhUKCHJlY2VpdmVkGAMgASgESACIAQESGgoNb2ZmZXJlZF9ieXRlcxgEIAEoDUgBiAEBQgsKCV9yZWNlaXZlZEIQCg5fb2ZmZXJlZF9ieXRlcyKpAQoSUmVhZFN0cmVhbVJlc3BvbnNlEiYKBXBhcnRzGAEgAygLMhcuaGVkZ2Vyb3cudjEuU3RyZWFtUGFydBILCgNlbmQYAiABKAgSKwoHZmFpbHVyZRgDIAEoCzIaLmhlZGdlcm93LnYxLlN0cmVhbUZhaWx1cmUSDAoEaWRsZRgEIAEoCBIVCg13YW50c19yZWNlaXB0GAUgASgIEgwKBGZ1bGwYBiABKAgiJgoTQXdhaXRTdHJlYW1zUmVxdWVzdBIPCgdzdHJlYW1zGAEgAygJIiUKFEF3YWl0U3RyZWFtc1Jlc3BvbnNlEg0KBXJlYWR5GAEgAygJInEKClN0cmVhbVBhcnQSDAoEbm9kZRgBIAEoCRIoCghtZXNzYWdlcxgCIAEoCzIWLmhlZGdlcm93LnYxLkJ5dGVCYXRjaBIrCgdmYWlsdXJlGAMgASgLMhouaGVkZ2Vyb3cudjEuU3RyZWFtRmFpbHVyZSIkChJDbG9zZVN0cmVhbVJlcXVlc3QSDgoGc3RyZWFtGAEgASgJIhUKE0Nsb3NlU3RyZWFtUmVzcG9uc2UigAEKD1dhdGNoTG9nUmVxdWVzdBILCgNrZXkYASABKAkSFAoHZnJvbV9pZBgCIAEoCUgAiAEBEhIKCmhlYXJ0YmVhdHMYAyABKAgSGQoMbGFzdF92ZXJzaW9uGAQgASgJSAGIAQFCCgoIX2Zyb21faWRCDwoNX2xhc3RfdmVyc2lvbiI1ChBXYXRjaExvZ1Jlc3BvbnNlEiEKBWVudHJ5GAEgASgLMhIuaGVkZ2Vyb3cudjEuRW50cnkiZgoSV2F0Y2hQcmVmaXhSZXF1ZXN0Eg4KBnByZWZpeBgBIAEoCRIOCgZjdXJzb3IYAiABKAkSEgoKaGVhcnRiZWF0cxgDIAEoCBISCgV0aW1lZBgEIAEoCEgAiAEBQggKBl90aW1lZCLDAQoTV2F0Y2hQcmVmaXhSZXNwb25zZRIjCgdlbnRyaWVzGAEgAygLMhIuaGVkZ2Vyb3cudjEuRW50cnkSDgoGY3Vyc29yGAIgASgJEg4KBnN5bmNlZBgDIAEoCBIPCgdwYXJ0aWFsGAQgASgIEioKBm91dGFnZRgFIAEoCzIaLmhlZGdlcm93LnYxLlN0cmVhbUZhaWx1cmUSKgoHZWxhcHNlZBgGIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbiJiCg5QdWJsaXNoUmVxdWVzdBIrCghtZXNzYWdlcxgBIAMoCzIZLmhlZGdlcm93LnYxLlRvcGljTWVzc2FnZRIRCglwdWJsaXNoZXIYAiABKAkSEAoIc2VxdWVuY2UYAyABKAQiKwoMVG9waWNNZXNzYWdlEg0KBXRvcGljGAEgASgJEgwKBGRhdGEYAiABKAwiEQoPUHVibGlzaFJlc3BvbnNlIocBChBTdWJzY3JpYmVSZXF1ZXN0Eg0KBXRvcGljGAEgASgJEhIKCmhlYXJ0YmVhdHMYAiABKAgSFgoJcmVzdW1hYmxlGAMgASgISACIAQESGQoMcmVzdW1lX3Rva2VuGAQgASgJSAGIAQFCDAoKX3Jlc3VtYWJsZUIPCg1fcmVzdW1lX3Rva2VuInwKEVN1YnNjcmliZVJlc3BvbnNlEgsKA2dhcBgBIAEoCBIMCgRkYXRhGAIgAygMEhkKDHJlc3VtZV90b2tlbhgDIAEoCUgAiAEBEhQKB3Jlc3VtZWQYBCABKAhIAYgBAUIPCg1fcmVzdW1lX3Rva2VuQgoKCF9yZXN1bWVkIjYKEFdhdGNoRmVlZFJlcXVlc3QSIgoDYWRkGAEgAygLMhUuaGVkZ2Vyb3cudjEuRmVlZEl0ZW0iqQIKEVdhdGNoRmVlZFJlc3BvbnNlEgsKA2lkcxgBIAMoDRIOCgRmZWVkGAIgASgJSAASLgoGb3BlbmVkGAMgASgLMhwuaGVkZ2Vyb3cudjEuRmVlZEl0ZW1zT3BlbmVkSAASLAoDbG9nGAQgASgLMh0uaGVkZ2Vyb3cudjEuV2F0Y2hMb2dSZXNwb25zZUgAEjIKBnByZWZpeBgFIAEoCzIgLmhlZGdlcm93LnYxLldhdGNoUHJlZml4UmVzcG9uc2VIABIvCgV0b3BpYxgGIAEoCzIeLmhlZGdlcm93LnYxLlN1YnNjcmliZVJlc3BvbnNlSAASKwoHZmFpbHVyZRgHIAEoCzIYLmhlZGdlcm93LnYxLkZlZWRGYWlsdXJlSABCBwoFZXZlbnQiEQoPRmVlZEl0ZW1zT3BlbmVkIkgKC0ZlZWRGYWlsdXJlEg8KB21lc3NhZ2UYASABKAkSKAoGZGV0YWlsGAIgASgLMhguaGVkZ2Vyb3cudjEuRXJyb3JEZXRhaWwisQEKCEZlZWRJdGVtEgoKAmlkGAEgASgNEisKA2xvZxgCIAEoCzIcLmhlZGdlcm93LnYxLldhdGNoTG9nUmVxdWVzdEgAEjEKBnByZWZpeBgDIAEoCzIfLmhlZGdlcm93LnYxLldhdGNoUHJlZml4UmVxdWVzdEgAEi4KBXRvcGljGAQgASgLMh0uaGVkZ2Vyb3cudjEuU3Vic2NyaWJlUmVxdWVzdEgAQgkKB3JlcXVlc3QiVQoRQ2hhbmdlRmVlZFJlcXVlc3QSDAoEZmVlZBgBIAEoCRIiCgNhZGQYAiADKAsyFS5oZWRnZXJvdy52MS5GZWVkSXRlbRIOCgZyZW1vdmUYAyADKA0iFAoSQ2hhbmdlRmVlZFJlc3BvbnNlIrMCChJBY3F1aXJlTG9ja1JlcXVlc3QSDAoEbmFtZRgBIAEoCRIQCghsZWFzZV9tcxgCIAEoDRInCgR3YWl0GAMgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uEg0KBXRva2VuGAQgASgJEikKBndhaXRlZBgFIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhISCgVsYWJlbBgGIAEoCUgAiAEBEhQKB3dhaXRfaWQYByABKAlIAYgBARIbCg5hY3F1aXNpdGlvbl9pZBgIIAEoCUgCiAEBEhkKDG5leHRfd2FpdF9pZBgJIAEoCUgDiAEBQggKBl9sYWJlbEIKCghfd2FpdF9pZEIRCg9fYWNxdWlzaXRpb25faWRCDwoNX25leHRfd2FpdF9pZCJOChNBY3F1aXJlTG9ja1Jlc3BvbnNlEg0KBXRva2VuGAEgASgJEigKBWxlYXNlGAIgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uIjEKElJlbGVhc2VMb2NrUmVxdWVzdBIMCgRuYW1lGAEgASgJEg0KBXRva2VuGAIgASgJIicKE1JlbGVhc2VMb2NrUmVzcG9uc2USEAoIcmVsZWFzZWQYASABKAgi9QEKF0FjcXVpcmVTZW1hcGhvcmVSZXF1ZXN0EgwKBG5hbWUYASABKAkSDQoFbGltaXQYAiABKA0SDQoFb3duZXIYAyABKAkSJwoEd2FpdBgEIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhIMCgRob2xkGAUgASgJEikKBndhaXRlZBgGIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhIUCgd3YWl0X2lkGAcgASgJSACIAQESGQoMbmV4dF93YWl0X2lkGAggASgJSAGIAQFCCgoIX3dhaXRfaWRCDwoNX25leHRfd2FpdF9pZCJTChhBY3F1aXJlU2VtYXBob3JlUmVzcG9uc2USDQoFb3duZXIYASABKAkSKAoFbGVhc2UYAiABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24iUgoXUmVsZWFzZVNlbWFwaG9yZVJlcXVlc3QSDAoEbmFtZRgBIAEoCRINCgVvd25lchgCIAEoCRIRCgRob2xkGAMgASgJSACIAQFCBwoFX2hvbGQiLAoYUmVsZWFzZVNlbWFwaG9yZVJlc3BvbnNlEhAKCHJlbGVhc2VkGAEgASgIIiQKEUNhbmNlbFdhaXRSZXF1ZXN0Eg8KB3dhaXRfaWQYASABKAkiFAoSQ2FuY2VsV2FpdFJlc3BvbnNlIisKDUNsYWltc1JlcXVlc3QSEQoEbmFtZRgBIAEoCUgAiAEBQgcKBV9uYW1lIqgBCg5DbGFpbXNSZXNwb25zZRItCgpsZWFzZV9sZWZ0GAEgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uEicKBWxvY2tzGAIgAygLMhguaGVkZ2Vyb3cudjEuQ2xhaW1TdGF0dXMSLAoKc2VtYXBob3JlcxgDIAMoCzIYLmhlZGdlcm93LnYxLkNsYWltU3RhdHVzEhAKCGxlZnRfb3V0GAQgASgNItcBCgtDbGFpbVN0YXR1cxIMCgRuYW1lGAEgASgJEg0KBWxpbWl0GAIgASgNEiYKB2hvbGRlcnMYAyADKAsyFS5oZWRnZXJvdy52MS5DbGFpbWFudBIMCgRoZWxkGAQgASgNEiYKB3dhaXRlcnMYBSADKAsyFS5oZWRnZXJvdy52MS5DbGFpbWFudBIPCgd3YWl0aW5nGAYgASgNEg0KBXRva2VuGAcgASgJEi0KCmxlYXNlX2xlZnQYCCABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24iwwEKCENsYWltYW50EgwKBG5vZGUYASABKAkSDQoFb3duZXIYAiABKAkSKQoGd2FpdGVkGAMgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uEg0KBWxhYmVsGAQgASgJEikKBXNpbmNlGAUgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcBIPCgdyZXZva2VkGAYgASgIEhYKCXBlcm1pdF9pZBgHIAEoCUgAiAEBQgwKCl9wZXJtaXRfaWQiMAoRUmV2b2tlTG9ja1JlcXVlc3QSDAoEbmFtZRgBIAEoCRINCgV0b2tlbhgCIAEoCSJnChJSZXZva2VMb2NrUmVzcG9uc2USJQoGaG9sZGVyGAEgASgLMhUuaGVkZ2Vyb3cudjEuQ2xhaW1hbnQSKgoHZnJlZV9pbhgCIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbiJYChNSZXZva2VQZXJtaXRSZXF1ZXN0EgwKBG5hbWUYASABKAkSDQoFb3duZXIYAiABKAkSFgoJcGVybWl0X2lkGAMgASgJSACIAQFCDAoKX3Blcm1pdF9pZCJpChRSZXZva2VQZXJtaXRSZXNwb25zZRIlCgZob2xkZXIYASABKAsyFS5oZWRnZXJvdy52MS5DbGFpbWFudBIqCgdmcmVlX2luGAIgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uIiwKD1N0ZXBEb3duUmVxdWVzdBIKCgJ0bxgBIAEoCRINCgV0b2tlbhgCIAEoCSJBChBTdGVwRG93blJlc3BvbnNlEg4KBmZvcm1lchgBIAEoCRIOCgZsZWFkZXIYAiABKAkSDQoFdG9rZW4YAyABKAkiDwoNU2hhcmRzUmVxdWVzdCJJCg5TaGFyZHNSZXNwb25zZRIOCgZzaGFyZHMYASABKA0SJwoGb3duZXJzGAIgAygLMhcuaGVkZ2Vyb3cudjEuU2hhcmRPd25lciItCgpTaGFyZE93bmVyEg8KB2FkZHJlc3MYASABKAkSDgoGc2hhcmRzGAIgAygNIhYKFFN0YXRlUHJlZml4ZXNSZXF1ZXN0ImsKFVN0YXRlUHJlZml4ZXNSZXNwb25zZRIQCghwcmVmaXhlcxgBIAMoCRI0CgdoaXN0b3J5GAIgASgLMh4uaGVkZ2Vyb3cudjEuU3RhdGVIaXN0b3J5VGltZXNIAIgBAUIKCghfaGlzdG9yeSKMAQoRU3RhdGVIaXN0b3J5VGltZXMSRAoMbXNfYnlfcHJlZml4GAEgAygLMi4uaGVkZ2Vyb3cudjEuU3RhdGVIaXN0b3J5VGltZXMuTXNCeVByZWZpeEVudHJ5GjEKD01zQnlQcmVmaXhFbnRyeRILCgNrZXkYASABKAkSDQoFdmFsdWUYAiABKAE6AjgBIpEBChVBZGRTdGF0ZVByZWZpeFJlcXVlc3QSDgoGcHJlZml4GAEgASgJEhQKDHRyaW1faGlzdG9yeRgCIAEoCBIcCg9rZWVwX2hpc3RvcnlfbXMYAyABKAFIAIgBARIUCgdwYXJ0aWFsGAQgASgISAGIAQFCEgoQX2tlZXBfaGlzdG9yeV9tc0IKCghfcGFydGlhbCJZChZBZGRTdGF0ZVByZWZpeFJlc3BvbnNlEg0KBWFkZGVkGAEgASgIEhwKD2tlZXBfaGlzdG9yeV9tcxgCIAEoAUgAiAEBQhIKEF9rZWVwX2hpc3RvcnlfbXMiKgoYUmVtb3ZlU3RhdGVQcmVmaXhSZXF1ZXN0Eg4KBnByZWZpeBgBIAEoCSIbChlSZW1vdmVTdGF0ZVByZWZpeFJlc3BvbnNlIhQKEkFsYXJtQ291bnRzUmVxdWVzdCJTChNBbGFybUNvdW50c1Jlc3BvbnNlEisKCHByZWZpeGVzGAEgAygLMhkuaGVkZ2Vyb3cudjEuUHJlZml4QWxhcm1zEg8KB3BhcnRpYWwYAiABKAgiowEKDFByZWZpeEFsYXJtcxIOCgZwcmVmaXgYASABKAkSDwoHcGVuZGluZxgCIAEoDRIMCgRsYXRlGAMgASgNEg4KBmZhaWxlZBgEIAEoDRIwCgtsYXRlX2NhdXNlcxgFIAMoCzIbLmhlZGdlcm93LnYxLkxhdGVBbGFybUNhdXNlEhUKCHJldHJ5aW5nGAYgASgNSACIAQFCCwoJX3JldHJ5aW5nIkkKDkxhdGVBbGFybUNhdXNlEgwKBHRleHQYASABKAkSDQoFY291bnQYAiABKA0SCwoDa2V5GAMgASgJEg0KBWVycm9yGAQgASgJIooBCg1BbGFybXNSZXF1ZXN0Eg4KBnByZWZpeBgBIAEoCRInCgZwaGFzZXMYAiADKA4yFy5oZWRnZXJvdy52MS5BbGFybVBoYXNlEg0KBWFmdGVyGAMgASgJEg0KBWxpbWl0GAQgASgNEhUKCHJldHJ5aW5nGAUgASgISACIAQFCCwoJX3JldHJ5aW5nIkgKDkFsYXJtc1Jlc3BvbnNlEigKBmFsYXJtcxgBIAMoCzIYLmhlZGdlcm93LnYxLkFsYXJtU3RhdHVzEgwKBG5leHQYAiABKAkiiQIKC0FsYXJtU3RhdHVzEgsKA2tleRgBIAEoCRImCgVwaGFzZRgCIAEoDjIXLmhlZGdlcm93LnYxLkFsYXJtUGhhc2USKAoEdGltZRgDIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXASEAoIYXR0ZW1wdHMYBCABKA0SDQoFZXJyb3IYBSABKAkSEQoEbmFtZRgGIAEoCUgAiAEBEhUKCHJldHJ5aW5nGAcgASgISAGIAQESLgoHcnVubmluZxgIIAEoCzIYLmhlZGdlcm93LnYxLlJ1bm5pbmdTdGVwSAKIAQFCBwoFX25hbWVCCwoJX3JldHJ5aW5nQgoKCF9ydW5uaW5nIlUKElJldHJ5QWxhcm1zUmVxdWVzdBIOCgZwcmVmaXgYASABKAkSDQoFYWZ0ZXIYAiABKAkSFAoHcGFydGlhbBgDIAEoCEgAiAEBQgoKCF9wYXJ0aWFsInAKE1JldHJ5QWxhcm1zUmVzcG9uc2USDwoHcmV0cmllZBgBIAEoDRIMCgRuZXh0GAIgASgJEi4KB3NraXBwZWQYAyABKAsyGC5oZWRnZXJvdy52MS5Ta2lwcGVkS2V5c0gAiAEBQgoKCF9za2lwcGVkIioKC1NraXBwZWRLZXlzEgwKBGtleXMYASADKAkSDQoFZXJyb3IYAiABKAkiHgoPR2V0QWN0b3JSZXF1ZXN0EgsKA2tleRgBIAEoCSLoAgoQR2V0QWN0b3JSZXNwb25zZRIhCgVzdGF0ZRgBIAEoCzISLmhlZGdlcm93LnYxLkVudHJ5EigKBmFsYXJtcxgCIAMoCzIYLmhlZGdlcm93LnYxLkFsYXJtU3RhdHVzEg0KBW93bmVyGAMgASgJEjIKCGRlY2xhcmVkGAQgASgLMhsuaGVkZ2Vyb3cudjEuRGVjbGFyZWRBbGFybXNIAIgBARIpCgdydW5uaW5nGAUgAygLMhguaGVkZ2Vyb3cudjEuUnVubmluZ1N0ZXASLwoKdW5yZXBvcnRlZBgGIAMoCzIbLmhlZGdlcm93LnYxLlVucmVwb3J0ZWROb2RlEioKCHByb2JsZW1zGAcgAygLMhguaGVkZ2Vyb3cudjEuU3RlcFByb2JsZW0SLwoKYWN0aXZpdGllcxgIIAMoCzIbLmhlZGdlcm93LnYxLkFjdGl2aXR5U3RhdHVzQgsKCV9kZWNsYXJlZCKXAgoOQWN0aXZpdHlTdGF0dXMSCwoDa2V5GAEgASgJEgoKAmlkGAIgASgJEgwKBG5hbWUYAyABKAkSDQoFcGhhc2UYBCABKAkSLgoKc3RhcnRfdGltZRgFIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXASKAoEdGltZRgGIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXASEAoIYXR0ZW1wdHMYByABKA0SDQoFZXJyb3IYCCABKAkSEwoLaXNfY2FuY2VsZWQYCSABKAgSDgoGd29ya2VyGAogASgJEg8KB2lzX2xhdGUYCyABKAgSDwoHb3V0Y29tZRgMIAEoCRINCgVjYXVzZRgNIAEoCSIYChZDb3VudEFjdGl2aXRpZXNSZXF1ZXN0IlYKF0NvdW50QWN0aXZpdGllc1Jlc3BvbnNlEioKBW5hbWVzGAEgAygLMhsuaGVkZ2Vyb3cudjEuQWN0aXZpdHlDb3VudHMSDwoHcGFydGlhbBgCIAEoCCKWAgoOQWN0aXZpdHlDb3VudHMSDgoGcHJlZml4GAEgASgJEgwKBG5hbWUYAiABKAkSDwoHd2FpdGluZxgDIAEoDRIPCgdydW5uaW5nGAQgASgNEhAKCHJldHJ5aW5nGAUgASgNEg4KBmVuZGluZxgGIAEoDRIOCgZmYWlsZWQYByABKA0SDAoEbGF0ZRgIIAEoDRITCgtsYXRlX2VuZGluZxgJIAEoDRIPCgd3b3JrZXJzGAogASgNEi8KDGxvbmdlc3Rfd2FpdBgLIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhISCgpsYXRlX2NhdXNlGAwgASgJEhkKEWxhdGVfZW5kaW5nX2NhdXNlGA0gASgJImMKFUxpc3RBY3Rpdml0aWVzUmVxdWVzdBIOCgZwcmVmaXgYASABKAkSDAoEbmFtZRgCIAEoCRIOCgZwaGFzZXMYAyADKAkSDQoFYWZ0ZXIYBCABKAkSDQoFbGltaXQYBSABKA0iVwoWTGlzdEFjdGl2aXRpZXNSZXNwb25zZRIvCgphY3Rpdml0aWVzGAEgAygLMhsuaGVkZ2Vyb3cudjEuQWN0aXZpdHlTdGF0dXMSDAoEbmV4dBgCIAEoCSJWChZSZXRyeUFjdGl2aXRpZXNSZXF1ZXN0Eg4KBnByZWZpeBgBIAEoCRIMCgRuYW1lGAIgASgJEg0KBWFmdGVyGAMgASgJEg8KB3BhcnRpYWwYBCABKAgiOAoXUmV0cnlBY3Rpdml0aWVzUmVzcG9uc2USDwoHcmV0cmllZBgBIAEoDRIMCgRuZXh0GAIgASgJIl0KFUNoYW5nZUFjdGl2aXR5UmVxdWVzdBILCgNrZXkYASABKAkSCgoCaWQYAiABKAkSKwoGYWN0aW9uGAMgASgOMhsuaGVkZ2Vyb3cudjEuQWN0aXZpdHlBY3Rpb24iWAoWQ2hhbmdlQWN0aXZpdHlSZXNwb25zZRIPCgdjaGFuZ2VkGAEgASgIEi0KCGFjdGl2aXR5GAIgASgLMhsuaGVkZ2Vyb3cudjEuQWN0aXZpdHlTdGF0dXMi1AEKGEFjcXVpcmVBY3Rpdml0aWVzUmVxdWVzdBIOCgZ3b3JrZXIYASABKAkSDwoHcHJvY2VzcxgCIAEoCRIQCghzZXF1ZW5jZRgDIAEoDRIYChBmYWlsZWRfc2VxdWVuY2VzGAQgAygNEioKBm9mZmVycxgFIAMoCzIaLmhlZGdlcm93LnYxLkFjdGl2aXR5T2ZmZXISFgoOa25vd25fY2FuY2VsZWQYBiADKAkSJwoEd2FpdBgHIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbiJiCg1BY3Rpdml0eU9mZmVyEg4KBnByZWZpeBgBIAEoCRIvCgdoYW5kbGVyGAIgASgLMh4uaGVkZ2Vyb3cudjEuTmFtZWRBbGFybUhhbmRsZXISEAoIY2FwYWNpdHkYAyABKA0itAEKGUFjcXVpcmVBY3Rpdml0aWVzUmVzcG9uc2USLgoIYXR0ZW1wdHMYASADKAsyHC5oZWRnZXJvdy52MS5BY3Rpdml0eUF0dGVtcHQSEAoIY2FuY2VsZWQYAiADKAkSKAoFbGVhc2UYAyABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24SKwoIaGVsZF9mb3IYBCABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24ioAEKD0FjdGl2aXR5QXR0ZW1wdBIOCgZwcmVmaXgYASABKAkSCwoDa2V5GAIgASgJEgoKAmlkGAMgASgJEgwKBG5hbWUYBCABKAkSDQoFaW5wdXQYBSABKAkSDwoHYXR0ZW1wdBgGIAEoDRIhCgVmZW5jZRgHIAEoCzISLmhlZGdlcm93LnYxLkZlbmNlEhMKC3RyYWNlcGFyZW50GAggASgJIkkKF0ZpbmlzaEFjdGl2aXRpZXNSZXF1ZXN0Ei4KCGF0dGVtcHRzGAEgAygLMhwuaGVkZ2Vyb3cudjEuRmluaXNoZWRBdHRlbXB0IuMBCg9GaW5pc2hlZEF0dGVtcHQSDgoGcHJlZml4GAEgASgJEgsKA2tleRgCIAEoCRIKCgJpZBgDIAEoCRINCgV0b2tlbhgEIAEoCRIQCgZyZXN1bHQYBSABKAlIABIRCgdmYWlsdXJlGAYgASgJSAASKwoJcmVqZWN0aW9uGAcgASgLMhYuaGVkZ2Vyb3cudjEuUmVqZWN0aW9uSAASFQoLaW50ZXJydXB0ZWQYCCABKAhIABIRCgdyZWZ1c2VkGAkgASgISAASEQoHY3Jhc2hlZBgKIAEoCEgAQgkKB291dGNvbWUiGgoYRmluaXNoQWN0aXZpdGllc1Jlc3BvbnNlIuQCCgtSdW5uaW5nU3RlcBILCgNrZXkYASABKAkSDAoEa2luZBgCIAEoCRIMCgRuYW1lGAMgASgJEg0KBXN0YWdlGAQgASgJEg4KBndvcmtlchgFIAEoCRINCgVvd25lchgGIAEoCRImCgNhZ2UYByABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24SFQoNd2FpdGluZ19jYWxscxgIIAEoDRIUCgxpc19hYmFuZG9uZWQYCSABKAgSEgoKZGVwbG95bWVudBgKIAEoCRIKCgJpZBgLIAEoCRIqCgd0aW1lb3V0GAwgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uEiwKCXN0YWdlX2FnZRgNIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhIvCgxsb25nZXN0X3dhaXQYDiABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24iQQoOVW5yZXBvcnRlZE5vZGUSDwoHYWRkcmVzcxgBIAEoCRINCgVjYXVzZRgCIAEoCRIPCgdpc19sb3N0GAMgASgIIjgKF0xpc3RSdW5uaW5nU3RlcHNSZXF1ZXN0Eg4KBnByZWZpeBgBIAEoCRINCgVsaW1pdBgCIAEoDSLeAQoYTGlzdFJ1bm5pbmdTdGVwc1Jlc3BvbnNlEicKBXN0ZXBzGAEgAygLMhguaGVkZ2Vyb3cudjEuUnVubmluZ1N0ZXASDQoFY291bnQYAiABKA0SLQoMZnVsbF93b3JrZXJzGAMgAygLMhcuaGVkZ2Vyb3cudjEuRnVsbFdvcmtlchIvCgp1bnJlcG9ydGVkGAQgAygLMhsuaGVkZ2Vyb3cudjEuVW5yZXBvcnRlZE5vZGUSKgoIcHJvYmxlbXMYBSADKAsyGC5oZWRnZXJvdy52MS5TdGVwUHJvYmxlbSJoCgtTdGVwUHJvYmxlbRIMCgRraW5kGAEgASgJEgsKA2tleRgCIAEoCRIPCgdwcm9ibGVtGAMgASgJEgsKA2ZpeBgEIAEoCRISCgppc193YXJuaW5nGAUgASgIEgwKBG5vZGUYBiABKAkilgEKCkZ1bGxXb3JrZXISDAoEbmFtZRgBIAEoCRIQCghjYXBhY2l0eRgCIAEoDRIRCglhYmFuZG9uZWQYAyABKA0SKAoGb2xkZXN0GAQgASgLMhguaGVkZ2Vyb3cudjEuUnVubmluZ1N0ZXASKwoIZnVsbF9mb3IYBSABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24iHwoORGVjbGFyZWRBbGFybXMSDQoFbmFtZXMYASADKAkinwEKEkNoYW5nZUFsYXJtUmVxdWVzdBILCgNrZXkYASABKAkSDAoEbmFtZRgCIAEoCRIPCgVyZXRyeRgDIAEoCEgAEikKA3NldBgEIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXBIABIQCgZjYW5jZWwYBSABKAhIABIPCgJpZBgGIAEoCUgBiAEBQggKBmNoYW5nZUIFCgNfaWQiigEKE0NoYW5nZUFsYXJtUmVzcG9uc2USDwoHY2hhbmdlZBgBIAEoCBINCgVmaXJlZBgCIAEoCBIqCghwcmV2aW91cxgDIAEoCzIYLmhlZGdlcm93LnYxLkFsYXJtU3RhdHVzEicKBWFsYXJtGAQgASgLMhguaGVkZ2Vyb3cudjEuQWxhcm1TdGF0dXMicwoRRXJhc2VBY3RvclJlcXVlc3QSCwoDa2V5GAEgASgJEhQKB2NhbGxlcnMYAiABKAlIAIgBARIvCgt2YWxpZF91bnRpbBgDIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXBCCgoIX2NhbGxlcnMitgEKEkVyYXNlQWN0b3JSZXNwb25zZRIRCgloYWRfc3RhdGUYASABKAgSDgoGYWxhcm1zGAIgASgNEgsKA2lkcxgDIAEoDRIZCgxxdWV1ZWRfY2FsbHMYBCABKA1IAIgBARISCgVmb3VuZBgFIAEoCEgBiAEBEhcKCmFjdGl2aXRpZXMYBiABKA1IAogBAUIPCg1fcXVldWVkX2NhbGxzQggKBl9mb3VuZEINCgtfYWN0aXZpdGllcyISChBTY2hlZHVsZXNSZXF1ZXN0IkMKEVNjaGVkdWxlc1Jlc3BvbnNlEi4KCXNjaGVkdWxlcxgBIAMoCzIbLmhlZGdlcm93LnYxLlNjaGVkdWxlU3RhdHVzIpgCCg5TY2hlZHVsZVN0YXR1cxIMCgRuYW1lGAEgASgJEgwKBGNyb24YAiABKAkSEQoJdGltZV96b25lGAMgASgJEigKBG5leHQYBCABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wEjAKDGxhc3Rfc3VjY2VzcxgFIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXASJAoEcnVucxgGIAMoCzIWLmhlZGdlcm93LnYxLlJ1blN0YXR1cxIyCglwYXVzZWRfYXQYCCABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wSACIAQFCDAoKX3BhdXNlZF9hdEoECAcQCFINbGVnYWN5X2hvbGRlciKCAgoJUnVuU3RhdHVzEigKBHRpbWUYASABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wEg8KB2F0dGVtcHQYAiABKA0SDAoEbm9kZRgDIAEoCRIpCgViZWdhbhgEIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXASKQoFZW5kZWQYBSABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wEg8KB291dGNvbWUYBiABKAkSDQoFZXJyb3IYByABKAkSDgoGbWFudWFsGAggASgIEhcKCnN1cGVyc2VkZWQYCSABKAhIAIgBAUINCgtfc3VwZXJzZWRlZCIjChNTY2hlZHVsZVJ1bnNSZXF1ZXN0EgwKBG5hbWUYASABKAkiPAoUU2NoZWR1bGVSdW5zUmVzcG9uc2USJAoEcnVucxgBIAMoCzIWLmhlZGdlcm93LnYxLlJ1blN0YXR1cyI6ChJSdW5TY2hlZHVsZVJlcXVlc3QSDAoEbmFtZRgBIAEoCRIPCgJpZBgCIAEoCUgAiAEBQgUKA19pZCI6ChNSdW5TY2hlZHVsZVJlc3BvbnNlEiMKA3J1bhgBIAEoCzIWLmhlZGdlcm93LnYxLlJ1blN0YXR1cyJiChBSZXBlYXRSdW5SZXF1ZXN0EgwKBG5hbWUYASABKAkSKAoEdGltZRgCIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXASDwoCaWQYAyABKAlIAIgBAUIFCgNfaWQiOAoRUmVwZWF0UnVuUmVzcG9uc2USIwoDcnVuGAEgASgLMhYuaGVkZ2Vyb3cudjEuUnVuU3RhdHVzIhgKFlNoYXJlZFNjaGVkdWxlc1JlcXVlc3QiSQoXU2hhcmVkU2NoZWR1bGVzUmVzcG9uc2USLgoJc2NoZWR1bGVzGAEgAygLMhsuaGVkZ2Vyb3cudjEuU2hhcmVkU2NoZWR1bGUiMAoOU2hhcmVkU2NoZWR1bGUSDAoEbmFtZRgBIAEoCRIQCghjbHVzdGVycxgCIAMoCSIkChRQYXVzZVNjaGVkdWxlUmVxdWVzdBIMCgRuYW1lGAEgASgJIkYKFVBhdXNlU2NoZWR1bGVSZXNwb25zZRItCghzY2hlZHVsZRgBIAEoCzIbLmhlZGdlcm93LnYxLlNjaGVkdWxlU3RhdHVzIiUKFVJlc3VtZVNjaGVkdWxlUmVxdWVzdBIMCgRuYW1lGAEgASgJIkcKFlJlc3VtZVNjaGVkdWxlUmVzcG9uc2USLQoIc2NoZWR1bGUYASABKAsyGy5oZWRnZXJvdy52MS5TY2hlZHVsZVN0YXR1cyIlChVEZWxldGVTY2hlZHVsZVJlcXVlc3QSDAoEbmFtZRgBIAEoCSIYChZEZWxldGVTY2hlZHVsZVJlc3BvbnNlIoQDChFBY3F1aXJlUnVuUmVxdWVzdBIMCgRuYW1lGAEgASgJEgwKBGNyb24YAiABKAkSEQoJdGltZV96b25lGAMgASgJEhAKCGF0dGVtcHRzGAQgASgNEg8KB3JldHJpZXMYBSABKA0SKgoHdGltZW91dBgGIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhIVCghjYXRjaF91cBgHIAEoCEgAiAEBEg4KBndvcmtlchgIIAEoCRInCgR3YWl0GAkgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uEhAKCGRlY2xhcmVkGAogASgIEhQKB3dhaXRfaWQYCyABKAlIAYgBARIbCg5hY3F1aXNpdGlvbl9pZBgMIAEoCUgCiAEBEhwKD2lzX3Byb2Nlc3Nfem9uZRgNIAEoCEgDiAEBQgsKCV9jYXRjaF91cEIKCghfd2FpdF9pZEIRCg9fYWNxdWlzaXRpb25faWRCEgoQX2lzX3Byb2Nlc3Nfem9uZSKoAQoSQWNxdWlyZVJ1blJlc3BvbnNlEiMKA3J1bhgBIAEoCzIWLmhlZGdlcm93LnYxLlJ1blN0YXR1cxIMCgRsb2NrGAIgASgJEg0KBXRva2VuGAMgASgJEigKBWxlYXNlGAQgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uEhAKCGRlY2xhcmVkGAUgASgIEhQKDG92ZXJydWxlZF9ieRgGIAEoCSJFChBBd2FpdFJ1bnNSZXF1ZXN0EjEKCXNjaGVkdWxlcxgBIAMoCzIeLmhlZGdlcm93LnYxLkFjcXVpcmVSdW5SZXF1ZXN0IiAKEUF3YWl0UnVuc1Jlc3BvbnNlEgsKA2R1ZRgBIAMoDSJUCg9SZW5ld1J1blJlcXVlc3QSDAoEbmFtZRgBIAEoCRINCgV0b2tlbhgCIAEoCRIWCglvd25fdGltZXIYAyABKAhIAIgBAUIMCgpfb3duX3RpbWVyIk8KEFJlbmV3UnVuUmVzcG9uc2USKAoFbGVhc2UYASABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24SEQoJdGltZWRfb3V0GAIgASgIIj4KEFJlbmV3UnVuc1JlcXVlc3QSKgoEcnVucxgBIAMoCzIcLmhlZGdlcm93LnYxLlJlbmV3UnVuUmVxdWVzdCI+ChFSZW5ld1J1bnNSZXNwb25zZRIpCghyZW5ld2FscxgBIAMoCzIXLmhlZGdlcm93LnYxLlJ1blJlbmV3YWwiZgoKUnVuUmVuZXdhbBIoCgVsZWFzZRgBIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhIRCgl0aW1lZF9vdXQYAiABKAgSDAoEbG9zdBgDIAEoCBINCgVlcnJvchgEIAEoCSJ1ChBGaW5pc2hSdW5SZXF1ZXN0EgwKBG5hbWUYASABKAkSDQoFdG9rZW4YAiABKAkSDwoHb3V0Y29tZRgDIAEoCRINCgVlcnJvchgEIAEoCRIWCglvd25fdGltZXIYBSABKAhIAIgBAUIMCgpfb3duX3RpbWVyIjgKEUZpbmlzaFJ1blJlc3BvbnNlEiMKA3J1bhgBIAEoCzIWLmhlZGdlcm93LnYxLlJ1blN0YXR1cyJcChFTcGlsbFdyaXRlUmVxdWVzdBIMCgRuYW1lGAEgASgJEigKBmxpbWl0cxgCIAEoCzIYLmhlZGdlcm93LnYxLlNwaWxsTGltaXRzEg8KB3JlY29yZHMYAyADKAwijAEKC1NwaWxsTGltaXRzEhkKDG1lbW9yeV9ieXRlcxgBIAEoBEgAiAEBEhcKCmRpc2tfYnl0ZXMYAiABKARIAYgBARIpCgZleHBpcnkYAyABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb25CDwoNX21lbW9yeV9ieXRlc0INCgtfZGlza19ieXRlcyJfChJTcGlsbFdyaXRlUmVzcG9uc2USDwoHcmVjb3JkcxgBIAEoBBInCgVzdG9yZRgCIAEoCzIYLmhlZGdlcm93LnYxLlNwaWxsU3RhdHVzEg8KB2NyZWF0ZWQYAyABKAgi9wMKC1NwaWxsU3RhdHVzEg8KB3JlY29yZHMYASABKAQSDQoFYnl0ZXMYAiABKAQSLAoMbG9jYWxfbWVtb3J5GAMgASgLMhYuaGVkZ2Vyb3cudjEuU3BpbGxUaWVyEioKCmxvY2FsX2Rpc2sYBCABKAsyFi5oZWRnZXJvdy52MS5TcGlsbFRpZXISLQoNcmVtb3RlX21lbW9yeRgFIAEoCzIWLmhlZGdlcm93LnYxLlNwaWxsVGllchIrCgtyZW1vdGVfZGlzaxgGIAEoCzIWLmhlZGdlcm93LnYxLlNwaWxsVGllchIMCgRuYW1lGAcgASgJEigKBmxpbWl0cxgIIAEoCzIYLmhlZGdlcm93LnYxLlNwaWxsTGltaXRzEhIKCnJlZmVyZW5jZXMYCSABKA0SDAoEbG9zdBgKIAEoBBIUCgxvdXRfb2ZfcmVhY2gYCyABKAQSEwoGaGFuZGxlGAwgASgJSACIAQESHQoQbWF4X3JlY29yZF9ieXRlcxgNIAEoDUgBiAEBEhgKC21lbW9yeV91c2VkGA4gASgESAKIAQESFgoJZGlza191c2VkGA8gASgESAOIAQFCCQoHX2hhbmRsZUITChFfbWF4X3JlY29yZF9ieXRlc0IOCgxfbWVtb3J5X3VzZWRCDAoKX2Rpc2tfdXNlZCJPCglTcGlsbFRpZXISDwoHcmVjb3JkcxgBIAEoBBINCgVieXRlcxgCIAEoBBIVCghzZWdtZW50cxgDIAEoDUgAiAEBQgsKCV9zZWdtZW50cyIuChBTcGlsbFJlYWRSZXF1ZXN0EgwKBG5hbWUYASABKAkSDAoEZnJvbRgCIAEoBCIzChFTcGlsbFJlYWRSZXNwb25zZRINCgVmaXJzdBgBIAEoBBIPCgdyZWNvcmRzGAIgAygMIiEKEVNwaWxsQ2xvc2VSZXF1ZXN0EgwKBG5hbWUYASABKAkiFAoSU3BpbGxDbG9zZVJlc3BvbnNlIiEKEVNwaWxsU3RhdHNSZXF1ZXN0EgwKBG5hbWUYASABKAkiPgoSU3BpbGxTdGF0c1Jlc3BvbnNlEigKBnN0b3JlcxgBIAMoCzIYLmhlZGdlcm93LnYxLlNwaWxsU3RhdHVzIkoKEFNwaWxsT3BlblJlcXVlc3QSDAoEbmFtZRgBIAEoCRIoCgZsaW1pdHMYAiABKAsyGC5oZWRnZXJvdy52MS5TcGlsbExpbWl0cyI8ChFTcGlsbE9wZW5SZXNwb25zZRInCgVzdG9yZRgBIAEoCzIYLmhlZGdlcm93LnYxLlNwaWxsU3RhdHVzIiEKEFNwaWxsRmluZFJlcXVlc3QSDQoFc3RvcmUYASABKAkiPAoRU3BpbGxGaW5kUmVzcG9uc2USJwoFc3RvcmUYASABKAsyGC5oZWRnZXJvdy52MS5TcGlsbFN0YXR1cyJsChJTcGlsbEFwcGVuZFJlcXVlc3QSDgoGaGFuZGxlGAEgASgJEg4KBndyaXRlchgCIAEoBBINCgVmaXJzdBgDIAEoBBInCgdyZWNvcmRzGAQgASgLMhYuaGVkZ2Vyb3cudjEuQnl0ZUJhdGNoIiUKE1NwaWxsQXBwZW5kUmVzcG9uc2USDgoGd3JpdGVyGAEgASgEIkkKEVNwaWxsRmV0Y2hSZXF1ZXN0Eg4KBmhhbmRsZRgBIAEoCRIMCgRmcm9tGAIgASgEEg8KAnRvGAMgASgESACIAQFCBQoDX3RvIkkKElNwaWxsRmV0Y2hSZXNwb25zZRInCgdyZWNvcmRzGAEgASgLMhYuaGVkZ2Vyb3cudjEuQnl0ZUJhdGNoEgoKAnRvGAIgASgEIiIKEFNwaWxsRnJlZVJlcXVlc3QSDgoGaGFuZGxlGAEgASgJIhMKEVNwaWxsRnJlZVJlc3BvbnNlIjwKEUJhdGNoUmVhZHNSZXF1ZXN0EicKBWNhbGxzGAEgAygLMhguaGVkZ2Vyb3cudjEuQmF0Y2hlZENhbGwiQQoSQmF0Y2hSZWFkc1Jlc3BvbnNlEisKB3Jlc3VsdHMYASADKAsyGi5oZWRnZXJvdy52MS5CYXRjaGVkUmVzdWx0Ij0KEkJhdGNoV3JpdGVzUmVxdWVzdBInCgVjYWxscxgBIAMoCzIYLmhlZGdlcm93LnYxLkJhdGNoZWRDYWxsIkIKE0JhdGNoV3JpdGVzUmVzcG9uc2USKwoHcmVzdWx0cxgBIAMoCzIaLmhlZGdlcm93LnYxLkJhdGNoZWRSZXN1bHQiPQoSQmF0Y2hDbGFpbXNSZXF1ZXN0EicKBWNhbGxzGAEgAygLMhguaGVkZ2Vyb3cudjEuQmF0Y2hlZENhbGwiQgoTQmF0Y2hDbGFpbXNSZXNwb25zZRIrCgdyZXN1bHRzGAEgAygLMhouaGVkZ2Vyb3cudjEuQmF0Y2hlZFJlc3VsdCJ7ChJSZW5ld0NsYWltc1JlcXVlc3QSLgoFbG9ja3MYASADKAsyHy5oZWRnZXJvdy52MS5BY3F1aXJlTG9ja1JlcXVlc3QSNQoHcGVybWl0cxgCIAMoCzIkLmhlZGdlcm93LnYxLkFjcXVpcmVTZW1hcGhvcmVSZXF1ZXN0InIKE1JlbmV3Q2xhaW1zUmVzcG9uc2USKAoFbGVhc2UYASABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24SEgoKc2VuZF9hbG9uZRgCIAMoDRIOCgZmYWlsZWQYAyADKA0SDQoFZXJyb3IYBCABKAkijQEKC0JhdGNoZWRDYWxsEg4KBm1ldGhvZBgBIAEoCRIPCgdyZXF1ZXN0GAIgASgMEhIKCnRpbWVvdXRfbXMYAyABKA0SEwoLdHJhY2VwYXJlbnQYBCABKAkSEgoKdHJhY2VzdGF0ZRgFIAEoCRIUCgd3YWl0X2lkGAYgASgJSACIAQFCCgoIX3dhaXRfaWQifwoNQmF0Y2hlZFJlc3VsdBINCgVpbmRleBgBIAEoDRISCghyZXNwb25zZRgCIAEoDEgAEioKBWVycm9yGAMgASgLMhkuaGVkZ2Vyb3cudjEuQmF0Y2hlZEVycm9ySAASFAoKc2VuZF9hbG9uZRgEIAEoCEgAQgkKB291dGNvbWUiWQoMQmF0Y2hlZEVycm9yEg4KBnN0YXR1cxgBIAEoDRIPCgdtZXNzYWdlGAIgASgJEigKBmRldGFpbBgDIAEoCzIYLmhlZGdlcm93LnYxLkVycm9yRGV0YWlsItwBCg1BdHRhY2hSZXF1ZXN0Eg8KB3Byb2Nlc3MYASABKAkSMgoOc3RhdGVfaGFuZGxlcnMYAiABKAsyGi5oZWRnZXJvdy52MS5TdGF0ZUhhbmRsZXJzEhwKD2FsbG93c191bnNlcnZlZBgDIAEoCEgAiAEBEhoKDWtub3dzX3dvcmtlcnMYBCABKAhIAYgBARIXCgp3YXNfd29ya2VyGAUgASgISAKIAQFCEgoQX2FsbG93c191bnNlcnZlZEIQCg5fa25vd3Nfd29ya2Vyc0INCgtfd2FzX3dvcmtlciI8Cg1TdGF0ZUhhbmRsZXJzEisKCGhhbmRsZXJzGAEgAygLMhkuaGVkZ2Vyb3cudjEuU3RhdGVIYW5kbGVyIu0CCgxTdGF0ZUhhbmRsZXISDgoGcHJlZml4GAEgASgJEhUKDWhhbmRsZXNfYWxhcm0YAiABKAgSGAoQYWxhcm1fdGltZW91dF9tcxgDIAEoDRIUCgd2ZXJzaW9uGAQgASgNSACIAQESIgoVbWF4X2NvbmN1cnJlbnRfYWxhcm1zGAUgASgNSAGIAQESNQoMbmFtZWRfYWxhcm1zGAYgASgLMh8uaGVkZ2Vyb3cudjEuTmFtZWRBbGFybUhhbmRsZXJzEhgKC21heF90aHJlYWRzGAcgASgNSAKIAQESKQoHbWV0aG9kcxgIIAEoCzIYLmhlZGdlcm93LnYxLk1ldGhvZE5hbWVzEjAKCmFjdGl2aXRpZXMYCSADKAsyHC5oZWRnZXJvdy52MS5BY3Rpdml0eUhhbmRsZXJCCgoIX3ZlcnNpb25CGAoWX21heF9jb25jdXJyZW50X2FsYXJtc0IOCgxfbWF4X3RocmVhZHMiRQoPQWN0aXZpdHlIYW5kbGVyEgwKBG5hbWUYASABKAkSEAoIaGFzX2RvbmUYAiABKAgSEgoKaGFzX2ZhaWxlZBgDIAEoCCIcCgtNZXRob2ROYW1lcxINCgVuYW1lcxgBIAMoCSJGChJOYW1lZEFsYXJtSGFuZGxlcnMSMAoIaGFuZGxlcnMYASADKAsyHi5oZWRnZXJvdy52MS5OYW1lZEFsYXJtSGFuZGxlciLRAQoRTmFtZWRBbGFybUhhbmRsZXISDAoEbmFtZRgBIAEoCRIVCghhdHRlbXB0cxgCIAEoDUgAiAEBEhsKDmZpcnN0X3BhdXNlX21zGAMgASgNSAGIAQESHQoQbG9uZ2VzdF9wYXVzZV9tcxgEIAEoDUgCiAEBEhcKCnRpbWVvdXRfbXMYBSABKA1IA4gBAUILCglfYXR0ZW1wdHNCEQoPX2ZpcnN0X3BhdXNlX21zQhMKEV9sb25nZXN0X3BhdXNlX21zQg0KC190aW1lb3V0X21zIrcDCg5BdHRhY2hSZXNwb25zZRISCgphdHRhY2htZW50GAEgASgJEgwKBG5vZGUYAiABKAkSDAoEbmFtZRgDIAEoCRIoCgVsZWFzZRgEIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhITCgtsZWFkZXJfbG9jaxgFIAEoCRIOCgZzaGFyZHMYBiABKA0SGQoRc2hhcmRfbG9ja19wcmVmaXgYByABKAkSGQoRbWF4X21lc3NhZ2VfYnl0ZXMYCCABKA0SFwoKcnVuc19zdGVwcxgJIAEoCEgAiAEBEiIKFWNoZWNrc19zdGF0ZV92ZXJzaW9ucxgKIAEoCEgBiAEBEhsKDnJlbGF5c19zdHJlYW1zGAsgASgISAKIAQESHgoRcnVuc19uYW1lZF9hbGFybXMYDCABKAhIA4gBARIWCglpc193b3JrZXIYDSABKAhIBIgBAUINCgtfcnVuc19zdGVwc0IYChZfY2hlY2tzX3N0YXRlX3ZlcnNpb25zQhEKD19yZWxheXNfc3RyZWFtc0IUChJfcnVuc19uYW1lZF9hbGFybXNCDAoKX2lzX3dvcmtlciLcAgoWUmVuZXdBdHRhY2htZW50UmVxdWVzdBISCgphdHRhY2htZW50GAEgASgJEhAKCHNlcXVlbmNlGAIgASgEEg8KB2FwcGxpZWQYAyABKAQSIwoGaW5fdXNlGAQgASgLMhMuaGVkZ2Vyb3cudjEuR3JhbnRzEigKBXJvbGVzGAUgASgLMhkuaGVkZ2Vyb3cudjEuUHJvY2Vzc1JvbGVzEjAKDXRhc2tfZmFpbHVyZXMYBiABKAsyGS5oZWRnZXJvdy52MS5UYXNrRmFpbHVyZXMSUgoQZWFybGllcl9oYW5kbGVycxgHIAMoCzI4LmhlZGdlcm93LnYxLlJlbmV3QXR0YWNobWVudFJlcXVlc3QuRWFybGllckhhbmRsZXJzRW50cnkaNgoURWFybGllckhhbmRsZXJzRW50cnkSCwoDa2V5GAEgASgJEg0KBXZhbHVlGAIgASgNOgI4ASJZCgxUYXNrRmFpbHVyZXMSDgoGbGVhZGVyGAEgASgEEg0KBW93bmVyGAIgASgEEgwKBGxvY2sYAyABKAQSHAoUbGVhZGVyX2tlZXBzX2ZhaWxpbmcYBCABKAgilAIKF1JlbmV3QXR0YWNobWVudFJlc3BvbnNlEiEKBGhlbGQYASABKAsyEy5oZWRnZXJvdy52MS5HcmFudHMSLwoMbGVhZGVyX2xlYXNlGAIgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uEi8KDHNoYXJkc19sZWFzZRgDIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhIuCgtyZW5ld19hZnRlchgEIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhIOCgZsZWFkZXIYBSABKAkSFQoIdW5zZXJ2ZWQYBiABKAlIAIgBARIQCghjYW5jZWxlZBgHIAMoBEILCglfdW5zZXJ2ZWQijgEKBkdyYW50cxIUCgxsZWFkZXJfdG9rZW4YASABKAkSOgoMc2hhcmRfdG9rZW5zGAIgAygLMiQuaGVkZ2Vyb3cudjEuR3JhbnRzLlNoYXJkVG9rZW5zRW50cnkaMgoQU2hhcmRUb2tlbnNFbnRyeRILCgNrZXkYASABKA0SDQoFdmFsdWUYAiABKAk6AjgBIpcCCgxQcm9jZXNzUm9sZXMSDQoFbGVhZHMYASABKAgSDAoEb3ducxgCIAEoCBIUCgxoYW5kbGVzX3NlbmQYAyABKAgSGQoRaGFuZGxlc19icm9hZGNhc3QYBCABKAgSEwoLaGFuZGxlc19rZXkYBSABKAgSHAoPaGFzX2xlYWRlcl90YXNrGAYgASgISACIAQESGwoOaGFuZGxlc19zdHJlYW0YByABKAhIAYgBARIlChhoYW5kbGVzX3N0cmVhbV9icm9hZGNhc3QYCCABKAhIAogBAUISChBfaGFzX2xlYWRlcl90YXNrQhEKD19oYW5kbGVzX3N0cmVhbUIbChlfaGFuZGxlc19zdHJlYW1fYnJvYWRjYXN0IlAKFldhdGNoQXR0YWNobWVudFJlcXVlc3QSEgoKYXR0YWNobWVudBgBIAEoCRIQCghyZWNlaXZlZBgCIAEoBBIQCghzZXF1ZW5jZRgDIAEoBCKiAQoXV2F0Y2hBdHRhY2htZW50UmVzcG9uc2USKQoKZGVsaXZlcmllcxgBIAMoCzIVLmhlZGdlcm93LnYxLkRlbGl2ZXJ5EhAKCGNhbmNlbGVkGAIgAygEEioKB21lbWJlcnMYAyADKAsyGS5oZWRnZXJvdy52MS5NZW1iZXJTdGF0dXMSEQoJcmVuZXdfbm93GAQgASgIEgsKA2dhcBgFIAEoCCKgAwoIRGVsaXZlcnkSDgoGbnVtYmVyGAEgASgEEicKBGtpbmQYAiABKA4yGS5oZWRnZXJvdy52MS5EZWxpdmVyeUtpbmQSDAoEZGF0YRgDIAEoDBIKCgJpZBgEIAEoCRIPCgdhdHRlbXB0GAUgASgNEgwKBGZyb20YBiABKAkSEgoKdGltZW91dF9tcxgHIAEoDRINCgV0b2tlbhgIIAEoCRILCgNrZXkYCSABKAkSDQoFc2hhcmQYCiABKA0SDwoHY2FsbGVycxgLIAEoCRITCgt0cmFjZXBhcmVudBgMIAEoCRISCgp0cmFjZXN0YXRlGA0gASgJEiQKBHN0ZXAYDiABKAsyFi5oZWRnZXJvdy52MS5TdGVwSW5wdXQSLAoGc3RyZWFtGA8gASgLMhwuaGVkZ2Vyb3cudjEuRGVsaXZlcmVkU3RyZWFtEhgKC293bmVyX3Rva2VuGBAgASgJSACIAQESKwoJZm9sbG93ZXJzGBEgAygLMhguaGVkZ2Vyb3cudjEuQ2hhaW5lZENhbGxCDgoMX293bmVyX3Rva2VuIoMBCgtDaGFpbmVkQ2FsbBIMCgRkYXRhGAEgASgMEgoKAmlkGAIgASgJEg8KB2F0dGVtcHQYAyABKA0SDAoEZnJvbRgEIAEoCRISCgp0aW1lb3V0X21zGAUgASgNEhMKC3RyYWNlcGFyZW50GAYgASgJEhIKCnRyYWNlc3RhdGUYByABKAkipgEKDUNoYWluZWRSZXN1bHQSDwoFcmVwbHkYASABKAxIABIRCgdmYWlsdXJlGAIgASgJSAASKQoJcmVqZWN0aW9uGAMgASgLMhYuaGVkZ2Vyb3cudjEuUmVqZWN0aW9uEicKBmNoYW5nZRgEIAEoCzIXLmhlZGdlcm93LnYxLlN0ZXBDaGFuZ2USEwoLZHVyYXRpb25fbXMYBSABKAFCCAoGcmVzdWx0IqEBCg9EZWxpdmVyZWRTdHJlYW0SCgoCaWQYASABKAkSPAoIbWV0YWRhdGEYAiADKAsyKi5oZWRnZXJvdy52MS5EZWxpdmVyZWRTdHJlYW0uTWV0YWRhdGFFbnRyeRITCgtiYXRjaF9ieXRlcxgDIAEoDRovCg1NZXRhZGF0YUVudHJ5EgsKA2tleRgBIAEoCRINCgV2YWx1ZRgCIAEoCToCOAEizwIKCVN0ZXBJbnB1dBIOCgZwcmVmaXgYASABKAkSEgoFc3RhdGUYAiABKAlIAIgBARIQCghpc19hbGFybRgDIAEoCBIuCgphbGFybV90aW1lGAQgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcBIUCgd0aW1lX21zGAUgASgBSAGIAQESFwoKYWxhcm1fbmFtZRgGIAEoCUgCiAEBEjIKDG5hbWVkX2FsYXJtcxgHIAEoCzIcLmhlZGdlcm93LnYxLk5hbWVkQWxhcm1UaW1lcxIWCglpc19xdWV1ZWQYCCABKAhIA4gBARIuCgxhY3Rpdml0eV9lbmQYCSABKAsyGC5oZWRnZXJvdy52MS5BY3Rpdml0eUVuZEIICgZfc3RhdGVCCgoIX3RpbWVfbXNCDQoLX2FsYXJtX25hbWVCDAoKX2lzX3F1ZXVlZCKEAQoLQWN0aXZpdHlFbmQSCgoCaWQYASABKAkSDAoEbmFtZRgCIAEoCRINCgVpbnB1dBgDIAEoCRIQCgZyZXN1bHQYBCABKAlIABIvCgdmYWlsdXJlGAUgASgLMhwuaGVkZ2Vyb3cudjEuQWN0aXZpdHlGYWlsdXJlSABCCQoHb3V0Y29tZSJlCg9BY3Rpdml0eUZhaWx1cmUSDgoGcmVhc29uGAEgASgJEg8KB21lc3NhZ2UYAiABKAkSDAoEY29kZRgDIAEoCRIRCgloYXNfYmVndW4YBCABKAgSEAoIYXR0ZW1wdHMYBSABKA0iPQoPTmFtZWRBbGFybVRpbWVzEioKBXRpbWVzGAEgAygLMhsuaGVkZ2Vyb3cudjEuTmFtZWRBbGFybVRpbWUiLQoOTmFtZWRBbGFybVRpbWUSDAoEbmFtZRgBIAEoCRINCgVhdF9tcxgCIAEoASKvAgoKU3RlcENoYW5nZRISCgVzdGF0ZRgBIAEoCUgAiAEBEhgKC2FsYXJtX2luX21zGAIgASgBSAGIAQESFAoMY2FuY2VsX2FsYXJtGAMgASgIEg4KBmRlbGV0ZRgEIAEoCBIYCgthbGFybV9hdF9tcxgFIAEoAUgCiAEBEjQKDG5hbWVkX2FsYXJtcxgGIAEoCzIeLmhlZGdlcm93LnYxLk5hbWVkQWxhcm1DaGFuZ2VzEjYKEnN0YXJ0ZWRfYWN0aXZpdGllcxgHIAMoCzIaLmhlZGdlcm93LnYxLkFjdGl2aXR5U3RhcnQSGwoTY2FuY2VsZWRfYWN0aXZpdGllcxgIIAMoCUIICgZfc3RhdGVCDgoMX2FsYXJtX2luX21zQg4KDF9hbGFybV9hdF9tcyI4Cg1BY3Rpdml0eVN0YXJ0EgoKAmlkGAEgASgJEgwKBG5hbWUYAiABKAkSDQoFaW5wdXQYAyABKAkiQwoRTmFtZWRBbGFybUNoYW5nZXMSLgoHY2hhbmdlcxgBIAMoCzIdLmhlZGdlcm93LnYxLk5hbWVkQWxhcm1DaGFuZ2UiigEKEE5hbWVkQWxhcm1DaGFuZ2USDAoEbmFtZRgBIAEoCRIYCgthbGFybV9pbl9tcxgCIAEoAUgAiAEBEhgKC2FsYXJtX2F0X21zGAMgASgBSAGIAQESFAoMY2FuY2VsX2FsYXJtGAQgASgIQg4KDF9hbGFybV9pbl9tc0IOCgxfYWxhcm1fYXRfbXMiJwoJUmVqZWN0aW9uEgwKBGNvZGUYASABKAkSDAoEdGV4dBgCIAEoCSJbChdGaW5pc2hEZWxpdmVyaWVzUmVxdWVzdBISCgphdHRhY2htZW50GAEgASgJEiwKB3Jlc3VsdHMYAiADKAsyGy5oZWRnZXJvdy52MS5EZWxpdmVyeVJlc3VsdCLzAgoORGVsaXZlcnlSZXN1bHQSDgoGbnVtYmVyGAEgASgEEg8KBXJlcGx5GAIgASgMSAASEQoHZmFpbHVyZRgDIAEoCUgAEhEKB3JlZnVzZWQYBCABKAhIABIpCglyZWplY3Rpb24YBSABKAsyFi5oZWRnZXJvdy52MS5SZWplY3Rpb24SJwoGY2hhbmdlGAYgASgLMhcuaGVkZ2Vyb3cudjEuU3RlcENoYW5nZRIXCgpoYXNfZXhpdGVkGAcgASgISAGIAQESHAoPd2FzX2ludGVycnVwdGVkGAggASgISAKIAQESNwoWY2hhbmdlX3dpdGhfYWN0aXZpdGllcxgJIAEoCzIXLmhlZGdlcm93LnYxLlN0ZXBDaGFuZ2USKQoFY2hhaW4YCiADKAsyGi5oZWRnZXJvdy52MS5DaGFpbmVkUmVzdWx0QggKBnJlc3VsdEINCgtfaGFzX2V4aXRlZEISChBfd2FzX2ludGVycnVwdGVkIhoKGEZpbmlzaERlbGl2ZXJpZXNSZXNwb25zZSI1Cg1EZXRhY2hSZXF1ZXN0EhIKCmF0dGFjaG1lbnQYASABKAkSEAoIcmVjZWl2ZWQYAiABKAQiEAoORGV0YWNoUmVzcG9uc2UiRwoUTG9va1VwU2hhcmRlclJlcXVlc3QSCwoDa2V5GAEgASgJEg0KBWNvdW50GAIgASgNEhMKC2Zvcl9yZWFkaW5nGAMgASgIIkMKFUxvb2tVcFNoYXJkZXJSZXNwb25zZRIqCgdtZW1iZXJzGAEgAygLMhkuaGVkZ2Vyb3cudjEuTWVtYmVyU3RhdHVzIq4CCgtFcnJvckRldGFpbBIMCgRjb2RlGAEgASgJEg4KBmxlYWRlchgCIAEoCRINCgV0b2tlbhgDIAEoBBIWCg5yZXRyeV9kZWxheV9tcxgEIAEoDRIQCghyZWxlYXNlZBgFIAEoCBIUCgdjdXJyZW50GAYgASgJSACIAQESJgoEbG9zdBgHIAEoCzIYLmhlZGdlcm93LnYxLkxvc3RSZWNvcmRzEgsKA2tleRgIIAEoCRIpCglyZWplY3Rpb24YCSABKAsyFi5oZWRnZXJvdy52MS5SZWplY3Rpb24SEwoGcmVhc29uGAogASgJSAGIAQESJgoFZmFjdHMYCyABKAsyFy5oZWRnZXJvdy52MS5FcnJvckZhY3RzQgoKCF9jdXJyZW50QgkKB19yZWFzb24iXgoKRXJyb3JGYWN0cxIOCgZtZXRob2QYASABKAkSCwoDd2h5GAIgASgJEg0KBWxpbWl0GAMgASgJEg0KBXZhbHVlGAQgASgJEhUKDWZvcmVpZ25fcGFydHMYBSADKAkiRQoXQ291bnRRdWV1ZWRDYWxsc1JlcXVlc3QSGQoMYXNrX3Byb2JsZW1zGAEgASgISACIAQFCDwoNX2Fza19wcm9ibGVtcyLMAQoYQ291bnRRdWV1ZWRDYWxsc1Jlc3BvbnNlEhEKCWhhc19pbmJveBgBIAEoCBIvCghwcmVmaXhlcxgCIAMoCzIdLmhlZGdlcm93LnYxLlF1ZXVlZENhbGxDb3VudHMSLwoIdW5zZXJ2ZWQYAyABKAsyHS5oZWRnZXJvdy52MS5RdWV1ZWRDYWxsQ291bnRzEjEKBXNldHVwGAQgASgLMh0uaGVkZ2Vyb3cudjEuSW5ib3hTZXR1cFJlcG9ydEgAiAEBQggKBl9zZXR1cCI/ChBJbmJveFNldHVwUmVwb3J0EisKCHByb2JsZW1zGAEgAygLMhkuaGVkZ2Vyb3cudjEuSW5ib3hQcm9ibGVtIkAKDEluYm94UHJvYmxlbRIPCgdwcm9ibGVtGAEgASgJEgsKA2ZpeBgCIAEoCRISCgppc193YXJuaW5nGAMgASgIIqUBChBRdWV1ZWRDYWxsQ291bnRzEg4KBnByZWZpeBgBIAEoCRIPCgd3YWl0aW5nGAIgASgNEg8KB3N0b3BwZWQYAyABKA0SEAoIcmVqZWN0ZWQYBCABKA0SFgoOb2xkZXN0X3NlY29uZHMYBSABKAESEgoKb2xkZXN0X2tleRgGIAEoCRIRCgllc3RpbWF0ZWQYByABKAgSDgoGZmFpbGVkGAggASgNImUKFkxpc3RRdWV1ZWRDYWxsc1JlcXVlc3QSCwoDa2V5GAEgASgJEg4KBnByZWZpeBgCIAEoCRIQCgh0cm91YmxlZBgDIAEoCBINCgVhZnRlchgEIAEoCRINCgVsaW1pdBgFIAEoDSJVChdMaXN0UXVldWVkQ2FsbHNSZXNwb25zZRIsCgVjYWxscxgBIAMoCzIdLmhlZGdlcm93LnYxLlF1ZXVlZENhbGxTdGF0dXMSDAoEbmV4dBgCIAEoCSKYAQoQUXVldWVkQ2FsbFN0YXR1cxIKCgJpZBgBIAEoCRILCgNrZXkYAiABKAkSDwoHbWVzc2FnZRgDIAEoCRINCgVwaGFzZRgEIAEoCRIqCgZxdWV1ZWQYBSABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wEhAKCGF0dGVtcHRzGAYgASgNEg0KBWVycm9yGAcgASgJInMKF1JldHJ5UXVldWVkQ2FsbHNSZXF1ZXN0EgsKA2tleRgBIAEoCRIKCgJpZBgCIAEoCRIOCgZwcmVmaXgYAyABKAkSDQoFYWZ0ZXIYBCABKAkSFAoHcGFydGlhbBgFIAEoCEgAiAEBQgoKCF9wYXJ0aWFsIjkKGFJldHJ5UXVldWVkQ2FsbHNSZXNwb25zZRIPCgdyZXRyaWVkGAEgASgNEgwKBG5leHQYAiABKAkiWQoYSW1wb3J0UXVldWVkQ2FsbHNSZXF1ZXN0EiwKBWNhbGxzGAEgAygLMh0uaGVkZ2Vyb3cudjEuUXVldWVkQ2FsbFN0YXR1cxIPCgdkcnlfcnVuGAIgASgIIiwKGUltcG9ydFF1ZXVlZENhbGxzUmVzcG9uc2USDwoHbmV3X2lkcxgBIAMoCSKdAQoZRGlzY2FyZFF1ZXVlZENhbGxzUmVxdWVzdBILCgNrZXkYASABKAkSCgoCaWQYAiABKAkSCwoDYWxsGAMgASgIEhMKBnByZWZpeBgEIAEoCUgAiAEBEi8KBmNob3NlbhgFIAEoCzIaLmhlZGdlcm93LnYxLlF1ZXVlZENhbGxJZHNIAYgBAUIJCgdfcHJlZml4QgkKB19jaG9zZW4iHAoNUXVldWVkQ2FsbElkcxILCgNpZHMYASADKAkiLwoaRGlzY2FyZFF1ZXVlZENhbGxzUmVzcG9uc2USEQoJZGlzY2FyZGVkGAEgASgNIicKC0xvc3RSZWNvcmRzEgwKBGZyb20YASABKAQSCgoCdG8YAiABKAQqcAoKQWxhcm1QaGFzZRIbChdBTEFSTV9QSEFTRV9VTlNQRUNJRklFRBAAEhcKE0FMQVJNX1BIQVNFX1BFTkRJTkcQARIUChBBTEFSTV9QSEFTRV9MQVRFEAISFgoSQUxBUk1fUEhBU0VfRkFJTEVEEAMqhQEKDkFjdGl2aXR5QWN0aW9uEh8KG0FDVElWSVRZX0FDVElPTl9VTlNQRUNJRklFRBAAEhkKFUFDVElWSVRZX0FDVElPTl9SRVRSWRABEhoKFkFDVElWSVRZX0FDVElPTl9DQU5DRUwQAhIbChdBQ1RJVklUWV9BQ1RJT05fRElTQ0FSRBADKnkKDERlbGl2ZXJ5S2luZBIdChlERUxJVkVSWV9LSU5EX1VOU1BFQ0lGSUVEEAASFgoSREVMSVZFUllfS0lORF9TRU5EEAESGwoXREVMSVZFUllfS0lORF9CUk9BRENBU1QQAhIVChFERUxJVkVSWV9LSU5EX0tFWRADMssrCg9IZWRnZXJvd1NlcnZpY2USQQoGU3RhdHVzEhouaGVkZ2Vyb3cudjEuU3RhdHVzUmVxdWVzdBobLmhlZGdlcm93LnYxLlN0YXR1c1Jlc3BvbnNlEjgKA1B1dBIXLmhlZGdlcm93LnYxLlB1dFJlcXVlc3QaGC5oZWRnZXJvdy52MS5QdXRSZXNwb25zZRJHCghUcmFuc2FjdBIcLmhlZGdlcm93LnYxLlRyYW5zYWN0UmVxdWVzdBodLmhlZGdlcm93LnYxLlRyYW5zYWN0UmVzcG9uc2USQQoGRGVsZXRlEhouaGVkZ2Vyb3cudjEuRGVsZXRlUmVxdWVzdBobLmhlZGdlcm93LnYxLkRlbGV0ZVJlc3BvbnNlEj4KBVB1cmdlEhkuaGVkZ2Vyb3cudjEuUHVyZ2VSZXF1ZXN0GhouaGVkZ2Vyb3cudjEuUHVyZ2VSZXNwb25zZRI4CgNHZXQSFy5oZWRnZXJvdy52MS5HZXRSZXF1ZXN0GhguaGVkZ2Vyb3cudjEuR2V0UmVzcG9uc2USOwoES2V5cxIYLmhlZGdlcm93LnYxLktleXNSZXF1ZXN0GhkuaGVkZ2Vyb3cudjEuS2V5c1Jlc3BvbnNlEjsKBExpc3QSGC5oZWRnZXJvdy52MS5MaXN0UmVxdWVzdBoZLmhlZGdlcm93LnYxLkxpc3RSZXNwb25zZRI7CgRTZW5kEhguaGVkZ2Vyb3cudjEuU2VuZFJlcXVlc3QaGS5oZWRnZXJvdy52MS5TZW5kUmVzcG9uc2USPgoFT3duZXISGS5oZWRnZXJvdy52MS5Pd25lclJlcXVlc3QaGi5oZWRnZXJvdy52MS5Pd25lclJlc3BvbnNlElAKC1NlbmRUb093bmVyEh8uaGVkZ2Vyb3cudjEuU2VuZFRvT3duZXJSZXF1ZXN0GiAuaGVkZ2Vyb3cudjEuU2VuZFRvT3duZXJSZXNwb25zZRJcCg9TZW5kVG9Pd25lck9uY2USIy5oZWRnZXJvdy52MS5TZW5kVG9Pd25lck9uY2VSZXF1ZXN0GiQuaGVkZ2Vyb3cudjEuU2VuZFRvT3duZXJPbmNlUmVzcG9uc2USTAoJQnJvYWRjYXN0Eh0uaGVkZ2Vyb3cudjEuQnJvYWRjYXN0UmVxdWVzdBoeLmhlZGdlcm93LnYxLkJyb2FkY2FzdFJlc3BvbnNlMAESXQoOU3RyZWFtVG9MZWFkZXISIi5oZWRnZXJvdy52MS5TdHJlYW1Ub0xlYWRlclJlcXVlc3QaIy5oZWRnZXJvdy52MS5TdHJlYW1Ub0xlYWRlclJlc3BvbnNlKAEwARJgCg9TdHJlYW1Ccm9hZGNhc3QSIy5oZWRnZXJvdy52MS5TdHJlYW1Ccm9hZGNhc3RSZXF1ZXN0GiQuaGVkZ2Vyb3cudjEuU3RyZWFtQnJvYWRjYXN0UmVzcG9uc2UoATABEk0KCk9wZW5TdHJlYW0SHi5oZWRnZXJvdy52MS5PcGVuU3RyZWFtUmVxdWVzdBofLmhlZGdlcm93LnYxLk9wZW5TdHJlYW1SZXNwb25zZRJQCgtXcml0ZVN0cmVhbRIfLmhlZGdlcm93LnYxLldyaXRlU3RyZWFtUmVxdWVzdBogLmhlZGdlcm93LnYxLldyaXRlU3RyZWFtUmVzcG9uc2USTQoKUmVhZFN0cmVhbRIeLmhlZGdlcm93LnYxLlJlYWRTdHJlYW1SZXF1ZXN0Gh8uaGVkZ2Vyb3cudjEuUmVhZFN0cmVhbVJlc3BvbnNlElMKDEF3YWl0U3RyZWFtcxIgLmhlZGdlcm93LnYxLkF3YWl0U3RyZWFtc1JlcXVlc3QaIS5oZWRnZXJvdy52MS5Bd2FpdFN0cmVhbXNSZXNwb25zZRJQCgtDbG9zZVN0cmVhbRIfLmhlZGdlcm93LnYxLkNsb3NlU3RyZWFtUmVxdWVzdBogLmhlZGdlcm93LnYxLkNsb3NlU3RyZWFtUmVzcG9uc2USVQoMV2F0Y2hNZW1iZXJzEiAuaGVkZ2Vyb3cudjEuV2F0Y2hNZW1iZXJzUmVxdWVzdBohLmhlZGdlcm93LnYxLldhdGNoTWVtYmVyc1Jlc3BvbnNlMAESSQoIV2F0Y2hMb2cSHC5oZWRnZXJvdy52MS5XYXRjaExvZ1JlcXVlc3QaHS5oZWRnZXJvdy52MS5XYXRjaExvZ1Jlc3BvbnNlMAESUgoLV2F0Y2hQcmVmaXgSHy5oZWRnZXJvdy52MS5XYXRjaFByZWZpeFJlcXVlc3QaIC5oZWRnZXJvdy52MS5XYXRjaFByZWZpeFJlc3BvbnNlMAESRAoHUHVibGlzaBIbLmhlZGdlcm93LnYxLlB1Ymxpc2hSZXF1ZXN0GhwuaGVkZ2Vyb3cudjEuUHVibGlzaFJlc3BvbnNlEkwKCVN1YnNjcmliZRIdLmhlZGdlcm93LnYxLlN1YnNjcmliZVJlcXVlc3QaHi5oZWRnZXJvdy52MS5TdWJzY3JpYmVSZXNwb25zZTABEkwKCVdhdGNoRmVlZBIdLmhlZGdlcm93LnYxLldhdGNoRmVlZFJlcXVlc3QaHi5oZWRnZXJvdy52MS5XYXRjaEZlZWRSZXNwb25zZTABEk0KCkNoYW5nZUZlZWQSHi5oZWRnZXJvdy52MS5DaGFuZ2VGZWVkUmVxdWVzdBofLmhlZGdlcm93LnYxLkNoYW5nZUZlZWRSZXNwb25zZRJQCgtBY3F1aXJlTG9jaxIfLmhlZGdlcm93LnYxLkFjcXVpcmVMb2NrUmVxdWVzdBogLmhlZGdlcm93LnYxLkFjcXVpcmVMb2NrUmVzcG9uc2USUAoLUmVsZWFzZUxvY2sSHy5oZWRnZXJvdy52MS5SZWxlYXNlTG9ja1JlcXVlc3QaIC5oZWRnZXJvdy52MS5SZWxlYXNlTG9ja1Jlc3BvbnNlEl8KEEFjcXVpcmVTZW1hcGhvcmUSJC5oZWRnZXJvdy52MS5BY3F1aXJlU2VtYXBob3JlUmVxdWVzdBolLmhlZGdlcm93LnYxLkFjcXVpcmVTZW1hcGhvcmVSZXNwb25zZRJfChBSZWxlYXNlU2VtYXBob3JlEiQuaGVkZ2Vyb3cudjEuUmVsZWFzZVNlbWFwaG9yZVJlcXVlc3QaJS5oZWRnZXJvdy52MS5SZWxlYXNlU2VtYXBob3JlUmVzcG9uc2USTQoKQ2FuY2VsV2FpdBIeLmhlZGdlcm93LnYxLkNhbmNlbFdhaXRSZXF1ZXN0Gh8uaGVkZ2Vyb3cudjEuQ2FuY2VsV2FpdFJlc3BvbnNlEkEKBkNsYWltcxIaLmhlZGdlcm93LnYxLkNsYWltc1JlcXVlc3QaGy5oZWRnZXJvdy52MS5DbGFpbXNSZXNwb25zZRJNCgpSZXZva2VMb2NrEh4uaGVkZ2Vyb3cudjEuUmV2b2tlTG9ja1JlcXVlc3QaHy5oZWRnZXJvdy52MS5SZXZva2VMb2NrUmVzcG9uc2USUwoMUmV2b2tlUGVybWl0EiAuaGVkZ2Vyb3cudjEuUmV2b2tlUGVybWl0UmVxdWVzdBohLmhlZGdlcm93LnYxLlJldm9rZVBlcm1pdFJlc3BvbnNlEkcKCFN0ZXBEb3duEhwuaGVkZ2Vyb3cudjEuU3RlcERvd25SZXF1ZXN0Gh0uaGVkZ2Vyb3cudjEuU3RlcERvd25SZXNwb25zZRJBCgZTaGFyZHMSGi5oZWRnZXJvdy52MS5TaGFyZHNSZXF1ZXN0GhsuaGVkZ2Vyb3cudjEuU2hhcmRzUmVzcG9uc2USVgoNU3RhdGVQcmVmaXhlcxIhLmhlZGdlcm93LnYxLlN0YXRlUHJlZml4ZXNSZXF1ZXN0GiIuaGVkZ2Vyb3cudjEuU3RhdGVQcmVmaXhlc1Jlc3BvbnNlElkKDkFkZFN0YXRlUHJlZml4EiIuaGVkZ2Vyb3cudjEuQWRkU3RhdGVQcmVmaXhSZXF1ZXN0GiMuaGVkZ2Vyb3cudjEuQWRkU3RhdGVQcmVmaXhSZXNwb25zZRJiChFSZW1vdmVTdGF0ZVByZWZpeBIlLmhlZGdlcm93LnYxLlJlbW92ZVN0YXRlUHJlZml4UmVxdWVzdBomLmhlZGdlcm93LnYxLlJlbW92ZVN0YXRlUHJlZml4UmVzcG9uc2USUAoLQWxhcm1Db3VudHMSHy5oZWRnZXJvdy52MS5BbGFybUNvdW50c1JlcXVlc3QaIC5oZWRnZXJvdy52MS5BbGFybUNvdW50c1Jlc3BvbnNlEkEKBkFsYXJtcxIaLmhlZGdlcm93LnYxLkFsYXJtc1JlcXVlc3QaGy5oZWRnZXJvdy52MS5BbGFybXNSZXNwb25zZRJQCgtSZXRyeUFsYXJtcxIfLmhlZGdlcm93LnYxLlJldHJ5QWxhcm1zUmVxdWVzdBogLmhlZGdlcm93LnYxLlJldHJ5QWxhcm1zUmVzcG9uc2USSgoJU2NoZWR1bGVzEh0uaGVkZ2Vyb3cudjEuU2NoZWR1bGVzUmVxdWVzdBoeLmhlZGdlcm93LnYxLlNjaGVkdWxlc1Jlc3BvbnNlElMKDFNjaGVkdWxlUnVucxIgLmhlZGdlcm93LnYxLlNjaGVkdWxlUnVuc1JlcXVlc3QaIS5oZWRnZXJvdy52MS5TY2hlZHVsZVJ1bnNSZXNwb25zZRJQCgtSdW5TY2hlZHVsZRIfLmhlZGdlcm93LnYxLlJ1blNjaGVkdWxlUmVxdWVzdBogLmhlZGdlcm93LnYxLlJ1blNjaGVkdWxlUmVzcG9uc2USVgoNUGF1c2VTY2hlZHVsZRIhLmhlZGdlcm93LnYxLlBhdXNlU2NoZWR1bGVSZXF1ZXN0GiIuaGVkZ2Vyb3cudjEuUGF1c2VTY2hlZHVsZVJlc3BvbnNlElkKDlJlc3VtZVNjaGVkdWxlEiIuaGVkZ2Vyb3cudjEuUmVzdW1lU2NoZWR1bGVSZXF1ZXN0GiMuaGVkZ2Vyb3cudjEuUmVzdW1lU2NoZWR1bGVSZXNwb25zZRJZCg5EZWxldGVTY2hlZHVsZRIiLmhlZGdlcm93LnYxLkRlbGV0ZVNjaGVkdWxlUmVxdWVzdBojLmhlZGdlcm93LnYxLkRlbGV0ZVNjaGVkdWxlUmVzcG9uc2USTQoKQWNxdWlyZVJ1bhIeLmhlZGdlcm93LnYxLkFjcXVpcmVSdW5SZXF1ZXN0Gh8uaGVkZ2Vyb3cudjEuQWNxdWlyZVJ1blJlc3BvbnNlEkcKCFJlbmV3UnVuEhwuaGVkZ2Vyb3cudjEuUmVuZXdSdW5SZXF1ZXN0Gh0uaGVkZ2Vyb3cudjEuUmVuZXdSdW5SZXNwb25zZRJKCglGaW5pc2hSdW4SHS5oZWRnZXJvdy52MS5GaW5pc2hSdW5SZXF1ZXN0Gh4uaGVkZ2Vyb3cudjEuRmluaXNoUnVuUmVzcG9uc2USTwoKU3BpbGxXcml0ZRIeLmhlZGdlcm93LnYxLlNwaWxsV3JpdGVSZXF1ZXN0Gh8uaGVkZ2Vyb3cudjEuU3BpbGxXcml0ZVJlc3BvbnNlKAESTAoJU3BpbGxSZWFkEh0uaGVkZ2Vyb3cudjEuU3BpbGxSZWFkUmVxdWVzdBoeLmhlZGdlcm93LnYxLlNwaWxsUmVhZFJlc3BvbnNlMAESTQoKU3BpbGxDbG9zZRIeLmhlZGdlcm93LnYxLlNwaWxsQ2xvc2VSZXF1ZXN0Gh8uaGVkZ2Vyb3cudjEuU3BpbGxDbG9zZVJlc3BvbnNlEk0KClNwaWxsU3RhdHMSHi5oZWRnZXJvdy52MS5TcGlsbFN0YXRzUmVxdWVzdBofLmhlZGdlcm93LnYxLlNwaWxsU3RhdHNSZXNwb25zZRJKCglTcGlsbE9wZW4SHS5oZWRnZXJvdy52MS5TcGlsbE9wZW5SZXF1ZXN0Gh4uaGVkZ2Vyb3cudjEuU3BpbGxPcGVuUmVzcG9uc2USSgoJU3BpbGxGaW5kEh0uaGVkZ2Vyb3cudjEuU3BpbGxGaW5kUmVxdWVzdBoeLmhlZGdlcm93LnYxLlNwaWxsRmluZFJlc3BvbnNlElAKC1NwaWxsQXBwZW5kEh8uaGVkZ2Vyb3cudjEuU3BpbGxBcHBlbmRSZXF1ZXN0GiAuaGVkZ2Vyb3cudjEuU3BpbGxBcHBlbmRSZXNwb25zZRJNCgpTcGlsbEZldGNoEh4uaGVkZ2Vyb3cudjEuU3BpbGxGZXRjaFJlcXVlc3QaHy5oZWRnZXJvdy52MS5TcGlsbEZldGNoUmVzcG9uc2USSgoJU3BpbGxGcmVlEh0uaGVkZ2Vyb3cudjEuU3BpbGxGcmVlUmVxdWVzdBoeLmhlZGdlcm93LnYxLlNwaWxsRnJlZVJlc3BvbnNlEk8KCkJhdGNoUmVhZHMSHi5oZWRnZXJvdy52MS5CYXRjaFJlYWRzUmVxdWVzdBofLmhlZGdlcm93LnYxLkJhdGNoUmVhZHNSZXNwb25zZTABElIKC0JhdGNoV3JpdGVzEh8uaGVkZ2Vyb3cudjEuQmF0Y2hXcml0ZXNSZXF1ZXN0GiAuaGVkZ2Vyb3cudjEuQmF0Y2hXcml0ZXNSZXNwb25zZTABElIKC0JhdGNoQ2xhaW1zEh8uaGVkZ2Vyb3cudjEuQmF0Y2hDbGFpbXNSZXF1ZXN0GiAuaGVkZ2Vyb3cudjEuQmF0Y2hDbGFpbXNSZXNwb25zZTABEkEKBkF0dGFjaBIaLmhlZGdlcm93LnYxLkF0dGFjaFJlcXVlc3QaGy5oZWRnZXJvdy52MS5BdHRhY2hSZXNwb25zZRJcCg9SZW5ld0F0dGFjaG1lbnQSIy5oZWRnZXJvdy52MS5SZW5ld0F0dGFjaG1lbnRSZXF1ZXN0GiQuaGVkZ2Vyb3cudjEuUmVuZXdBdHRhY2htZW50UmVzcG9uc2USXgoPV2F0Y2hBdHRhY2htZW50EiMuaGVkZ2Vyb3cudjEuV2F0Y2hBdHRhY2htZW50UmVxdWVzdBokLmhlZGdlcm93LnYxLldhdGNoQXR0YWNobWVudFJlc3BvbnNlMAESXwoQRmluaXNoRGVsaXZlcmllcxIkLmhlZGdlcm93LnYxLkZpbmlzaERlbGl2ZXJpZXNSZXF1ZXN0GiUuaGVkZ2Vyb3cudjEuRmluaXNoRGVsaXZlcmllc1Jlc3BvbnNlEkEKBkRldGFjaBIaLmhlZGdlcm93LnYxLkRldGFjaFJlcXVlc3QaGy5oZWRnZXJvdy52MS5EZXRhY2hSZXNwb25zZRJWCg1Mb29rVXBTaGFyZGVyEiEuaGVkZ2Vyb3cudjEuTG9va1VwU2hhcmRlclJlcXVlc3QaIi5oZWRnZXJvdy52MS5Mb29rVXBTaGFyZGVyUmVzcG9uc2UypAEKClJ1blNlcnZpY2USSgoJQXdhaXRSdW5zEh0uaGVkZ2Vyb3cudjEuQXdhaXRSdW5zUmVxdWVzdBoeLmhlZGdlcm93LnYxLkF3YWl0UnVuc1Jlc3BvbnNlEkoKCVJlbmV3UnVucxIdLmhlZGdlcm93LnYxLlJlbmV3UnVuc1JlcXVlc3QaHi5oZWRnZXJvdy52MS5SZW5ld1J1bnNSZXNwb25zZTK7AQoPU2NoZWR1bGVTZXJ2aWNlEkoKCVJlcGVhdFJ1bhIdLmhlZGdlcm93LnYxLlJlcGVhdFJ1blJlcXVlc3QaHi5oZWRnZXJvdy52MS5SZXBlYXRSdW5SZXNwb25zZRJcCg9TaGFyZWRTY2hlZHVsZXMSIy5oZWRnZXJvdy52MS5TaGFyZWRTY2hlZHVsZXNSZXF1ZXN0GiQuaGVkZ2Vyb3cudjEuU2hhcmVkU2NoZWR1bGVzUmVzcG9uc2UykAcKDEFjdG9yU2VydmljZRJHCghHZXRBY3RvchIcLmhlZGdlcm93LnYxLkdldEFjdG9yUmVxdWVzdBodLmhlZGdlcm93LnYxLkdldEFjdG9yUmVzcG9uc2USXwoQTGlzdFJ1bm5pbmdTdGVwcxIkLmhlZGdlcm93LnYxLkxpc3RSdW5uaW5nU3RlcHNSZXF1ZXN0GiUuaGVkZ2Vyb3cudjEuTGlzdFJ1bm5pbmdTdGVwc1Jlc3BvbnNlElAKC0NoYW5nZUFsYXJtEh8uaGVkZ2Vyb3cudjEuQ2hhbmdlQWxhcm1SZXF1ZXN0GiAuaGVkZ2Vyb3cudjEuQ2hhbmdlQWxhcm1SZXNwb25zZRJNCgpFcmFzZUFjdG9yEh4uaGVkZ2Vyb3cudjEuRXJhc2VBY3RvclJlcXVlc3QaHy5oZWRnZXJvdy52MS5FcmFzZUFjdG9yUmVzcG9uc2USYgoRQWNxdWlyZUFjdGl2aXRpZXMSJS5oZWRnZXJvdy52MS5BY3F1aXJlQWN0aXZpdGllc1JlcXVlc3QaJi5oZWRnZXJvdy52MS5BY3F1aXJlQWN0aXZpdGllc1Jlc3BvbnNlEl8KEEZpbmlzaEFjdGl2aXRpZXMSJC5oZWRnZXJvdy52MS5GaW5pc2hBY3Rpdml0aWVzUmVxdWVzdBolLmhlZGdlcm93LnYxLkZpbmlzaEFjdGl2aXRpZXNSZXNwb25zZRJZCg5DaGFuZ2VBY3Rpdml0eRIiLmhlZGdlcm93LnYxLkNoYW5nZUFjdGl2aXR5UmVxdWVzdBojLmhlZGdlcm93LnYxLkNoYW5nZUFjdGl2aXR5UmVzcG9uc2USXAoPQ291bnRBY3Rpdml0aWVzEiMuaGVkZ2Vyb3cudjEuQ291bnRBY3Rpdml0aWVzUmVxdWVzdBokLmhlZGdlcm93LnYxLkNvdW50QWN0aXZpdGllc1Jlc3BvbnNlElkKDkxpc3RBY3Rpdml0aWVzEiIuaGVkZ2Vyb3cudjEuTGlzdEFjdGl2aXRpZXNSZXF1ZXN0GiMuaGVkZ2Vyb3cudjEuTGlzdEFjdGl2aXRpZXNSZXNwb25zZRJcCg9SZXRyeUFjdGl2aXRpZXMSIy5oZWRnZXJvdy52MS5SZXRyeUFjdGl2aXRpZXNSZXF1ZXN0GiQuaGVkZ2Vyb3cudjEuUmV0cnlBY3Rpdml0aWVzUmVzcG9uc2Uy+QMKDEluYm94U2VydmljZRJfChBDb3VudFF1ZXVlZENhbGxzEiQuaGVkZ2Vyb3cudjEuQ291bnRRdWV1ZWRDYWxsc1JlcXVlc3QaJS5oZWRnZXJvdy52MS5Db3VudFF1ZXVlZENhbGxzUmVzcG9uc2USXAoPTGlzdFF1ZXVlZENhbGxzEiMuaGVkZ2Vyb3cudjEuTGlzdFF1ZXVlZENhbGxzUmVxdWVzdBokLmhlZGdlcm93LnYxLkxpc3RRdWV1ZWRDYWxsc1Jlc3BvbnNlEl8KEFJldHJ5UXVldWVkQ2FsbHMSJC5oZWRnZXJvdy52MS5SZXRyeVF1ZXVlZENhbGxzUmVxdWVzdBolLmhlZGdlcm93LnYxLlJldHJ5UXVldWVkQ2FsbHNSZXNwb25zZRJlChJEaXNjYXJkUXVldWVkQ2FsbHMSJi5oZWRnZXJvdy52MS5EaXNjYXJkUXVldWVkQ2FsbHNSZXF1ZXN0GicuaGVkZ2Vyb3cudjEuRGlzY2FyZFF1ZXVlZENhbGxzUmVzcG9uc2USYgoRSW1wb3J0UXVldWVkQ2FsbHMSJS5oZWRnZXJvdy52MS5JbXBvcnRRdWV1ZWRDYWxsc1JlcXVlc3QaJi5oZWRnZXJvdy52MS5JbXBvcnRRdWV1ZWRDYWxsc1Jlc3BvbnNlYgZwcm90bzM", [file_google_protobuf_duration, file_google_protobuf_timestamp]);
var StatusRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 0);
var StatusResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 1);
var WorkerReportSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 2);
var PrefixWorkersSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 3);
var VersionWorkersSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 4);
var CutLinkSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 5);
var HandlerGapSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 6);
var AttachReportSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 7);
var NodeProcessesSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 8);
var HandlerFailureSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 9);
var ProcessStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 10);
var ClusterReportSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 11);
var NodeReportSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 12);
var NodeConditionSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 13);
var NodeRoleSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 14);
var ProcessLimitsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 15);
var NodeSettingsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 16);
var MemberStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 17);
var WatchMembersRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 18);
var WatchMembersResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 19);
var PutRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 20);
var FenceSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 21);
var PutResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 22);
var TransactRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 23);
var KeyConditionSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 24);
var KeyPutSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 25);
var TransactResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 26);
var DeleteRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 27);
var DeleteResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 28);
var PurgeRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 29);
var PurgeResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 30);
var GetRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 31);
var GetResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 32);
var EntrySchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 33);
var ListRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 34);
var ListResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 35);
var KeysRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 36);
var KeysResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 37);
var KeyInfoSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 38);
var SendRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 39);
var SendResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 40);
var OwnerRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 41);
var OwnerResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 42);
var SendToOwnerRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 43);
var SendToOwnerResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 44);
var SendToOwnerOnceRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 45);
var SendToOwnerOnceResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 46);
var BroadcastRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 47);
var BroadcastResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 48);
var StreamToLeaderRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 49);
var StreamToLeaderOpenSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 50);
var StreamToLeaderResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 51);
var StreamBroadcastRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 52);
var StreamBroadcastOpenSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 53);
var StreamBroadcastResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 54);
var StreamFailureSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 55);
var ByteBatchSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 56);
var OpenStreamRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 57);
var StreamMembersSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 58);
var OpenStreamResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 59);
var WriteStreamRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 60);
var WriteStreamResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 61);
var ReadStreamRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 62);
var ReadStreamResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 63);
var AwaitStreamsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 64);
var AwaitStreamsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 65);
var StreamPartSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 66);
var CloseStreamRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 67);
var CloseStreamResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 68);
var WatchLogRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 69);
var WatchLogResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 70);
var WatchPrefixRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 71);
var WatchPrefixResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 72);
var PublishRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 73);
var TopicMessageSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 74);
var PublishResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 75);
var SubscribeRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 76);
var SubscribeResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 77);
var WatchFeedRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 78);
var WatchFeedResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 79);
var FeedItemsOpenedSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 80);
var FeedFailureSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 81);
var FeedItemSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 82);
var ChangeFeedRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 83);
var ChangeFeedResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 84);
var AcquireLockRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 85);
var AcquireLockResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 86);
var ReleaseLockRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 87);
var ReleaseLockResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 88);
var AcquireSemaphoreRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 89);
var AcquireSemaphoreResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 90);
var ReleaseSemaphoreRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 91);
var ReleaseSemaphoreResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 92);
var CancelWaitRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 93);
var CancelWaitResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 94);
var ClaimsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 95);
var ClaimsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 96);
var ClaimStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 97);
var ClaimantSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 98);
var RevokeLockRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 99);
var RevokeLockResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 100);
var RevokePermitRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 101);
var RevokePermitResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 102);
var StepDownRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 103);
var StepDownResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 104);
var ShardsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 105);
var ShardsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 106);
var ShardOwnerSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 107);
var StatePrefixesRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 108);
var StatePrefixesResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 109);
var StateHistoryTimesSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 110);
var AddStatePrefixRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 111);
var AddStatePrefixResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 112);
var RemoveStatePrefixRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 113);
var RemoveStatePrefixResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 114);
var AlarmCountsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 115);
var AlarmCountsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 116);
var PrefixAlarmsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 117);
var LateAlarmCauseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 118);
var AlarmsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 119);
var AlarmsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 120);
var AlarmStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 121);
var RetryAlarmsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 122);
var RetryAlarmsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 123);
var SkippedKeysSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 124);
var GetActorRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 125);
var GetActorResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 126);
var ActivityStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 127);
var CountActivitiesRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 128);
var CountActivitiesResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 129);
var ActivityCountsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 130);
var ListActivitiesRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 131);
var ListActivitiesResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 132);
var RetryActivitiesRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 133);
var RetryActivitiesResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 134);
var ChangeActivityRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 135);
var ChangeActivityResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 136);
var AcquireActivitiesRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 137);
var ActivityOfferSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 138);
var AcquireActivitiesResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 139);
var ActivityAttemptSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 140);
var FinishActivitiesRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 141);
var FinishedAttemptSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 142);
var FinishActivitiesResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 143);
var RunningStepSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 144);
var UnreportedNodeSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 145);
var ListRunningStepsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 146);
var ListRunningStepsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 147);
var StepProblemSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 148);
var FullWorkerSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 149);
var DeclaredAlarmsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 150);
var ChangeAlarmRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 151);
var ChangeAlarmResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 152);
var EraseActorRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 153);
var EraseActorResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 154);
var SchedulesRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 155);
var SchedulesResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 156);
var ScheduleStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 157);
var RunStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 158);
var ScheduleRunsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 159);
var ScheduleRunsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 160);
var RunScheduleRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 161);
var RunScheduleResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 162);
var RepeatRunRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 163);
var RepeatRunResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 164);
var SharedSchedulesRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 165);
var SharedSchedulesResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 166);
var SharedScheduleSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 167);
var PauseScheduleRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 168);
var PauseScheduleResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 169);
var ResumeScheduleRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 170);
var ResumeScheduleResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 171);
var DeleteScheduleRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 172);
var DeleteScheduleResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 173);
var AcquireRunRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 174);
var AcquireRunResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 175);
var AwaitRunsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 176);
var AwaitRunsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 177);
var RenewRunRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 178);
var RenewRunResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 179);
var RenewRunsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 180);
var RenewRunsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 181);
var RunRenewalSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 182);
var FinishRunRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 183);
var FinishRunResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 184);
var SpillWriteRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 185);
var SpillLimitsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 186);
var SpillWriteResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 187);
var SpillStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 188);
var SpillTierSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 189);
var SpillReadRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 190);
var SpillReadResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 191);
var SpillCloseRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 192);
var SpillCloseResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 193);
var SpillStatsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 194);
var SpillStatsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 195);
var SpillOpenRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 196);
var SpillOpenResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 197);
var SpillFindRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 198);
var SpillFindResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 199);
var SpillAppendRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 200);
var SpillAppendResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 201);
var SpillFetchRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 202);
var SpillFetchResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 203);
var SpillFreeRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 204);
var SpillFreeResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 205);
var BatchReadsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 206);
var BatchReadsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 207);
var BatchWritesRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 208);
var BatchWritesResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 209);
var BatchClaimsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 210);
var BatchClaimsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 211);
var RenewClaimsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 212);
var RenewClaimsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 213);
var BatchedCallSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 214);
var BatchedResultSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 215);
var BatchedErrorSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 216);
var AttachRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 217);
var StateHandlersSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 218);
var StateHandlerSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 219);
var ActivityHandlerSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 220);
var MethodNamesSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 221);
var NamedAlarmHandlersSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 222);
var NamedAlarmHandlerSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 223);
var AttachResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 224);
var RenewAttachmentRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 225);
var TaskFailuresSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 226);
var RenewAttachmentResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 227);
var GrantsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 228);
var ProcessRolesSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 229);
var WatchAttachmentRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 230);
var WatchAttachmentResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 231);
var DeliverySchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 232);
var ChainedCallSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 233);
var ChainedResultSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 234);
var DeliveredStreamSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 235);
var StepInputSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 236);
var ActivityEndSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 237);
var ActivityFailureSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 238);
var NamedAlarmTimesSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 239);
var NamedAlarmTimeSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 240);
var StepChangeSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 241);
var ActivityStartSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 242);
var NamedAlarmChangesSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 243);
var NamedAlarmChangeSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 244);
var RejectionSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 245);
var FinishDeliveriesRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 246);
var DeliveryResultSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 247);
var FinishDeliveriesResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 248);
var DetachRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 249);
var DetachResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 250);
var LookUpSharderRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 251);
var LookUpSharderResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 252);
var ErrorDetailSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 253);
var ErrorFactsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 254);
var CountQueuedCallsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 255);
var CountQueuedCallsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 256);
var InboxSetupReportSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 257);
var InboxProblemSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 258);
var QueuedCallCountsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 259);
var ListQueuedCallsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 260);
var ListQueuedCallsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 261);
var QueuedCallStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 262);
var RetryQueuedCallsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 263);
var RetryQueuedCallsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 264);
var ImportQueuedCallsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 265);
var ImportQueuedCallsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 266);
var DiscardQueuedCallsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 267);
var QueuedCallIdsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 268);
var DiscardQueuedCallsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 269);
var LostRecordsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 270);
var AlarmPhase;
((AlarmPhase) => {
  AlarmPhase[AlarmPhase["UNSPECIFIED"] = 0] = "UNSPECIFIED";
  AlarmPhase[AlarmPhase["PENDING"] = 1] = "PENDING";
  AlarmPhase[AlarmPhase["LATE"] = 2] = "LATE";
  AlarmPhase[AlarmPhase["FAILED"] = 3] = "FAILED";
})(AlarmPhase ||= {});
var AlarmPhaseSchema = /* @__PURE__ */ enumDesc(file_hedgerow_v1_hedgerow, 0);
var ActivityAction;
((ActivityAction) => {
  ActivityAction[ActivityAction["UNSPECIFIED"] = 0] = "UNSPECIFIED";
  ActivityAction[ActivityAction["RETRY"] = 1] = "RETRY";
  ActivityAction[ActivityAction["CANCEL"] = 2] = "CANCEL";
  ActivityAction[ActivityAction["DISCARD"] = 3] = "DISCARD";
})(ActivityAction ||= {});
var ActivityActionSchema = /* @__PURE__ */ enumDesc(file_hedgerow_v1_hedgerow, 1);
var DeliveryKind;
((DeliveryKind) => {
  DeliveryKind[DeliveryKind["UNSPECIFIED"] = 0] = "UNSPECIFIED";
  DeliveryKind[DeliveryKind["SEND"] = 1] = "SEND";
  DeliveryKind[DeliveryKind["BROADCAST"] = 2] = "BROADCAST";
  DeliveryKind[DeliveryKind["KEY"] = 3] = "KEY";
})(DeliveryKind ||= {});
var DeliveryKindSchema = /* @__PURE__ */ enumDesc(file_hedgerow_v1_hedgerow, 2);
var HedgerowService = /* @__PURE__ */ serviceDesc(file_hedgerow_v1_hedgerow, 0);
var RunService = /* @__PURE__ */ serviceDesc(file_hedgerow_v1_hedgerow, 1);
var ScheduleService = /* @__PURE__ */ serviceDesc(file_hedgerow_v1_hedgerow, 2);
var ActorService = /* @__PURE__ */ serviceDesc(file_hedgerow_v1_hedgerow, 3);
var InboxService = /* @__PURE__ */ serviceDesc(file_hedgerow_v1_hedgerow, 4);

// src/runtime/abort.ts
var followers = new WeakMap;
function onAbort(signal, run) {
  let runs = followers.get(signal);
  if (runs === undefined) {
    const shared = new Set;
    runs = shared;
    followers.set(signal, shared);
    const abort = () => {
      for (const each of shared) {
        shared.delete(each);
        each();
      }
    };
    signal.addEventListener("abort", abort, { once: true });
  }
  runs.add(run);
  return () => void runs.delete(run);
}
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
function checkOnRead(signal, check) {
  if (!checks.has(signal))
    Object.defineProperties(signal, CHECKED_PROPERTIES);
  checks.set(signal, check);
  return signal;
}
function anySignal(caller, end) {
  const joint = new AbortController;
  const unfollows = [];
  const leave = () => {
    for (const unfollow of unfollows)
      unfollow();
  };
  for (const signal of [caller, end]) {
    const abort = () => {
      leave();
      joint.abort(signal.reason);
    };
    if (signal.aborted)
      joint.abort(signal.reason);
    else
      unfollows.push(onAbort(signal, abort));
  }
  if (joint.signal.aborted)
    leave();
  if (checks.has(caller) || checks.has(end))
    checkOnRead(joint.signal, () => caller.aborted || end.aborted);
  return { signal: joint.signal, leave };
}

// src/runtime/iteration.ts
var LEFT = new HedgerowError("canceled", "the caller has left the loop");
function onLeave(items, leave) {
  const { return: end, throw: fail } = items;
  items.return = (value) => {
    leave();
    return end.call(items, value);
  };
  items.throw = (error) => {
    leave();
    return fail.call(items, error);
  };
  return items;
}
function withLeaveSignal(create) {
  const left = new AbortController;
  return onLeave(create(left.signal), () => left.abort(LEFT));
}
function joinSignals(caller, left) {
  return caller ? anySignal(caller, left) : { signal: left, leave() {} };
}
async function* untilLeft(left, caller, open) {
  const { signal, leave } = joinSignals(caller, left);
  try {
    for await (const item of open(signal)) {
      if (left.aborted)
        return;
      yield item;
    }
  } catch (error) {
    if (!left.aborted)
      throw error;
  } finally {
    leave();
  }
}

// src/portable/keys/key-scans.ts
var ALL_VERSIONS = -1;
function scan(cluster, prefix, options) {
  checkArguments("scan", { prefix }, options, OPTIONS_OF.call);
  return itemsOfPages(options?.signal, (pageToken, signal) => cluster.list({ ...options, prefix, pageToken, signal }), (page) => page.entries);
}
function scanKeys(cluster, prefix, options) {
  checkArguments("scanKeys", { prefix }, options, OPTIONS_OF.call);
  return itemsOfPages(options?.signal, (pageToken, signal) => cluster.keys({ ...options, prefix, pageToken, signal }), (page) => page.keys.map(({ key }) => key));
}
function scanHistory(cluster, key, options) {
  checkArguments("history", { key }, options, OPTIONS_OF.call);
  return itemsOfPages(options?.signal, (pageToken, signal) => cluster.getPage(key, { ...options, limit: ALL_VERSIONS, pageToken, signal }), (page) => page.entries);
}
function itemsOfPages(caller, readPage, itemsOf) {
  async function* pages(signal) {
    let pageToken;
    do {
      const page = await readPage(pageToken, signal);
      yield page;
      pageToken = page.nextPageToken ?? undefined;
    } while (pageToken !== undefined);
  }
  return withLeaveSignal(async function* (left) {
    for await (const page of untilLeft(left, caller, pages))
      yield* itemsOf(page);
  });
}

// src/runtime/operation.ts
var CALLER_MARGIN_MS = 1000;

class Operation {
  clock;
  what;
  shutdown;
  deadline;
  timeoutMs;
  #caller;
  #controller = null;
  #reason = null;
  #armed = false;
  #disposed = false;
  #racing = null;
  #timer = null;
  #unfollowCaller = null;
  #unfollowShutdown = null;
  constructor(clock, what, options, defaultTimeoutMs, shutdown) {
    this.clock = clock;
    this.what = what;
    this.shutdown = shutdown;
    this.timeoutMs = options.timeoutMs ?? defaultTimeoutMs;
    this.deadline = clock.now() + this.timeoutMs;
    this.#caller = options.signal;
  }
  get callerSignal() {
    return this.#caller;
  }
  get signal() {
    if (this.#controller === null) {
      this.#controller = new AbortController;
      this.#arm();
      if (this.#reason !== null)
        this.#controller.abort(this.#reason);
    }
    return this.#controller.signal;
  }
  get ended() {
    if (this.#reason !== null || this.#disposed)
      return this.#reason;
    if (this.#caller?.aborted)
      return givenReason(this.#caller) ?? this.#canceled();
    if (this.shutdown?.aborted)
      return givenReason(this.shutdown) ?? this.#stopped();
    return this.clock.now() >= this.deadline ? this.#timedOut() : null;
  }
  remainingMs() {
    return Math.max(0, this.deadline - this.clock.now());
  }
  limits() {
    return { timeoutMs: this.remainingMs(), signal: this.#caller };
  }
  endingAt(deadline) {
    if (deadline >= this.deadline)
      return null;
    const options = { signal: this.#caller };
    return new Operation(this.clock, this.what, options, deadline - this.clock.now(), this.shutdown);
  }
  restart(afterMs) {
    if (this.#reason !== null || this.#disposed)
      return;
    this.deadline = this.clock.now() + afterMs + this.timeoutMs;
    this.#timer?.cancel();
    if (this.#armed)
      this.#timer = this.clock.schedule(this.remainingMs(), () => this.#end(this.#timedOut()));
  }
  check() {
    const { ended } = this;
    if (ended !== null)
      throw ended;
  }
  race(work) {
    this.#arm();
    return new Promise((resolve, reject) => {
      if (this.#reason !== null) {
        work.catch(() => {});
        return reject(this.#reason);
      }
      this.#racing ??= new Set;
      const racing = this.#racing;
      racing.add(reject);
      work.then((value) => {
        racing.delete(reject);
        resolve(value);
      }, (error) => {
        racing.delete(reject);
        reject(error);
      });
    });
  }
  onEnd(run) {
    this.#arm();
    this.#racing ??= new Set;
    if (this.#reason === null)
      this.#racing.add(run);
    else
      run(this.#reason);
  }
  abandon() {
    if (this.#reason !== null || !this.#armed)
      return;
    this.#end(new HedgerowError("canceled", `${this.what}: no caller waits any more`));
  }
  cancel(reason) {
    if (this.#reason === null && !this.#disposed)
      this.#end(this.ended ?? reason);
  }
  [disposeSymbol]() {
    this.#disposed = true;
    this.#timer?.cancel();
    this.#unfollowCaller?.();
    this.#unfollowShutdown?.();
  }
  #arm() {
    if (this.#armed)
      return;
    this.#armed = true;
    this.#reason = this.ended;
    if (this.#reason !== null || this.#disposed)
      return;
    if (this.deadline < Infinity) {
      this.#timer = this.clock.schedule(this.remainingMs(), () => this.#end(this.#timedOut()));
    }
    const { shutdown } = this;
    const caller = this.#caller;
    if (caller !== undefined) {
      this.#unfollowCaller = onAbort(caller, () => this.#end(givenReason(caller) ?? this.#canceled()));
    }
    if (shutdown !== undefined) {
      this.#unfollowShutdown = onAbort(shutdown, () => this.#end(givenReason(shutdown) ?? this.#stopped()));
    }
  }
  #end(reason) {
    this.#reason = reason;
    for (const reject of this.#racing ?? [])
      reject(reason);
    this.#controller?.abort(reason);
    this[disposeSymbol]();
  }
  #timedOut() {
    return deadlineError(Math.max(0, this.timeoutMs), this.what);
  }
  #canceled() {
    return new HedgerowError("canceled", `${this.what}: canceled by the caller`);
  }
  #stopped() {
    return new HedgerowError("stopped", `${this.what}: the node is stopping`);
  }
}
function givenReason(signal) {
  const reason = signal.reason;
  return reason instanceof HedgerowError ? reason : null;
}
function sleep(clock, ms, signal) {
  return new Promise((resolve, reject) => {
    if (signal?.aborted)
      return reject(signal.reason);
    const timer = clock.schedule(ms, () => {
      unfollow?.();
      resolve();
    });
    const unfollow = signal && onAbort(signal, () => {
      timer.cancel();
      reject(signal.reason);
    });
  });
}
function sleepWithBackoff({ clock, random }, attempt, { first, longest }, signal) {
  return sleep(clock, backoffMs(random, attempt, first, longest), signal);
}

// src/portable/actors/actor-watch.ts
var RESTART_PAUSE_MS = 1000;
var LOST_POSITION = ["expired", "invalid_argument"];
var OUTAGE = ["unavailable", "timeout", "outcome_unknown", "overloaded"];
function watchState(watched, caller) {
  return withLeaveSignal(async function* (left) {
    const { signal, leave } = joinSignals(caller, left);
    try {
      for await (const stored of storedStates(watched, signal))
        yield watched.decode(stored);
    } catch (error) {
      if (!signal.aborted)
        throw error;
    } finally {
      leave();
    }
  });
}
async function* storedStates({ cluster, clock, key }, signal) {
  let last = null;
  for (;; ) {
    const before = last;
    let survived = last === null ? [] : OUTAGE;
    try {
      const current = await cluster.getEntry(key, { signal });
      survived = LOST_POSITION;
      if (last !== (current?.version ?? ""))
        yield current?.value ?? null;
      last = current?.version ?? "";
      const start = current === undefined ? { initial: true } : { fromId: current.version };
      for await (const { value, version, deleted } of cluster.watch(key, { ...start, signal })) {
        last = deleted ? "" : version;
        yield deleted ? null : value;
      }
      return;
    } catch (error) {
      if (!HedgerowError.is(error) || !survived.includes(error.code))
        throw error;
      if (last === before)
        await sleep(clock, RESTART_PAUSE_MS, signal);
    }
  }
}

// src/portable/messages/message-data.ts
function textOf(data) {
  checkArguments("textOf", { data });
  return decode(data);
}
function jsonOf(data) {
  checkArguments("jsonOf", { data });
  try {
    return JSON.parse(decode(data));
  } catch (cause) {
    const message = "jsonOf: the data are not JSON: send JSON, or read them with textOf";
    throw new HedgerowError("invalid_argument", message, { cause });
  }
}
function decode(data) {
  return typeof data === "string" ? data : decodeUtf8WithBom(data);
}

// src/portable/actors/actor-handle.ts
var callerWarnings = new WeakMap;
function actorHandle(cluster, { clock, logger }, declaration, id) {
  const actor = checkedActor("actor", declaration);
  const key = actorKey("actor", actor, id);
  const warnings = warningsOf(logger, actor);
  const decode = (stored) => stateDecoderOf(logger, actor)(key, stored);
  const callsWith = (options) => actorCalls(actor, { key, warnings }, (message) => cluster.sendToOwner(key, message, options));
  const own = {
    key,
    with(options) {
      checkOwnerCall("with", {}, options);
      return callsWith(options);
    },
    async state(options) {
      checkArguments("state", {}, options, OPTIONS_OF.call);
      return decode((await cluster.getEntry(key, options))?.value ?? null);
    },
    async findState(options) {
      checkArguments("findState", {}, options, OPTIONS_OF.call);
      const entry = await cluster.getEntry(key, options);
      return entry && decode(entry.value);
    },
    watch(options) {
      checkArguments("watch", {}, options, ["signal"]);
      return watchState({ cluster, clock, key, decode }, options?.signal);
    }
  };
  return Object.assign(own, callsWith());
}
function stateDecoderOf(logger, actor) {
  const warnings = warningsOf(logger, actor);
  return (key, stored) => actor.json.decode(key, stored, warnings, "this process's actor");
}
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

// src/portable/actors/actor-info.ts
import { durationMs as durationMs2, timestampDate } from "@bufbuild/protobuf/wkt";
var MAX_INSPECTED_CALLS = 100;
function actorInfoOf(key, { state, owner, alarms, activities, running, unreported }, { calls, next }) {
  return {
    key,
    state: state?.value ?? null,
    owner: owner || null,
    alarms: alarms.map(alarmInfoOf),
    activities: activities.map(activityInfoOf),
    queuedCalls: calls.map((call) => queuedCallInfoOf(call, running)),
    hasMoreQueuedCalls: next !== "",
    running: running.map(stepInfoOf),
    unreportedNodes: unreported.map(({ address }) => address)
  };
}
function checkQueuedCallId(id) {
  if (id === "")
    throw usageError("retryQueuedCall: id is empty: give one of inspectActor");
}
function alarmInfoOf(alarm) {
  const { name = "", time, attempts, error } = alarm;
  const phase = alarmPhaseOf(alarm);
  return { name, phase, time: time ? timestampDate(time) : null, attempts, error: error || null };
}
function alarmPhaseOf({ running, phase, retrying }) {
  if (running !== undefined)
    return "running";
  if (phase === 3 /* FAILED */)
    return "failed";
  if (phase === 2 /* LATE */)
    return "late";
  return retrying ? "retrying" : "pending";
}
function activityInfoOf(activity) {
  const { id, name, phase, startTime, time, attempts, error, isCanceled, worker } = activity;
  return {
    id,
    name,
    phase,
    startedAt: startTime ? timestampDate(startTime) : new Date(0),
    time: time ? timestampDate(time) : null,
    attempts,
    error: error || null,
    isCanceled,
    worker: worker || null
  };
}
function queuedCallInfoOf(call, running) {
  const { id, message, queued, attempts, error } = call;
  const phase = running.some((step) => step.id === id) ? "running" : call.phase;
  const queuedAt = queued ? timestampDate(queued) : new Date(0);
  return { id, message, phase, queuedAt, attempts, error: error || null };
}
function stepInfoOf(step) {
  const { kind, name, stage, worker, age, waitingCalls, isAbandoned } = step;
  const ageMs = age ? durationMs2(age) : 0;
  return { kind, name, stage, worker: worker || null, ageMs, waitingCalls, isAbandoned };
}

// src/portable/actors/actor-list.ts
var MAX_NAMED_KEYS = 20;
function listActors(cluster, logger, declaration, options) {
  const actor = checkedActor("listActors", declaration);
  checkArguments("listActors", {}, options, OPTIONS_OF.call);
  const { prefix } = actor;
  const decode = stateDecoderOf(logger, actor);
  const open = (signal) => entriesUnder(cluster, prefix, { ...options, signal });
  return withLeaveSignal(async function* (left) {
    const unreadable = new UnreadableStates;
    try {
      for await (const { key, value } of untilLeft(left, options?.signal, open)) {
        let state;
        try {
          state = decode(key, value);
        } catch (error) {
          unreadable.add(key, HedgerowError.from(error));
          continue;
        }
        yield { id: key.slice(prefix.length), state };
      }
      const error = left.aborted ? null : unreadable.takeError();
      if (error !== null)
        throw error;
    } finally {
      const error = unreadable.takeError();
      if (error !== null)
        logger.warn(error.message);
    }
  });
}

class UnreadableStates {
  #first = null;
  #keys = [];
  #unnamed = 0;
  add(key, error) {
    this.#first ??= error;
    if (this.#keys.length < MAX_NAMED_KEYS)
      this.#keys.push(key);
    else
      this.#unnamed++;
  }
  takeError() {
    const first = this.#first;
    if (first === null)
      return null;
    this.#first = null;
    const named = this.#keys.map((key) => JSON.stringify(key)).join(", ");
    const more = this.#unnamed === 0 ? "" : ` and ${this.#unnamed} more`;
    const message = `the list has left out the unreadable states of ${named}${more}: ${first.message}`;
    return new HedgerowError(first.code, message, { cause: first, key: this.#keys[0] });
  }
}
async function* entriesUnder(cluster, prefix, options) {
  const renewing = { ...options, [RENEWS_SNAPSHOT]: true };
  for await (const entry of cluster.scan(prefix, renewing))
    if (entry.key !== prefix)
      yield entry;
}

// src/concurrency/waiting-list.ts
class WaitingList {
  #waiters = new Set;
  get size() {
    return this.#waiters.size;
  }
  get first() {
    return this.#waiters.values().next().value?.request;
  }
  wait(operation, request, onUnused) {
    const { promise, resolve: admit } = Promise.withResolvers();
    const waiter = { request, admit };
    this.#waiters.add(waiter);
    return operation.race(promise).catch((error) => {
      if (!this.#waiters.delete(waiter))
        onUnused?.();
      throw error;
    });
  }
  admitFirst() {
    const [first] = this.#waiters;
    if (first === undefined)
      return false;
    this.#waiters.delete(first);
    first.admit();
    return true;
  }
}

// src/concurrency/keyed-mutex.ts
var MAX_WAITING = 1e4;

class KeyedMutex {
  what;
  #held = new Map;
  #waiting = 0;
  constructor(what = "locks") {
    this.what = what;
  }
  get waiting() {
    return this.#waiting;
  }
  take(name, operation) {
    if (this.#waiting >= MAX_WAITING) {
      const message = `${MAX_WAITING} callers wait for ${this.what} on this node already: try again later`;
      throw new HedgerowError("overloaded", message);
    }
    this.#waiting++;
    const waiters = this.#held.get(name);
    if (waiters === undefined) {
      this.#held.set(name, new WaitingList);
      return this.#holding(name);
    }
    return waiters.wait(operation, undefined, () => this.#passOn(name)).then(() => this.#holding(name), (error) => {
      this.#waiting--;
      throw error;
    });
  }
  #holding(name) {
    let isHeld = true;
    const release = () => {
      if (!isHeld)
        return;
      isHeld = false;
      this.#waiting--;
      this.#passOn(name);
    };
    return { [disposeSymbol]: release };
  }
  #passOn(name) {
    if (this.#held.get(name)?.admitFirst() === false)
      this.#held.delete(name);
  }
}

// src/portable/keys/update-pacer.ts
var REST_RATIO = { alone: 0.1, contended: 3 };
var PAUSE_MS = { min: 100, max: 200 };
var CONTENDED_MS = 2000;

class UpdatePacer {
  clock;
  #lastWrites = new Map;
  #sweepAt = 0;
  constructor(clock) {
    this.clock = clock;
  }
  pauseMs(key) {
    const restMs = (this.#lastWrites.get(key)?.restedAt ?? -Infinity) - this.clock.now();
    return restMs < PAUSE_MS.min ? 0 : restMs;
  }
  recordWrite(key, previous, version, startedAt) {
    const now = this.clock.now();
    this.#sweep(now);
    const last = this.#lastWrites.get(key) ?? {
      version: previous,
      contendedUntil: now,
      restedAt: startedAt
    };
    const contendedUntil = last.version === previous ? last.contendedUntil : now + CONTENDED_MS;
    const ratio = now < contendedUntil ? REST_RATIO.contended : REST_RATIO.alone;
    const restMs = Math.max(0, last.restedAt - startedAt) + (now - startedAt) * ratio;
    const restedAt = now + Math.min(restMs, PAUSE_MS.max);
    this.#lastWrites.set(key, { version, contendedUntil, restedAt });
  }
  #sweep(now) {
    if (now < this.#sweepAt)
      return;
    this.#sweepAt = now + CONTENDED_MS;
    for (const [key, { restedAt }] of this.#lastWrites)
      if (restedAt + CONTENDED_MS < now)
        this.#lastWrites.delete(key);
  }
}

// src/portable/keys/key-updater.ts
var BACKOFF_MS = { first: 4, longest: 100 };
var RESERVED_SHARE = 0.1;
var MAX_PAUSE_SHARE = 0.1;

class KeyUpdater {
  options;
  #mutex = new KeyedMutex("updates");
  #pacer;
  #changing = new Set;
  constructor(options) {
    this.options = options;
    this.#pacer = new UpdatePacer(options.runtime.clock);
  }
  async update(key, change, options = {}) {
    let __stack = [];
    try {
      checkUpdate(key, change, options);
      if (this.#changing.has(key))
        throw usageError(`${callOf2(key)}: called by a change of the same key: return the value instead`);
      const { runtime, timeoutMs } = this.options;
      const { clock, random } = runtime;
      const operation = __using(__stack, new Operation(clock, "update", options, timeoutMs), 0);
      const lastStart = clock.now() + operation.timeoutMs * (1 - RESERVED_SHARE);
      const _mutex = __using(__stack, await this.#takeMutex(key, operation, lastStart), 0);
      let pauseMs = Math.min(this.#pacer.pauseMs(key), operation.remainingMs() * MAX_PAUSE_SHARE);
      for (let conflicts = 0;; conflicts++) {
        if (pauseMs > 0)
          await sleep(clock, pauseMs, operation.signal);
        const result = await this.#attempt(key, change, options, operation);
        if (!(result instanceof HedgerowError))
          return result;
        pauseMs = backoffMs(random, conflicts, BACKOFF_MS.first, BACKOFF_MS.longest);
        if (clock.now() + pauseMs >= lastStart)
          throw contentionError(key, conflicts + 1, result);
      }
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  async #takeMutex(key, operation, lastStart) {
    let __stack = [];
    try {
      operation.check();
      const { clock } = this.options.runtime;
      const call = { signal: operation.callerSignal };
      const wait = __using(__stack, new Operation(clock, "update", call, lastStart - clock.now()), 0);
      try {
        return await this.#mutex.take(key, wait);
      } catch (error) {
        throw HedgerowError.is(error, "timeout") ? queueTimeoutError(key) : error;
      }
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  async #attempt(key, change, options, operation) {
    const { cluster, runtime } = this.options;
    const startedAt = runtime.clock.now();
    const [entry] = await cluster.get(key, remainingCall(operation));
    const ifVersion = entry?.version ?? "";
    const value = await this.#callChange(key, change, entry?.value, operation);
    if (value === undefined)
      return { value: entry?.value, version: ifVersion, changed: false };
    const lifetime = lifetimeOf(entry, options);
    const write = { ...options, ...lifetime, ...remainingCall(operation), ifVersion };
    try {
      const { version } = await cluster.put(key, value, write);
      this.#pacer.recordWrite(key, ifVersion, version, startedAt);
      return { value, version, changed: true };
    } catch (error) {
      if (HedgerowError.is(error, "conflict") && error.current !== undefined)
        return error;
      throw error;
    }
  }
  async #callChange(key, change, current, operation) {
    let returned;
    this.#changing.add(key);
    try {
      returned = change(current);
    } finally {
      this.#changing.delete(key);
    }
    const value = typeof returned === "string" ? returned : await operation.race(Promise.resolve(returned));
    if (value === undefined || typeof value === "string")
      return value;
    const fix = "return a string, or undefined to write nothing";
    throw usageError(`${callOf2(key)}: change returned ${kindOf(value)}: ${fix}`);
  }
}
function checkUpdate(key, change, options) {
  checkArguments("update", { key, change }, options, OPTIONS_OF.update);
  if (options.ttl === undefined)
    return;
  requireTtl("update", options.ttl);
  if (options.ephemeral)
    throw usageError("update: ttl and ephemeral exclude each other: drop one");
}
function remainingCall(operation) {
  operation.check();
  return { timeoutMs: operation.remainingMs(), signal: operation.callerSignal };
}
function lifetimeOf(entry, { ttl, ephemeral }) {
  if (ttl !== undefined || ephemeral === true || entry === undefined)
    return { ttl, ephemeral };
  if (!entry.ephemeral)
    return { ttl: entry.ttlMs };
  const fix = "give ephemeral: true, with the fence of its lock if it has one";
  throw usageError(`${callOf2(entry.key)}: the key is ephemeral: ${fix}`);
}
function callOf2(key) {
  return `update of ${JSON.stringify(key)}`;
}
function queueTimeoutError(key) {
  const problem = "not started in time, since this process's earlier updates of the key have not ended";
  const fix = "make fewer at once, and none inside a change of the same key";
  return new HedgerowError("overloaded", `${callOf2(key)}: ${problem}: ${fix}`);
}
function contentionError(key, conflicts, cause) {
  const problem = `other writes came first in all ${conflicts} attempts, so nothing was written`;
  const message = `${callOf2(key)}: ${problem}: allow more time, or let all writers take a lock`;
  return new HedgerowError("conflict", message, { cause, key, current: cause.current });
}

// src/portable/claims/with-claim.ts
async function withClaim(acquisition, work) {
  const held = await acquisition;
  try {
    const { signal } = held;
    signal.throwIfAborted();
    const result = await work(held);
    signal.throwIfAborted();
    return result;
  } finally {
    await held.release();
  }
}
function withPermitOf(acquire, newOwner) {
  return async (work, options) => {
    checkArguments("withPermit", { work }, options, OPTIONS_OF.acquirePermit);
    return await withClaim(acquire({ ...options, owner: options?.owner ?? newOwner() }), work);
  };
}

// src/runtime/signal-listener.ts
var STOP_LIMIT_MS = 8000;
var ERRORS_MS = 100;
var UNCAUGHT = ["uncaughtException", "unhandledRejection"];
var ALL_LISTENERS = Symbol.for("hedgerow.signal-listeners");
function allListeners() {
  const shared = globalThis;
  shared[ALL_LISTENERS] ??= { functions: new WeakSet, stopping: new Set };
  return shared[ALL_LISTENERS];
}
function isProgramListener(listener) {
  return !allListeners().functions.has(listener);
}
function programListens(signal) {
  return globalThis.process.listeners(signal).filter(isProgramListener).length > signalExitListeners();
}

class SignalListener {
  clock;
  signals;
  onSignal;
  #signaledAt = null;
  constructor(clock, signals, onSignal) {
    this.clock = clock;
    this.signals = signals;
    this.onSignal = onSignal;
    allListeners().functions.add(onSignal);
  }
  listen(order) {
    const { process: process2 } = globalThis;
    const listener = this.onSignal;
    for (const signal of this.signals.filter((each) => !isIgnored(each))) {
      if (order === "first")
        process2.prependListener(signal, listener);
      else
        process2.on(signal, listener);
    }
  }
  unlisten() {
    for (const signal of this.signals)
      globalThis.process.off(signal, this.onSignal);
  }
  stopAndEnd(signal, stop, extraMs) {
    const now = this.clock.now();
    if (this.#signaledAt === null) {
      this.#signaledAt = now;
      allListeners().stopping.add(this);
      this.clock.schedule(STOP_LIMIT_MS + extraMs, () => this.#end(signal));
      stop().then(() => this.#end(signal));
    } else if (now - this.#signaledAt >= SAME_SIGNAL_MS) {
      this.#end(signal);
    }
  }
  #end(signal) {
    const { stopping } = allListeners();
    this.unlisten();
    stopping.delete(this);
    if (stopping.size === 0)
      endBySignal(signal);
  }
}
async function stopDespiteErrors(clock, stops) {
  const { process: process2 } = globalThis;
  for (const event of UNCAUGHT)
    process2.on(event, printUnlessInterrupted);
  await Promise.allSettled(stops.map((stop) => stop()));
  clock.schedule(ERRORS_MS, () => {
    for (const event of UNCAUGHT)
      process2.off(event, printUnlessInterrupted);
  });
}
function printUnlessInterrupted(error) {
  const reason = isError(error) && error.name === "AbortError" ? error.cause : error;
  if (!(isError(reason) && reason.name === "HedgerowError"))
    console.error(error);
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
var clock = {
  now: () => realTime.now(),
  wallMicros: () => realTime.wallMs() * 1000,
  schedule: (ms, run, kind) => ({ cancel: realTime.after(ms, run, kind) }),
  bootId: ""
};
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
function webRuntime() {
  return { clock, random: webRandom() };
}
var SUSPEND_MS = 1000;
function leaseRuntime() {
  let suspendedMs = 0;
  let lastLead = realTime.wallMs() - clock.now();
  const now = () => {
    const awake = clock.now();
    const lead = realTime.wallMs() - awake;
    const jumpMs = lead - lastLead - (clock.now() - awake);
    if (jumpMs > SUSPEND_MS)
      suspendedMs += jumpMs;
    lastLead = lead;
    return awake + suspendedMs;
  };
  return { clock: { ...clock, now }, random: webRandom() };
}
function jumpDetector(leaseClock) {
  const leadMs = () => leaseClock.now() - clock.now();
  const firstLeadMs = leadMs();
  return () => leadMs() - firstLeadMs > SUSPEND_MS;
}
function bunSkipsCertificateChecks() {
  return "Bun" in globalThis && process.env.NODE_TLS_REJECT_UNAUTHORIZED === "0";
}

// src/client/close-on-signal.ts
class SignaledClients {
  #clients = new Set;
  #justRemoved = new Set;
  #clock = webRuntime().clock;
  #listener = new SignalListener(this.#clock, ["SIGTERM", "SIGINT"], (signal) => this.#onSignal(signal));
  add(client) {
    if (this.#clients.size === 0) {
      this.#listener.listen("first");
      globalThis.process.on("removeListener", this.#onListenerRemoved);
    }
    this.#clients.add(client);
  }
  delete(client) {
    this.#clients.delete(client);
    if (this.#clients.size > 0)
      return;
    this.#listener.unlisten();
    globalThis.process.off("removeListener", this.#onListenerRemoved);
  }
  #onListenerRemoved = (event, listener) => {
    if (!isProgramListener(listener))
      return;
    this.#justRemoved.add(event);
    Promise.resolve().then(() => this.#justRemoved.delete(event));
  };
  #onSignal(signal) {
    const clients = [...this.#clients];
    const closes = clients.map(({ close }) => close);
    const closeAll = () => stopDespiteErrors(this.#clock, closes);
    const graceMs = Math.max(0, ...clients.map((client) => client.graceMs()));
    if (programListens(signal) || this.#justRemoved.has(signal))
      closeAll();
    else
      this.#listener.stopAndEnd(signal, closeAll, graceMs);
  }
}
var signaledClients = null;
function closeAtSignals(client, closed) {
  signaledClients ??= new SignaledClients;
  signaledClients.add(client);
  onAbort(closed, () => signaledClients?.delete(client));
}

// src/portable/actors/erased-actor.ts
function erasedActorOf(response) {
  const { hadState = false, alarms = 0, ids = 0, queuedCalls = 0, activities = 0 } = response;
  const found = response.found === true || hadState || alarms + ids + queuedCalls > 0;
  return {
    found,
    hadState,
    alarms,
    ids,
    ...queuedCalls > 0 && { queuedCalls },
    ...activities > 0 && { activities }
  };
}

// src/runtime/reject-after-tick.ts
async function rejectAfterTick(clock, error) {
  await sleep(clock, 0);
  throw error;
}

// src/client/transport/connection.ts
import { Code as Code4, ConnectError as ConnectError3 } from "@connectrpc/connect";
import {
  createMethodSerializationLookup,
  encodeEnvelope,
  readAllBytes
} from "@connectrpc/connect/protocol";
import { createTransport, endStreamFlag as endStreamFlag2 } from "@connectrpc/connect/protocol-connect";

// src/rpc/errors.ts
import { create as create2 } from "@bufbuild/protobuf";
import { Code as Code2, ConnectError } from "@connectrpc/connect";
import {
  codeToHttpStatus,
  errorFromJsonBytes,
  errorToJson
} from "@connectrpc/connect/protocol-connect";

// src/gen/hedgerow/v1/peer_pb.ts
import { fileDesc as fileDesc2, messageDesc as messageDesc2, serviceDesc as serviceDesc2 } from "@bufbuild/protobuf/codegenv2";
var file_hedgerow_v1_peer = /* @__PURE__ */ fileDesc2("ChZoZWRnZXJvdy92MS9wZWVyLnByb3RvEgtoZWRnZXJvdy52MSKZAgoKQmF0Y2hFcnJvchIMCgRjb2RlGAEgASgJEg8KB21lc3NhZ2UYAiABKAkSJwoGbGVhZGVyGAMgASgLMhcuaGVkZ2Vyb3cudjEuTGVhZGVySGludBIWCg5yZXRyeV9kZWxheV9tcxgEIAEoDRIUCgdjdXJyZW50GAUgASgJSACIAQESJgoEbG9zdBgGIAEoCzIYLmhlZGdlcm93LnYxLkxvc3RSZWNvcmRzEikKCXJlamVjdGlvbhgHIAEoCzIWLmhlZGdlcm93LnYxLlJlamVjdGlvbhIOCgZyZWFzb24YCCABKAkSJgoFZmFjdHMYCSABKAsyFy5oZWRnZXJvdy52MS5FcnJvckZhY3RzQgoKCF9jdXJyZW50Ij4KCkxlYWRlckhpbnQSDwoHYWRkcmVzcxgBIAEoCRINCgV0b2tlbhgCIAEoBBIQCghyZWxlYXNlZBgDIAEoCCKIAQoNQXBwZW5kUmVxdWVzdBILCgNrZXkYASABKAkSDQoFdmFsdWUYAiABKAkSCgoCaWQYAyABKAkSFwoKaWZfdmVyc2lvbhgEIAEoCUgAiAEBEhIKCmZlbmNlX25hbWUYBSABKAkSEwoLZmVuY2VfdG9rZW4YBiABKARCDQoLX2lmX3ZlcnNpb24iIwoOQXBwZW5kUmVzcG9uc2USEQoJdGltZXN0YW1wGAEgASgBImIKDkRlbGl2ZXJSZXF1ZXN0EgwKBGRhdGEYASABKAwSCgoCaWQYAiABKAkSDwoHYXR0ZW1wdBgDIAEoDRIMCgRmcm9tGAQgASgJEhcKD21heF9yZXBseV9ieXRlcxgFIAEoDSIfCg9EZWxpdmVyUmVzcG9uc2USDAoEZGF0YRgBIAEoDCJrChdEZWxpdmVyQnJvYWRjYXN0UmVxdWVzdBIMCgRkYXRhGAEgASgMEgoKAmlkGAIgASgJEg8KB2F0dGVtcHQYAyABKA0SDAoEZnJvbRgEIAEoCRIXCg9tYXhfcmVwbHlfYnl0ZXMYBSABKA0iKAoYRGVsaXZlckJyb2FkY2FzdFJlc3BvbnNlEgwKBGRhdGEYASABKAwiOgoPQW5ub3VuY2VSZXF1ZXN0EicKBmxlYWRlchgBIAEoCzIXLmhlZGdlcm93LnYxLkxlYWRlckhpbnQiEgoQQW5ub3VuY2VSZXNwb25zZSIwChNSZXNpZ25MZWFkZXJSZXF1ZXN0EgoKAnRvGAEgASgJEg0KBXRva2VuGAIgASgEIkUKFFJlc2lnbkxlYWRlclJlc3BvbnNlEg8KB2FkZHJlc3MYASABKAkSDQoFdG9rZW4YAiABKAQSDQoFc3RheXMYAyABKAgiOgoWUHJlZmVyU3VjY2Vzc29yUmVxdWVzdBINCgV0b2tlbhgBIAEoBBIRCglzdWNjZXNzb3IYAiABKAkiGQoXUHJlZmVyU3VjY2Vzc29yUmVzcG9uc2UiEAoORXhhbWluZVJlcXVlc3QiQAoPRXhhbWluZVJlc3BvbnNlEi0KCWNvbmRpdGlvbhgBIAEoCzIaLmhlZGdlcm93LnYxLk5vZGVDb25kaXRpb24iFgoUTGlzdFByb2Nlc3Nlc1JlcXVlc3QiiQEKFUxpc3RQcm9jZXNzZXNSZXNwb25zZRIoCgRub2RlGAEgASgLMhouaGVkZ2Vyb3cudjEuTm9kZVByb2Nlc3NlcxIXCg9oYXNfbGVhZGVyX3Rhc2sYAiABKAgSLQoMaGFuZGxlcl9zZXRzGAMgAygLMhcuaGVkZ2Vyb3cudjEuSGFuZGxlclNldCK9AQoKSGFuZGxlclNldBIMCgRuYW1lGAEgASgJEg4KBmFnZV9tcxgCIAEoARINCgVyb2xlcxgDIAMoCRIQCghoYW5kbGVycxgEIAMoCRIpCgZzdGF0ZXMYBSADKAsyGS5oZWRnZXJvdy52MS5TdGF0ZUhhbmRsZXISFQoNZm9yd2FyZHNfa2V5cxgGIAEoCBIYChBtaXNzaW5nX3ByZWZpeGVzGAcgAygJEhQKDGxhY2tzX3NoYXJkcxgIIAEoCCJeCgtMaW5rUmVxdWVzdBIoCgZmcmFtZXMYASADKAsyGC5oZWRnZXJvdy52MS5TdHJlYW1GcmFtZRIlCgVjYWxscxgCIAMoCzIWLmhlZGdlcm93LnYxLkNhbGxGcmFtZSJfCgxMaW5rUmVzcG9uc2USKAoGZnJhbWVzGAEgAygLMhguaGVkZ2Vyb3cudjEuU3RyZWFtRnJhbWUSJQoFY2FsbHMYAiADKAsyFi5oZWRnZXJvdy52MS5DYWxsRnJhbWUigwIKCUNhbGxGcmFtZRIKCgJpZBgBIAEoDRIOCgZtZXRob2QYAiABKA0SEgoKdGltZW91dF9tcxgDIAEoDRIPCgdtZXNzYWdlGAQgASgMEiYKBWVycm9yGAUgASgLMhcuaGVkZ2Vyb3cudjEuQmF0Y2hFcnJvchIMCgRuYW1lGAYgASgJEg4KBmNhbmNlbBgHIAEoCBIPCgdsZWF2aW5nGAggASgIEhAKCGZpbmlzaGVkGAkgASgIEhMKC3RvdGFsX2J5dGVzGAogASgNEg4KBmNyZWRpdBgLIAEoDRITCgt0cmFjZXBhcmVudBgMIAEoCRISCgp0cmFjZXN0YXRlGA0gASgJIpkCCgtTdHJlYW1GcmFtZRIOCgZzdHJlYW0YASABKA0SEAoIbWVzc2FnZXMYAiADKAwSDgoGY3JlZGl0GAMgASgNEiUKBG9wZW4YBCABKAsyFy5oZWRnZXJvdy52MS5TdHJlYW1PcGVuEg0KBXRha2VuGAUgASgIEiMKA2VuZBgGIAEoCzIWLmhlZGdlcm93LnYxLlN0cmVhbUVuZBIVCghwYXVzZV9tcxgHIAEoDUgAiAEBEg4KBnN0cmljdBgIIAEoCBIVCg1uZWVkZWRfY3JlZGl0GAkgASgNEh0KEHdhaXRzX2Zvcl9tZW1vcnkYCiABKAhIAYgBAUILCglfcGF1c2VfbXNCEwoRX3dhaXRzX2Zvcl9tZW1vcnkiVAoKU3RyZWFtT3BlbhIMCgRraW5kGAEgASgJEg8KB29wZW5pbmcYAiABKAwSEwoLdHJhY2VwYXJlbnQYAyABKAkSEgoKdHJhY2VzdGF0ZRgEIAEoCSIzCglTdHJlYW1FbmQSJgoFZXJyb3IYASABKAsyFy5oZWRnZXJvdy52MS5CYXRjaEVycm9yIr4BCg1TdHJlYW1PcGVuaW5nEjoKCG1ldGFkYXRhGAEgAygLMiguaGVkZ2Vyb3cudjEuU3RyZWFtT3BlbmluZy5NZXRhZGF0YUVudHJ5EgwKBGZyb20YAiABKAkSHQoQYWNjZXB0X3dpdGhpbl9tcxgDIAEoDUgAiAEBGi8KDU1ldGFkYXRhRW50cnkSCwoDa2V5GAEgASgJEg0KBXZhbHVlGAIgASgJOgI4AUITChFfYWNjZXB0X3dpdGhpbl9tczLSBQoLUGVlclNlcnZpY2USQQoGQXBwZW5kEhouaGVkZ2Vyb3cudjEuQXBwZW5kUmVxdWVzdBobLmhlZGdlcm93LnYxLkFwcGVuZFJlc3BvbnNlEkQKB0RlbGl2ZXISGy5oZWRnZXJvdy52MS5EZWxpdmVyUmVxdWVzdBocLmhlZGdlcm93LnYxLkRlbGl2ZXJSZXNwb25zZRJfChBEZWxpdmVyQnJvYWRjYXN0EiQuaGVkZ2Vyb3cudjEuRGVsaXZlckJyb2FkY2FzdFJlcXVlc3QaJS5oZWRnZXJvdy52MS5EZWxpdmVyQnJvYWRjYXN0UmVzcG9uc2USRwoIQW5ub3VuY2USHC5oZWRnZXJvdy52MS5Bbm5vdW5jZVJlcXVlc3QaHS5oZWRnZXJvdy52MS5Bbm5vdW5jZVJlc3BvbnNlElMKDFJlc2lnbkxlYWRlchIgLmhlZGdlcm93LnYxLlJlc2lnbkxlYWRlclJlcXVlc3QaIS5oZWRnZXJvdy52MS5SZXNpZ25MZWFkZXJSZXNwb25zZRJcCg9QcmVmZXJTdWNjZXNzb3ISIy5oZWRnZXJvdy52MS5QcmVmZXJTdWNjZXNzb3JSZXF1ZXN0GiQuaGVkZ2Vyb3cudjEuUHJlZmVyU3VjY2Vzc29yUmVzcG9uc2USRAoHRXhhbWluZRIbLmhlZGdlcm93LnYxLkV4YW1pbmVSZXF1ZXN0GhwuaGVkZ2Vyb3cudjEuRXhhbWluZVJlc3BvbnNlElYKDUxpc3RQcm9jZXNzZXMSIS5oZWRnZXJvdy52MS5MaXN0UHJvY2Vzc2VzUmVxdWVzdBoiLmhlZGdlcm93LnYxLkxpc3RQcm9jZXNzZXNSZXNwb25zZRI/CgRMaW5rEhguaGVkZ2Vyb3cudjEuTGlua1JlcXVlc3QaGS5oZWRnZXJvdy52MS5MaW5rUmVzcG9uc2UoATABYgZwcm90bzM", [file_hedgerow_v1_hedgerow]);
var LeaderHintSchema = /* @__PURE__ */ messageDesc2(file_hedgerow_v1_peer, 1);

// src/rpc/leader-hint.ts
import { create } from "@bufbuild/protobuf";
function hintFromWire(hint) {
  if (hint === undefined)
    return null;
  const token = Number(hint.token);
  if (!Number.isSafeInteger(token) || token <= 0 || hint.address === "")
    return null;
  return { address: hint.address, token, released: hint.released };
}

// src/rpc/proxy-error.ts
var MEANINGS = {
  400: ["invalid_argument", "see its log"],
  401: ["unauthenticated", "give the credentials that it asks for"],
  403: ["forbidden", "have it admit this client"],
  404: ["not_found", "have it pass /hedgerow.v1.* on to a node"],
  413: ["too_large", "raise its limit for request bodies, as client_max_body_size of nginx"],
  429: ["overloaded", "raise its rate limit, or try again later"],
  502: ["outcome_unknown", "check that the nodes behind it run"],
  503: ["outcome_unknown", "check that the nodes behind it run"],
  504: ["outcome_unknown", "raise its time-out, and check that the nodes behind it run"]
};
var NEVER_FORWARDED = [
  /headers\. reset reason: ((local |remote )?connection (failure|timeout)|overflow|(local|remote) refused)/,
  /^no healthy upstream/,
  /No server is available to handle this request/,
  /503 Service Temporarily Unavailable<\/h1><\/center>\s*<hr><center>nginx/,
  /^no available server/
];
var NEVER_MS = 2 ** 32 - 1;
function isProxyStatus(status) {
  return status in MEANINGS;
}
function proxyError(status, headers, body, url, cause = new Error(`HTTP status ${status}`)) {
  const [code, fix] = MEANINGS[status] ?? ["outcome_unknown", "check that it is a node's address"];
  const server = /^[\w.+/ ()-]{1,60}$/.exec(headers.get("server") ?? "")?.[0] ?? "a proxy";
  const where = url === null ? server : `${server} at ${shownUrl(url)}`;
  const message = `HTTP status ${status} from ${where}, not from a node: ${fix}`;
  const isNotDone = status === 503 && wasNeverForwarded(headers, body);
  const retryDelayMs = status === 429 || status === 503 ? retryAfterMs(status, headers) : undefined;
  return new HedgerowError(isNotDone ? "unavailable" : code, message, {
    retryDelayMs,
    cause,
    reason: routeReasonOf(status)
  });
}
function routeReasonOf(status) {
  if (status === 404)
    return "no_route";
  const isExplained = isProxyStatus(status) || status === 408 || status === 499 || status > 501;
  return isExplained ? undefined : "wrong_route";
}
function lacksRoute(error) {
  return HedgerowError.is(error) && error.reason === "no_route";
}
function asOutage(error) {
  return lacksRoute(error) ? new HedgerowError("unavailable", error.message, { cause: error }) : error;
}
function wasNeverForwarded(headers, body) {
  if (Number(headers.get("x-envoy-attempt-count")) > 1)
    return false;
  if (body.length === 0)
    return headers.get("server") === "Caddy";
  const text = decodeUtf8(body.subarray(0, 1000));
  return NEVER_FORWARDED.some((page) => page.test(text));
}
function retryAfterMs(status, headers) {
  const seconds = /^\d{1,6}$/.exec(headers.get("retry-after") ?? "")?.[0];
  if (seconds !== undefined)
    return Number(seconds) * 1000;
  return status === 429 ? NEVER_MS : undefined;
}

// src/rpc/errors.ts
var FOREIGN_CODES = {
  [Code2.Canceled]: "canceled",
  [Code2.Unknown]: "outcome_unknown",
  [Code2.InvalidArgument]: "invalid_argument",
  [Code2.DeadlineExceeded]: "timeout",
  [Code2.NotFound]: "not_found",
  [Code2.AlreadyExists]: "conflict",
  [Code2.PermissionDenied]: "forbidden",
  [Code2.ResourceExhausted]: "too_large",
  [Code2.FailedPrecondition]: "invalid_argument",
  [Code2.Aborted]: "outcome_unknown",
  [Code2.OutOfRange]: "invalid_argument",
  [Code2.Unimplemented]: "not_supported",
  [Code2.Internal]: "internal",
  [Code2.Unavailable]: "outcome_unknown",
  [Code2.DataLoss]: "internal",
  [Code2.Unauthenticated]: "unauthenticated"
};
var OTHER_REASON = "other";
var NEVER_SENT = new Set([
  "ECONNREFUSED",
  "ENOTFOUND",
  "EAI_AGAIN",
  "HTTP2Unsupported",
  "UND_ERR_CONNECT_TIMEOUT"
]);
var CERTIFICATE_REJECTED = new Set([
  "ERR_TLS_CERT_ALTNAME_INVALID",
  "CERT_CHAIN_TOO_LONG",
  "CERT_HAS_EXPIRED",
  "CERT_NOT_YET_VALID",
  "CERT_REJECTED",
  "CERT_SIGNATURE_FAILURE",
  "CERT_UNTRUSTED",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "INVALID_CA",
  "INVALID_PURPOSE",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE"
]);
function errorDetailOf(error) {
  const { code, leader, retryDelayMs, current, key = "", lost, rejection } = error;
  return {
    ...current !== undefined && { current },
    ...lost !== undefined && { lost: lostToWire(lost) },
    ...rejection !== undefined && { rejection },
    ...reasonToWire(error),
    code,
    key,
    leader: leader?.address ?? "",
    token: BigInt(leader?.token ?? 0),
    released: leader?.released ?? false,
    retryDelayMs: retryDelayToWire(retryDelayMs)
  };
}
function toConnectError(error) {
  return new ConnectError(error.message, ERROR_CODES[error.code].connect, undefined, [{ desc: ErrorDetailSchema, value: errorDetailOf(error) }], error.cause);
}
function fromConnectError(error) {
  return detailOf(error) ?? new HedgerowError(FOREIGN_CODES[error.code] ?? "internal", error.rawMessage, { cause: error });
}
function detailOf(error) {
  for (const detail of error.findDetails(ErrorDetailSchema)) {
    if (!isErrorCode(detail.code))
      continue;
    const hint = create2(LeaderHintSchema, {
      address: detail.leader,
      token: detail.token,
      released: detail.released
    });
    return new HedgerowError(detail.code, error.rawMessage, {
      leader: hintFromWire(hint) ?? undefined,
      retryDelayMs: retryDelayFromWire(detail.retryDelayMs),
      current: detail.current,
      ...detail.key !== "" && { key: detail.key },
      ...detail.lost && { lost: lostFromWire(detail.lost) },
      ...detail.rejection && { rejection: rejectionFromWire(detail.rejection) },
      ...reasonFromWire(detail)
    });
  }
  return null;
}
function errorFromResponse(status, headers, body, url = null) {
  const error = connectErrorOf(headers, body);
  const reported = error && (detailOf(error) ?? (isProxyStatus(status) ? null : fromConnectError(error)));
  return reported ?? proxyError(status, headers, body, url, error ?? undefined);
}
function nodeErrorFrom(headers, body) {
  const error = connectErrorOf(headers, body);
  return error && detailOf(error);
}
function connectErrorOf(headers, body) {
  const none = new ConnectError("no error of Connect");
  try {
    return errorFromJsonBytes(body, headers, none);
  } catch (error) {
    if (error !== none)
      throw error;
    return null;
  }
}
function errorFromFetch(thrown, peer) {
  if (thrown instanceof HedgerowError)
    return thrown;
  const code = codeOf(thrown);
  if (code === "ERR_INVALID_URL") {
    return new HedgerowError("invalid_argument", `${peer} is not an address: give host:port`);
  }
  const isConnecting = isError(thrown) && "syscall" in thrown && thrown.syscall === "connect";
  if (code !== undefined && (isConnecting || NEVER_SENT.has(code) || CERTIFICATE_REJECTED.has(code))) {
    return new HedgerowError("unavailable", `${peer} cannot be reached: ${code}`, {
      cause: thrown
    });
  }
  const what = code ?? messageOf(thrown);
  return new HedgerowError("outcome_unknown", `the connection to ${peer} broke: ${what}`, {
    cause: thrown
  });
}
function isRedirect(thrown) {
  return /redirect/i.test(codeOf(thrown) ?? messageOf(thrown));
}
function isCertificateRejected(thrown) {
  return CERTIFICATE_REJECTED.has(codeOf(thrown) ?? "");
}
var DENO_CODES = [
  ["client error (Connect): tcp connect error: Connection refused", "ECONNREFUSED"],
  ["client error (Connect): dns error", "ENOTFOUND"],
  ["client error (Connect): invalid peer certificate", "UNABLE_TO_VERIFY_LEAF_SIGNATURE"]
];
function codeOf(thrown) {
  if (!isError(thrown))
    return;
  if (!("code" in thrown))
    return DENO_CODES.find(([text]) => thrown.message.includes(text))?.[1];
  return typeof thrown.code === "string" ? thrown.code : undefined;
}
function reasonToWire({ reason, facts }) {
  if (facts === undefined)
    return { reason: reason ?? OTHER_REASON };
  const { method = "", why = "", limit = "", value = "", foreignParts = [] } = facts;
  const fields = { method, why, limit, value, foreignParts: [...foreignParts] };
  return { reason: reason ?? OTHER_REASON, facts: create2(ErrorFactsSchema, fields) };
}
function reasonFromWire({
  reason,
  facts
}) {
  return {
    reason: !reason || reason === OTHER_REASON ? undefined : reason,
    facts: facts && {
      ...facts.method !== "" && { method: facts.method },
      ...facts.why !== "" && { why: facts.why },
      ...facts.limit !== "" && { limit: facts.limit, value: facts.value },
      ...facts.foreignParts.length > 0 && { foreignParts: facts.foreignParts }
    }
  };
}
function lostToWire({ from, to }) {
  return create2(LostRecordsSchema, { from: BigInt(from), to: BigInt(to) });
}
function lostFromWire({ from, to }) {
  return { from: Number(from), to: Number(to) };
}
function rejectionFromWire({ code, text }) {
  return { code, text };
}
function retryDelayToWire(ms) {
  return ms === undefined ? 0 : Math.min(Math.ceil(Math.max(0, ms)), 2 ** 32 - 1);
}
function retryDelayFromWire(ms) {
  return ms === 0 ? undefined : ms;
}
function isUnknownMethod(error) {
  return HedgerowError.is(error) && error.reason === "unknown_method";
}

// src/rpc/batch-encoding.ts
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";

// src/runtime/join-bytes.ts
function lengthOf2(parts) {
  return parts.reduce((sum, { length }) => sum + length, 0);
}
function joinBytes(parts) {
  const joined = new Uint8Array(lengthOf2(parts));
  let at = 0;
  for (const part of parts) {
    joined.set(part, at);
    at += part.length;
  }
  return joined;
}

// src/rpc/batch-encoding.ts
function batchEncodingOf(field, { values, offsets }) {
  const content = [
    headOf(ByteBatchSchema.field.values, values.length),
    values,
    headOf(ByteBatchSchema.field.offsets, offsets.length),
    offsets
  ];
  return [headOf(field, lengthOf2(content)), ...content];
}
function headOf({ number }, length) {
  return new BinaryWriter().tag(number, WireType.LengthDelimited).uint32(length).finish();
}

// src/client/transport/batch-request.ts
var LARGE_BYTES = 16 * 1024;
function withOneCopy(schema, codec) {
  const field = schema.fields.find(({ message }) => message === ByteBatchSchema);
  if (field === undefined)
    return codec;
  return {
    parse: codec.parse,
    serialize(request) {
      const batch = Reflect.get(request, field.localName);
      if (!isLarge(batch))
        return codec.serialize(request);
      const others = codec.serialize({ ...request, [field.localName]: undefined });
      return joinBytes([others, ...batchEncodingOf(field, batch)]);
    }
  };
}
function isLarge(batch) {
  return batch !== undefined && batch.values.length >= LARGE_BYTES;
}

// src/client/transport/http-client.ts
import {
  universalClientResponseFromFetch
} from "@connectrpc/connect/protocol";
var IS_DENO = "Deno" in globalThis;
var REPEATS_WHOLE_BODIES = IS_DENO;
function abortable(response, signal) {
  if (!IS_DENO || signal === undefined || response.body === null)
    return response;
  const reader = response.body.getReader();
  const cancel = () => reader.cancel().catch(() => {});
  signal.addEventListener("abort", cancel, { once: true });
  const chunks = {
    async pull(controller) {
      const { done, value } = await reader.read();
      signal.throwIfAborted();
      if (done)
        controller.close();
      else
        controller.enqueue(value);
    },
    cancel
  };
  return new Response(new ReadableStream(chunks, { highWaterMark: 0 }), response);
}
function fetchClient(fetch2) {
  return async ({ url, method, header, body, signal }, isStreamed) => {
    const init = {
      method,
      headers: header,
      redirect: "error",
      timeout: false,
      signal: signal ?? null,
      body: null
    };
    if (body !== undefined && (isStreamed || REPEATS_WHOLE_BODIES)) {
      init.body = streamOf(body);
      init.duplex = "half";
    } else if (body !== undefined) {
      init.body = await bytesOf(body);
    }
    const response = universalClientResponseFromFetch(abortable(await fetch2(url, init), signal));
    return { ...response, header: decodedHeader(response.header) };
  };
}
function headersWith(authorization) {
  return authorization === undefined ? new Headers : new Headers({ authorization });
}
function decodedHeader(header) {
  const decoded = new Headers(header);
  decoded.delete("content-encoding");
  decoded.delete("content-length");
  return decoded;
}
async function bytesOf(body) {
  const chunks = [];
  for await (const chunk of body)
    chunks.push(chunk);
  return chunks.length === 1 ? chunks[0] : joinBytes(chunks);
}
function streamOf(body) {
  const chunks = body[Symbol.asyncIterator]();
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await chunks.next();
      if (done)
        controller.close();
      else
        controller.enqueue(value);
    },
    async cancel() {
      await chunks.return?.();
    }
  }, { highWaterMark: 0 });
}

// src/client/transport/response-decoder.ts
import { Code as Code3, ConnectError as ConnectError2 } from "@connectrpc/connect";
import { endStreamFlag, endStreamFromJson } from "@connectrpc/connect/protocol-connect";
var HEADER_BYTES = 5;

class ResponseDecoder {
  codec;
  maxBytes;
  #part = null;
  #filled = 0;
  #flags = null;
  #wanted = HEADER_BYTES;
  #hasEnded = false;
  constructor(codec, maxBytes) {
    this.codec = codec;
    this.maxBytes = maxBytes;
  }
  *read(chunk) {
    for (let at = 0;at < chunk.length || this.#wanted === 0; ) {
      const piece = chunk.subarray(at, at + this.#wanted - this.#filled);
      at += piece.length;
      const whole = piece.length === this.#wanted ? piece : this.#collect(piece);
      if (whole === null)
        return;
      const flags = this.#flags;
      if (flags === null) {
        this.#readHeader(whole);
        continue;
      }
      this.#flags = null;
      this.#wanted = HEADER_BYTES;
      if (flags === endStreamFlag)
        this.#readEnd(whole);
      else
        yield this.codec.parse(whole);
    }
  }
  end() {
    if (!this.#hasEnded || this.#filled > 0)
      throw new ConnectError2("protocol error: missing EndStreamResponse", Code3.InvalidArgument);
  }
  #collect(piece) {
    const part = this.#part ?? new Uint8Array(this.#wanted);
    part.set(piece, this.#filled);
    const isComplete = this.#filled + piece.length === part.length;
    this.#part = isComplete ? null : part;
    this.#filled = isComplete ? 0 : this.#filled + piece.length;
    return isComplete ? part : null;
  }
  #readHeader(header) {
    const flags = header[0];
    let length = 0;
    for (let i = 1;i < HEADER_BYTES; i++)
      length = length * 256 + header[i];
    if (this.#hasEnded || flags !== 0 && flags !== endStreamFlag)
      throw new ConnectError2("protocol error: unexpected message", Code3.Internal);
    if (length > this.maxBytes)
      throw new ConnectError2(`a message exceeds ${this.maxBytes} bytes`, Code3.ResourceExhausted);
    this.#flags = flags;
    this.#wanted = length;
  }
  #readEnd(data) {
    const isEmpty = data.length === 2 && data[0] === 123 && data[1] === 125;
    const error = isEmpty ? undefined : endStreamFromJson(data).error;
    if (error !== undefined)
      throw error;
    this.#hasEnded = true;
  }
}

// src/client/transport/connection.ts
var MAX_BYTES2 = 64 * 1024 * 1024 + 64 * 1024;
var LIMITS = { readMaxBytes: MAX_BYTES2, writeMaxBytes: MAX_BYTES2 };
function connectionTo(options) {
  const transportWith = (isStreamed) => createTransport({
    baseUrl: options.url,
    httpClient: (request) => sendRequest(options, request, isStreamed),
    useBinaryFormat: true,
    interceptors: [...options.interceptors ?? []],
    acceptCompression: [],
    sendCompression: null,
    compressMinBytes: Number.MAX_SAFE_INTEGER,
    ...LIMITS
  });
  const whole = transportWith(false);
  const streamed = transportWith(true);
  return {
    unary: whole.unary,
    stream: (method, ...call) => (method.methodKind === "server_streaming" ? whole : streamed).stream(method, ...call)
  };
}
var codecs = new WeakMap;
function codecOf(method) {
  let codec = codecs.get(method);
  if (codec === undefined) {
    const lookup = createMethodSerializationLookup(method, undefined, undefined, LIMITS);
    codec = { request: withOneCopy(method.input, lookup.getI(true)), response: lookup.getO(true) };
    codecs.set(method, codec);
  }
  return codec;
}
async function plainCall(options, method, request, attempt) {
  const header = new Map;
  header.set("content-type", "application/proto");
  header.set("connect-timeout-ms", `${Math.max(1, Math.ceil(attempt.remainingMs()))}`);
  try {
    if (options.interceptors?.length) {
      const message = codecOf(method).request.parse(request);
      const { unary } = connectionTo(options);
      return await unary(method, attempt.signal, undefined, [...header], message);
    }
    const response = await post(options, method, header, request, attempt.signal);
    const bytes = await readAllBytes(response.body, MAX_BYTES2, response.header.get("content-length"));
    return { header: response.header, message: codecOf(method).response.parse(bytes) };
  } catch (error) {
    const { ended } = attempt;
    attempt.abandon();
    throw ended ?? error;
  }
}
async function plainStream(options, method, request, signal, header) {
  const response = await openPlainStream(options, method, request, signal, header);
  return { header: response.header, message: messagesOf(response.body, codecOf(method).response) };
}
function openPlainStream(options, method, request, signal, header = new Headers) {
  if (options.interceptors?.length) {
    return connectionTo(options).stream(method, signal, undefined, header, onlyChunk(request)).then(({ header, message }) => ({ header, body: bodyOf(message, codecOf(method).response) }));
  }
  header.set("content-type", "application/connect+proto");
  const body = encodeEnvelope(0, codecOf(method).request.serialize(request));
  return post(options, method, header, body, signal);
}
async function* bodyOf(messages, codec) {
  for await (const message of messages)
    yield encodeEnvelope(0, codec.serialize(message));
  yield encodeEnvelope(endStreamFlag2, new TextEncoder().encode("{}"));
}
async function* messagesOf(body, codec) {
  const reader = new ResponseDecoder(codec, MAX_BYTES2);
  try {
    for await (const chunk of body)
      for (const message of reader.read(chunk))
        yield message;
  } catch (error) {
    throw ConnectError3.from(error);
  }
  reader.end();
}
function post(options, { parent, name }, header, bytes, signal) {
  header.set("connect-protocol-version", "1");
  const url = `${options.url}/${parent.typeName}/${name}`;
  const body = onlyChunk(bytes);
  return sendRequest(options, { url, method: "POST", header, body, signal }, false);
}
async function* onlyChunk(chunk) {
  yield chunk;
}

class FetchFailure extends Error {
  origin;
  constructor(url, cause) {
    super("fetch failed", { cause });
    this.origin = new URL(url).origin;
  }
}
function failureOf(thrown) {
  if (thrown instanceof HedgerowError)
    return thrown;
  const error = ConnectError3.from(thrown);
  const ended = error.code === Code4.Canceled || error.code === Code4.DeadlineExceeded;
  if (error.isWireError || ended || error.details.length > 0) {
    const reported = fromConnectError(error);
    if (error.cause instanceof FetchFailure)
      return withCause(reported, error.cause);
    if (!isUnknownMethod(reported))
      return reported;
    const { message, reason, facts } = reported;
    const extras = { cause: error, reason, facts };
    return new HedgerowError("not_supported", `${message}: update the node`, extras);
  }
  const unsent = unsentError(error);
  if (unsent !== null)
    return unsent;
  const message = `the response is incomplete or unreadable: ${error.rawMessage}`;
  return new HedgerowError("outcome_unknown", message, { cause: error });
}
function isSentByNode(thrown) {
  return thrown instanceof ConnectError3 && thrown.details.length > 0 && thrown.cause === undefined;
}
function isBareTimeout(error) {
  return HedgerowError.is(error, "timeout") && error.reason === "deadline" && !error.facts?.why;
}
function withFix(error) {
  if (isBareTimeout(error)) {
    const message = `${messageOf(error)}: see \`hedgerow doctor\`, or raise timeoutMs`;
    return new HedgerowError("timeout", message, { cause: error });
  }
  if (!HedgerowError.is(error) || !(error.cause instanceof FetchFailure))
    return error;
  const { code, message, cause } = error;
  const fix = isCertificateRejected(cause.cause) ? "give its authority as tls.ca, and use a host name of its certificate" : code === "unavailable" ? 'start a node there, as with "hedgerow dev", or correct the address' : "if it happens again, check that the address is a node's http listener, with https if that has TLS";
  return new HedgerowError(code, `${message}: ${fix}`, { cause: error });
}
function unsentError(cause) {
  const { rawMessage } = cause;
  if (rawMessage.startsWith("serialize binary: ")) {
    const problem = rawMessage.replace("serialize binary: ", "");
    return new HedgerowError("invalid_argument", `${problem}: correct the request`, { cause });
  }
  if (!rawMessage.includes("larger than configured writeMaxBytes"))
    return null;
  return new HedgerowError("too_large", "the request exceeds 64 MiB: split it", { cause });
}
async function sendRequest({ url, http, headers, graceMs = 0 }, request, isStreamed) {
  const all = await headers().catch((error) => {
    throw toConnectError(HedgerowError.from(error));
  });
  for (const [name, value] of request.header)
    all.set(name, value);
  all.delete("user-agent");
  const timeoutMs = all.get("connect-timeout-ms");
  if (timeoutMs !== null)
    all.set("connect-timeout-ms", String(Math.max(1, Number(timeoutMs) - graceMs)));
  try {
    const response = await http({ ...request, header: all }, isStreamed);
    const isFromNode = CONNECT.test(response.header.get("content-type") ?? "");
    if (response.status === 200 && !isFromNode)
      throw notANodeError(url);
    if (response.status === 200)
      return response;
    const body = await bytesOf(response.body);
    throw errorFromResponse(response.status, response.header, body, url);
  } catch (thrown) {
    if (request.signal?.aborted)
      throw thrown;
    const reason = reasonOf(thrown);
    if (reason instanceof HedgerowError)
      throw toConnectError(reason.cause ? withRouteFix(reason, request.url) : reason);
    const error = errorFromFetch(reason, shownUrl(url));
    const explained = isRedirect(reason) ? withRouteFix(asWrongRoute(error), request.url) : error;
    throw toConnectError(withCause(explained, new FetchFailure(url, reason)));
  }
}
function withRouteFix(error, requestUrl) {
  const service = requestUrl.split("/").at(-2);
  if (service === HedgerowService.typeName || lacksRoute(error))
    return error;
  const { message, cause, retryDelayMs, reason } = error;
  const isRefused = service === RunService.typeName && reason === "wrong_route";
  const code = isRefused ? "not_supported" : error.code;
  const fix = `if other calls work, route /${service}/ to a node too`;
  return new HedgerowError(code, `${message}; ${fix}`, { cause, retryDelayMs, reason });
}
function asWrongRoute({ code, message }) {
  return new HedgerowError(code, message, { reason: "wrong_route" });
}
function withCause({ code, message, reason }, cause) {
  return new HedgerowError(code, message, { cause, reason });
}
var CONNECT = /^application\/(connect\+)?proto\b/;
function notANodeError(url) {
  const fix = "name a node's http listener, or let the proxy there forward this host name to one";
  return new HedgerowError("outcome_unknown", `${url} responded, but is not a node: ${fix}`, {
    cause: new Error("HTTP status 200"),
    reason: "wrong_route"
  });
}
function reasonOf(thrown) {
  return isError(thrown) && thrown.name === "TypeError" ? thrown.cause ?? thrown : thrown;
}

// src/observe/format.ts
function withFields2(message, fields) {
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
    console[level](`hedgerow: ${withFields2(message, fields)}`);
  } catch {}
}

// src/observe/logger.ts
var silentLogger = {
  debug() {},
  info() {},
  warn() {},
  error() {}
};
function guardedLogger(logger, fallback) {
  const logAt = (level) => (...line) => {
    const fallBack = (error) => {
      const [message, fields] = line;
      fallback[level](message, { ...fields, loggerError: messageOf(error) });
    };
    try {
      const returned = logger[level](...line);
      if (returned !== undefined)
        Promise.resolve(returned).catch(fallBack);
    } catch (error) {
      fallBack(error);
    }
  };
  return { debug: logAt("debug"), info: logAt("info"), warn: logAt("warn"), error: logAt("error") };
}

// src/observe/rate-limited-warner.ts
var SILENCE_MS = 1e4;

class RateLimitedWarner {
  clock;
  logger;
  #kinds = new Map;
  constructor(clock, logger) {
    this.clock = clock;
    this.logger = logger;
  }
  warn(kind, message, fields) {
    const now = this.clock.now();
    const known = this.#kinds.get(kind);
    const times = (known?.times ?? 0) + 1;
    if (known !== undefined && now - known.warnedAt < SILENCE_MS) {
      known.times = times;
      this.logger.debug(message, fields);
      return;
    }
    this.#kinds.set(kind, { warnedAt: now, times: 0 });
    this.logger.warn(message, times === 1 ? fields : { ...fields, times });
  }
}

// src/observe/thrown-fields.ts
var MAX_ERRORS = 8;
var MAX_STACK_LENGTH = 2000;
function thrownFields(thrown) {
  if (!isError(thrown))
    return { error: textOf2(thrown) };
  try {
    const errors = withCauses(thrown);
    const isBare = thrown instanceof AggregateError && thrown.message === "";
    const error = (isBare ? errors : [thrown]).map(textOf2).join("; ");
    return { error, stack: errors.map(stackOf).join(`
caused by: `) };
  } catch {
    return { error: messageOf(thrown) };
  }
}
function withCauses(thrown) {
  const found = new Set([thrown]);
  for (const error of found) {
    if (!isError(error))
      continue;
    const inner = error instanceof AggregateError ? [error.errors].flat() : [];
    for (const cause of [error.cause, ...inner])
      if (cause !== undefined && found.size < MAX_ERRORS)
        found.add(cause);
  }
  return [...found];
}
function stackOf(thrown) {
  const text = textOf2(thrown);
  const stack = isError(thrown) && typeof thrown.stack === "string" ? thrown.stack : "";
  const whole = stack.includes(text) ? stack : `${text}
${stack}`.trimEnd();
  return whole.slice(0, MAX_STACK_LENGTH);
}
function textOf2(thrown) {
  try {
    const text = isError(thrown) ? thrown.message || thrown.name : thrown;
    if (typeof text === "string")
      return text;
    if (typeof Bun !== "undefined")
      return Bun.inspect(text, { compact: true });
    return JSON.stringify(text) ?? String(text);
  } catch {
    return messageOf(thrown);
  }
}

// src/portable/claims/ephemeral-lock.ts
var RETRY_MS = { first: 200, longest: 5000 };

class EphemeralLock {
  options;
  #held = null;
  #acquiring = null;
  #unreportedLosses = 0;
  constructor(options) {
    this.options = options;
  }
  async held(what, call) {
    let held = this.#held;
    if (held === null || held.signal.aborted) {
      let __stack = [];
      try {
        const operation = __using(__stack, new Operation(this.options.runtime.clock, what, call, Infinity), 0);
        this.#acquiring ??= this.#acquire().finally(() => this.#acquiring = null);
        held = await operation.race(this.#acquiring);
      } catch (_catch) {
        var _err = _catch, _hasErr = 1;
      } finally {
        __callDispose(__stack, _err, _hasErr);
      }
    }
    return held;
  }
  async #acquire() {
    const { runtime, self, acquire } = this.options;
    const held = await acquire(`hedgerow/ephemeral/${self}/${runtime.random.id()}`);
    held.signal.addEventListener("abort", () => this.#onLoss(held), { once: true });
    this.#held = held;
    return held;
  }
  #onLoss({ signal }) {
    const { logger, isStopping } = this.options;
    if (isStopping())
      return;
    const message = "the leader deletes this process's ephemeral keys: put them again in onEphemeralLost";
    logger.warn(message, errorFields(signal.reason));
    if (++this.#unreportedLosses === 1)
      this.#report();
  }
  async #report() {
    const { runtime, logger, onLost, isStopping, shutdown } = this.options;
    for (let failures = 0, pauseMs = 0;this.#unreportedLosses > 0; ) {
      await sleep(runtime.clock, pauseMs, shutdown).catch(() => {});
      if (isStopping())
        return;
      const losses = this.#unreportedLosses;
      try {
        await onLost?.();
        this.#unreportedLosses -= losses;
      } catch (error) {
        logger.warn("onEphemeralLost failed: calling it again", {
          ...errorFields(error),
          ...thrownFields(error)
        });
        pauseMs = backoffMs(runtime.random, failures++, RETRY_MS.first, RETRY_MS.longest);
      }
    }
  }
}

// src/portable/claims/held-task.ts
var PAUSE_MS2 = { first: 1000, longest: 60000 };
var KEEPS_FAILING_FROM = 5;
var STABLE_MS = 60000;

class HeldTask {
  name;
  options;
  task;
  #end = new AbortController;
  #running = Promise.resolve();
  #failingUnder = null;
  #attemptBegan = null;
  constructor(name, options, task) {
    this.name = name;
    this.options = options;
    this.task = task;
  }
  get keepsFailing() {
    return this.#failingUnder?.aborted === false && !this.#isStable();
  }
  begin(held, pauses = 0) {
    this.#running = this.#running.then(() => this.#run(held, pauses));
    return this.#running;
  }
  end() {
    this.#end.abort();
  }
  async #run(held, earlierPauses) {
    const { runtime, onFailure, onKeepsFailing } = this.options;
    const { signal } = anySignal(held, this.#end.signal);
    let failures = 0;
    let pauses = earlierPauses;
    while (!signal.aborted) {
      this.#attemptBegan = runtime.clock.now();
      const hasFailed = await this.#attempt(signal);
      if (this.#isStable())
        [failures, pauses] = [0, 0];
      this.#attemptBegan = null;
      if (!hasFailed)
        break;
      const pauseMs = backoffMs(runtime.random, pauses++, PAUSE_MS2.first, PAUSE_MS2.longest);
      this.#failingUnder = ++failures >= KEEPS_FAILING_FROM ? signal : null;
      onFailure?.();
      if (this.keepsFailing)
        onKeepsFailing?.({ pauseMs, pauses });
      await sleep(runtime.clock, pauseMs, signal).catch(() => {});
    }
    this.#failingUnder = null;
  }
  async #attempt(held) {
    const failed = new AbortController;
    const { signal } = anySignal(held, failed.signal);
    try {
      rejectGenerator("task", await this.task(signal));
      return false;
    } catch (error) {
      const wasHeld = !signal.aborted;
      if (!wasHeld && isAbortError(signal, error))
        return false;
      failed.abort(new HedgerowError("canceled", "the task has failed"));
      this.options.logger.error("task failed", { task: this.name, ...thrownFields(error) });
      return wasHeld;
    }
  }
  #isStable() {
    const began = this.#attemptBegan;
    return began !== null && this.options.runtime.clock.now() - began >= STABLE_MS;
  }
}
function isAbortError({ reason }, error) {
  try {
    return error === reason || isError(error) && (error.name === "AbortError" || error.cause === reason) || HedgerowError.is(error, "canceled", "stopped", "claim_lost", "fenced", "outcome_unknown") || HedgerowError.is(error, "not_leader", "moved");
  } catch {
    return false;
  }
}
function rejectGenerator(what, result) {
  if (!Object.prototype.toString.call(result).endsWith("Generator]"))
    return;
  throw usageError(`the ${what} returned a generator, which nobody runs: remove the * and yield`);
}
function untilEnded(clock, tasks, limitMs) {
  if (tasks.length === 0)
    return null;
  return new Promise((resolve) => {
    const limit = clock.schedule(limitMs, resolve);
    Promise.allSettled(tasks).then(() => {
      limit.cancel();
      resolve();
    });
  });
}

// src/portable/claims/locked-tasks.ts
var STOP_MS = 1000;
var PAUSE_MS3 = { first: 1000, longest: 1e4 };
var YIELD_EVERY_MS = 300000;

class LockedTasks {
  options;
  #loops = new Map;
  constructor(options) {
    this.options = options;
  }
  add(lock, task) {
    const end = new AbortController;
    const loop = this.#run(lock, task, end.signal).finally(() => this.#loops.delete(end));
    this.#loops.set(end, loop);
    return () => end.abort();
  }
  stop() {
    for (const end of this.#loops.keys())
      end.abort();
    return untilEnded(this.options.runtime.clock, [...this.#loops.values()], STOP_MS);
  }
  async #run(lock, task, ended) {
    const { runtime, logger } = this.options;
    const { clock, random } = runtime;
    const name = `whileLocked ${lock.name}`;
    const pause = (ms) => sleep(clock, ms, ended).catch(() => {});
    let state = { pauses: 0, mayYieldAt: Number.NEGATIVE_INFINITY };
    for (let failures = 0;!ended.aborted; ) {
      try {
        const work = (held) => this.#runWhileHeld(name, held, task, ended, state);
        const backoff = await withClaim(lock.acquire({ signal: ended }), work);
        if (backoff === null)
          continue;
        state = { pauses: backoff.pauses, mayYieldAt: clock.now() + YIELD_EVERY_MS };
        failures = 0;
        await pause(backoff.pauseMs);
      } catch (error) {
        if (ended.aborted)
          return;
        const fields = { task: name, ...errorFields(error) };
        if (fields.code === "claim_lost") {
          logger.warn("a task has lost its lock: waiting for it again", fields);
          state = { ...state, pauses: 0 };
          failures = 0;
        } else {
          logger.warn("a task cannot acquire its lock: trying again", fields);
          await pause(backoffMs(random, failures++, PAUSE_MS3.first, PAUSE_MS3.longest));
        }
      }
    }
  }
  async #runWhileHeld(name, held, task, ended, { pauses, mayYieldAt }) {
    const { runtime, logger } = this.options;
    const { signal, leave } = anySignal(held.signal, ended);
    let yielded = null;
    const onKeepsFailing = (backoff) => {
      if (runtime.clock.now() < mayYieldAt)
        return;
      logger.warn("a task keeps failing: releasing its lock for other waiters", { task: name });
      yielded = backoff;
      running.end();
    };
    const running = new HeldTask(name, { ...this.options, onKeepsFailing }, (signal) => task({ name: held.name, token: held.token, signal }));
    await running.begin(signal, pauses);
    if (yielded === null && !signal.aborted)
      await new Promise((resolve) => onAbort(signal, resolve));
    leave();
    return yielded;
  }
}

// src/portable/work/program-waits.ts
var END_WAITS_MS = 3000;

class ProgramWaits {
  clock;
  shutdown;
  stopping;
  #controller = new AbortController;
  #stuck = 0;
  #jobsInGrace = 0;
  #deferred = new Set;
  constructor(clock, shutdown, stopping) {
    this.clock = clock;
    this.shutdown = shutdown;
    this.stopping = stopping;
    onAbort(shutdown, () => this.#controller.abort(shutdown.reason));
  }
  get signal() {
    return this.#controller.signal;
  }
  spareJob(signal) {
    this.#jobsInGrace++;
    onAbort(signal, () => {
      if (--this.#jobsInGrace > 0)
        return;
      for (const start of this.#deferred)
        start();
      this.#deferred.clear();
    });
  }
  afterGraces(ms, run) {
    let timer;
    const start = () => {
      timer = this.clock.schedule(ms, run);
    };
    if (this.#jobsInGrace === 0)
      start();
    else
      this.#deferred.add(start);
    return () => {
      this.#deferred.delete(start);
      timer?.cancel();
    };
  }
  endIfStuck() {
    let isStuck = false;
    const cancel = this.afterGraces(END_WAITS_MS, () => {
      isStuck = true;
      this.#stuck++;
      this.#controller.abort(new HedgerowError("stopped", this.stopping));
    });
    return () => {
      cancel();
      if (isStuck && --this.#stuck === 0 && !this.shutdown.aborted)
        this.#controller = new AbortController;
    };
  }
  async acquire(options, acquire) {
    if ((options?.timeoutMs ?? Infinity) <= 0)
      return await acquire(options);
    const { signal, leave } = joinSignals(options?.signal, this.signal);
    try {
      return await acquire({ ...options, timeoutMs: options?.timeoutMs, signal });
    } finally {
      leave();
    }
  }
  #race(read, cancel) {
    const { signal } = this;
    return new Promise((resolve, reject) => {
      const end = () => {
        if (this.shutdown.aborted)
          return;
        reject(signal.reason);
        cancel();
      };
      const unfollow = onAbort(signal, end);
      read.then((value) => {
        unfollow();
        resolve(value);
      }, (error) => {
        unfollow();
        reject(error);
      });
      if (signal.aborted)
        end();
    });
  }
  watch(watch) {
    const next = watch.next.bind(watch);
    const cancel = () => void watch.return?.();
    watch.next = () => this.#race(next(), cancel);
    return watch;
  }
}

// src/portable/work/stack-tag.ts
var { hedgerowTag0, hedgerowTag1, hedgerowTagEnd } = {
  async hedgerowTag0(work, keep) {
    return keep(await work);
  },
  async hedgerowTag1(work, keep) {
    return keep(await work);
  },
  async hedgerowTagEnd(work, keep) {
    return keep(await work);
  }
};
var FRAME_IN_TRACE = /(?<=async hedgerowTag)(0|1|End)(?= \()/g;
var MAX_FRAMES = 256;
var TAG_COUNT = Symbol.for("hedgerow.stack-tags");
function unchanged(result) {
  return result;
}

class StackTag {
  digits;
  #frames;
  #starting = 0;
  constructor() {
    const shared = globalThis;
    shared[TAG_COUNT] = (shared[TAG_COUNT] ?? 0) + 1;
    this.digits = shared[TAG_COUNT].toString(2).slice(1);
    const frames = Array.from(this.digits, (digit) => digit === "0" ? hedgerowTag0 : hedgerowTag1);
    this.#frames = [...frames, hedgerowTagEnd];
  }
  get isCaller() {
    return this.#starting > 0 || awaitingTags().includes(this.digits);
  }
  run(work, keep = unchanged) {
    let result;
    this.#starting++;
    try {
      result = work();
    } finally {
      this.#starting--;
    }
    if (!(result instanceof Promise))
      return result;
    let awaited = result;
    for (const frame of this.#frames)
      awaited = frame(awaited, awaited === result ? keep : unchanged);
    return awaited;
  }
}
function awaitingTags() {
  const frames = asyncStackTrace().match(FRAME_IN_TRACE) ?? [];
  return frames.join("").split("End").slice(0, -1);
}
function asyncStackTrace() {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = MAX_FRAMES;
  const { stack } = new Error("trace");
  Error.stackTraceLimit = stackTraceLimit;
  return String(stack);
}

// src/portable/work/program-work.ts
class ProgramWork {
  #tag = new StackTag;
  #jobTags = new WeakMap;
  run(work, keep) {
    return this.#tag.run(work, keep);
  }
  wrap(work) {
    return (argument) => this.run(() => work(argument));
  }
  wrapJob(job) {
    const tag = new StackTag;
    return (run) => {
      this.#jobTags.set(run, tag);
      return tag.run(() => this.run(() => job(run)));
    };
  }
  isCalledBy(run) {
    return this.#jobTags.get(run)?.isCaller === true;
  }
  async awaitStop(stopped) {
    await null;
    if (!awaitingTags().includes(this.#tag.digits))
      await stopped;
  }
}

// src/client/claims/claim-renewals.ts
import { create as create3, fromBinary, toBinary } from "@bufbuild/protobuf";
import { durationMs as durationMs3 } from "@bufbuild/protobuf/wkt";

// src/rpc/client-services.ts
var CLIENT_SERVICES = [
  HedgerowService,
  ActorService,
  RunService,
  ScheduleService,
  InboxService
];
var CLIENT_METHODS = {
  ...HedgerowService.method,
  ...ActorService.method,
  ...RunService.method,
  ...ScheduleService.method,
  ...InboxService.method
};
var RENEW_CLAIMS = {
  name: "RenewClaims",
  input: RenewClaimsRequestSchema,
  output: RenewClaimsResponseSchema
};

// src/client/transport/retry-rules.ts
import { isMessage } from "@bufbuild/protobuf";
import { Code as Code5, ConnectError as ConnectError4 } from "@connectrpc/connect";

// src/portable/actors/call-id.ts
var MAX_CALL_ID_BYTES = 256;
var DEFAULT_TTL_MS = 86400000;
var RETRY_SHARE = 0.9;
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
function retryWindowMs(ttlMs = DEFAULT_TTL_MS) {
  return RETRY_SHARE * ttlMs;
}
function expiringIdError(last) {
  const problem = `an attempt may have taken effect (${last.message}), and its id may expire before a retry`;
  const message = `sendToOwner: ${problem}: check the effect, and raise idTtl`;
  return new HedgerowError("outcome_unknown", message, { cause: last });
}

// src/rpc/refusals.ts
function isPermanentRefusal({ code, key, current }, conditions = []) {
  if (code !== "conflict")
    return code === "fenced";
  const failed = conditions.find((condition) => condition.key === key);
  if (failed === undefined || current === undefined)
    return false;
  return failed.version !== "" && failed.version !== NO_APPEND_ID;
}
function interruptedError(what, reason) {
  if (isOutcomeUnknown(reason) || reason.code === "canceled" || reason.code === "stopped")
    return reason;
  const message = `${what}: interrupted (${reason.message}): check whether the call took effect`;
  return new HedgerowError("outcome_unknown", message, { cause: reason });
}

// src/client/transport/retry-rules.ts
var IDEMPOTENCY = {
  status: "read",
  put: "by id",
  transact: "by id",
  delete: "by id",
  purge: "by id",
  get: "read",
  keys: "read",
  list: "read",
  owner: "read",
  watchLog: "read",
  watchPrefix: "read",
  publish: "at most once",
  subscribe: "read",
  watchFeed: "read",
  changeFeed: "at most once",
  watchMembers: "read",
  spillRead: "read",
  spillStats: "read",
  spillFind: "read",
  spillFetch: "read",
  spillOpen: "read",
  spillAppend: "read",
  writeStream: "read",
  readStream: "read",
  awaitStreams: "read",
  spillFree: "read",
  openStream: "read",
  closeStream: "read",
  claims: "read",
  shards: "read",
  statePrefixes: "read",
  alarmCounts: "read",
  alarms: "read",
  schedules: "read",
  scheduleRuns: "read",
  sharedSchedules: "read",
  acquireLock: "idempotent",
  releaseLock: "idempotent",
  acquireSemaphore: "idempotent",
  releaseSemaphore: "idempotent",
  cancelWait: "idempotent",
  acquireRun: "idempotent",
  awaitRuns: "read",
  renewRun: "idempotent",
  renewRuns: "idempotent",
  finishRun: "idempotent",
  pauseSchedule: "idempotent",
  resumeSchedule: "idempotent",
  retryAlarms: "idempotent",
  addStatePrefix: "idempotent",
  removeStatePrefix: "at most once",
  runSchedule: "at most once",
  repeatRun: "at most once",
  deleteSchedule: "at most once",
  revokeLock: "at most once",
  revokePermit: "at most once",
  stepDown: "at most once",
  send: "at most once",
  sendToOwner: "at most once",
  sendToOwnerOnce: "at most once",
  broadcast: "at most once",
  streamToLeader: "at most once",
  streamBroadcast: "at most once",
  spillWrite: "at most once",
  spillClose: "at most once",
  batchReads: "read",
  batchWrites: "at most once",
  batchClaims: "at most once",
  attach: "read",
  renewAttachment: "at most once",
  watchAttachment: "at most once",
  finishDeliveries: "read",
  detach: "read",
  lookUpSharder: "read",
  getActor: "read",
  listRunningSteps: "read",
  changeAlarm: "at most once",
  eraseActor: "idempotent",
  acquireActivities: "at most once",
  finishActivities: "idempotent",
  changeActivity: "at most once",
  countActivities: "read",
  listActivities: "read",
  retryActivities: "at most once",
  countQueuedCalls: "read",
  listQueuedCalls: "read",
  retryQueuedCalls: "at most once",
  discardQueuedCalls: "at most once",
  importQueuedCalls: "idempotent"
};
function idempotencyOf(method, request) {
  const name = method.localName;
  if (CLIENT_METHODS[name] !== method)
    return "at most once";
  const idempotency = IDEMPOTENCY[name];
  if (idempotency !== "by id")
    return idempotency;
  const write = request;
  return allowsId(write) && write.id !== "" ? "idempotent" : "at most once";
}
var NEVER_DUPLICATED = new Set([
  "acquireLock",
  "acquireSemaphore",
  "acquireRun",
  "awaitRuns",
  "renewRun",
  "renewRuns",
  "attach",
  "finishDeliveries",
  "detach"
]);
var ORDER_DEPENDENT = new Set([
  "pauseSchedule",
  "resumeSchedule",
  "retryAlarms",
  "addStatePrefix"
]);
function slowAttemptRuleOf({ localName }, idempotency, request) {
  if (localName === "eraseActor")
    return "always wait";
  if (idempotency === "at most once" || NEVER_DUPLICATED.has(localName))
    return "wait";
  const releasesAnyPermit = localName === "releaseSemaphore" && !request.hold;
  return releasesAnyPermit || ORDER_DEPENDENT.has(localName) ? "retry" : "duplicate";
}
function lacksId(method, request) {
  if (!isWrite(method))
    return false;
  const write = request;
  return allowsId(write) && write.id === "";
}
function allowsId({ noAppend, prefix }) {
  return noAppend !== true && !prefix;
}
function mayRepeat(error, idempotency) {
  if (isUnreadable(error))
    return false;
  switch (error.code) {
    case "no_leader":
    case "not_leader":
    case "moved":
    case "unavailable":
    case "overloaded":
      return true;
    default:
      return isOutcomeUnknownToClient(error) && idempotency !== "at most once";
  }
}
function needsOwnCalls(error) {
  return !mayRepeat(error, "read");
}
var BROKEN_OFF = /^protocol error: (incomplete envelope|missing EndStreamResponse)$/;
function isUnreadable({ cause }) {
  if (!(cause instanceof ConnectError4) || cause.isWireError || cause.details.length > 0)
    return false;
  return cause.code === Code5.Internal && !BROKEN_OFF.test(cause.rawMessage);
}
function isOutcomeUnknownToClient(error) {
  return isOutcomeUnknown(error) || error.code === "stopped";
}
function isWrite({ parent, localName }) {
  return parent === HedgerowService && IDEMPOTENCY[localName] === "by id";
}
function hasLastingEffect(method, idempotency) {
  return idempotency === "at most once" || isWrite(method);
}
function errorAfterUnknownOutcome(last, request) {
  if (isOutcomeUnknownToClient(last) || last.code === "canceled")
    return last;
  if (isPermanentRefusal(last, conditionsOf(request)))
    return last;
  if (isMessage(request, SendToOwnerOnceRequestSchema) && isRecordedRejection(last))
    return last;
  const { leader, retryDelayMs } = last;
  const message = `an earlier attempt may have succeeded; ${last.message}`;
  return new HedgerowError("outcome_unknown", message, { cause: last, leader, retryDelayMs });
}
function conditionsOf(request) {
  const { key = "", ifVersion, conditions } = request ?? {};
  return ifVersion === undefined ? conditions : [{ key, version: ifVersion }];
}

// src/client/claims/claim-renewals.ts
var MAX_GROUP_CLAIMS = 1000;
function claimRenewals(calls) {
  const { name: method, input } = RENEW_CLAIMS;
  return {
    maxClaims: MAX_GROUP_CLAIMS,
    async send(claims, { onlyAt, timeoutMs }) {
      const request = joinBytes(claims.map((claim) => claim.bytes ??= toBinary(input, create3(input, claim.request))));
      try {
        const response = await calls.callInBatch(onlyAt, { method, request, timeoutMs });
        return response === null ? "alone" : outcomesOf(response, claims.length);
      } catch (error) {
        if (needsOwnCalls(HedgerowError.from(error)))
          return "alone";
        throw error;
      }
    }
  };
}
function outcomesOf(response, count) {
  const { lease, sendAlone, failed, error } = fromBinary(RENEW_CLAIMS.output, response);
  const outcomes = Array(count).fill(Math.max(0, lease ? durationMs3(lease) : 0));
  const failure = failed.length > 0 ? new HedgerowError("unavailable", error) : "alone";
  for (const position of sendAlone)
    if (position < count)
      outcomes[position] = "alone";
  for (const position of failed)
    if (position < count)
      outcomes[position] = failure;
  return outcomes.includes(0) ? "alone" : outcomes;
}

// src/portable/work/end-work.ts
var WORK_STOP_MS = 5000;
async function endWork({ clock, logger, waits }, claims, why) {
  const { promise: late, resolve } = Promise.withResolvers();
  const limit = clock.schedule(WORK_STOP_MS, resolve);
  const onWorkEnded = waits.endIfStuck();
  await Promise.race([Promise.all(claims.map((claim) => claim.interrupt(why))), late]);
  limit.cancel();
  onWorkEnded();
  const outlasting = claims.filter((claim) => claim.hasWork);
  for (const claim of outlasting)
    claim.leaveToExpire(why);
  if (outlasting.length === 0)
    return;
  const problem = `work has not ended ${WORK_STOP_MS / 1000} s after its signal, so its claim is left to expire`;
  const fix = "end the work and release the claim when the signal aborts";
  logger.warn(`${problem}: ${fix}`, { claim: outlasting[0]?.what, claims: outlasting.length });
}

// src/portable/claims/block-meter.ts
var TOLERANCE_MS = 50;
var MIN_CAUSE_MS = 200;
var MAX_BLOCKS = 64;

class BlockMeter {
  clock;
  #blocks = [];
  #dueAt = Number.POSITIVE_INFINITY;
  constructor(clock) {
    this.clock = clock;
  }
  expectTimer(ms) {
    const now = this.clock.now();
    if (now - this.#dueAt > TOLERANCE_MS)
      this.#blocks.push({ from: this.#dueAt, to: now });
    if (this.#blocks.length > MAX_BLOCKS)
      this.#blocks.shift();
    this.#dueAt = now + Math.max(0, ms);
  }
  blockedMsSince(since) {
    return totalMs(this.#blocksSince(since));
  }
  blockedMsOfLease(sentAt, deadline) {
    const blocks = this.#blocksSince(sentAt).filter(({ from }) => from < deadline);
    const within = blocks.map(({ from, to }) => ({ from, to: Math.min(to, deadline) }));
    const isCause = totalMs(within) >= Math.max(MIN_CAUSE_MS, (deadline - sentAt) / 3);
    return isCause ? totalMs(blocks) : 0;
  }
  #blocksSince(since) {
    const pending = { from: this.#dueAt, to: this.clock.now() };
    return [...this.#blocks, pending].filter(({ from, to }) => to > since && to - from > TOLERANCE_MS);
  }
}
function blockedText(blockedMs) {
  return `this process was blocked or suspended for at least ${Math.round(blockedMs)} ms`;
}
var BLOCKED_FIX = "move long work off the event loop, or use a longer lease";
function totalMs(blocks) {
  return blocks.reduce((sum, { from, to }) => sum + to - from, 0);
}

// src/api/checks/locks.ts
var MAX_LIMIT = 2 ** 32 - 1;
function checkSemaphore(name, limit) {
  checkSemaphoreName(name);
  if (!Number.isInteger(limit) || limit < 1 || limit > MAX_LIMIT) {
    const message = `semaphore: the limit is ${limit}: give a whole number from 1 to ${MAX_LIMIT}`;
    throw new HedgerowError("invalid_argument", message);
  }
}
function checkSemaphoreName(name) {
  checkName(name, "semaphore name");
  if (/\s/.test(name)) {
    const message = `semaphore name ${JSON.stringify(name)} has whitespace: remove it`;
    throw new HedgerowError("invalid_argument", message);
  }
}
var OWN_ROW_PREFIX = "hedge/spindle/";
var DEFAULT_LOCK_LEASE_MS = 1e4;
var MIN_LOCK_LEASE_MS = 1000;
var MAX_LEASE_MS = 86400000;
function checkLockName(name) {
  checkName(name, "lock name");
  if (name.startsWith(OWN_ROW_PREFIX)) {
    throw new HedgerowError("invalid_argument", `lock names that begin with ${OWN_ROW_PREFIX} are reserved: choose another name`);
  }
}
function checkLockLease(leaseMs) {
  if (!(leaseMs >= MIN_LOCK_LEASE_MS && leaseMs <= MAX_LEASE_MS)) {
    const message = `lock: the lease is ${leaseMs} ms: give ${MIN_LOCK_LEASE_MS} to ${MAX_LEASE_MS}`;
    throw new HedgerowError("invalid_argument", message);
  }
}

// src/client/claims/claim-calls.ts
import { durationFromMs as durationFromMs2 } from "@bufbuild/protobuf/wkt";
function lockCalls(lock) {
  const { name, leaseMs, label } = lock;
  return {
    kind: `lock for ${leaseMs} ms`,
    wantedMs: leaseMs,
    keepsHold: true,
    async acquire(client, { hold, ...wait }, call) {
      const request = { name, leaseMs, label, acquisitionId: hold, ...wait };
      const { token, lease } = await client.acquireLock(request, call);
      return { id: token, lease };
    },
    renew: async (client, { id }, call) => (await client.acquireLock({ name, leaseMs, label, token: id }, asRenewal(call))).lease,
    renewalOf: ({ id }) => ({ request: { locks: [{ name, leaseMs, token: id }] } }),
    release: (client, { id }, call) => client.releaseLock({ name, token: id }, call)
  };
}
function permitCalls(permit) {
  const { name, limit } = permit;
  return {
    kind: "permit",
    async acquire(client, request, call) {
      const { owner, lease } = await client.acquireSemaphore({ ...permit, ...request }, call);
      return { id: owner, lease };
    },
    renew: async (client, { id, hold }, call) => (await client.acquireSemaphore({ name, limit, hold, owner: id, wait: {} }, asRenewal(call))).lease,
    renewalOf: ({ id, hold }) => ({ request: { permits: [{ name, owner: id, hold }] } }),
    release: (client, { id, hold }, call) => client.releaseSemaphore({ name, owner: id, hold }, call),
    async releaseUnknown(client, hold, call) {
      const { owner } = permit;
      if (owner !== "")
        await client.releaseSemaphore({ name, owner, hold }, call);
    }
  };
}
function asRenewal(call) {
  return { isRenewal: true, ...call };
}
function grantIdOf(response) {
  const grant = response;
  return "token" in grant ? grant.token : grant.owner;
}
var RESPONSE_MS = 5000;
var MAX_DURATION_MS = 24 * 86400000;
function durationOf(ms) {
  return durationFromMs2(Math.round(Math.min(ms, MAX_DURATION_MS)));
}

// src/portable/claims/held-claim.ts
class HeldClaim {
  what;
  onRelease;
  #isLost = false;
  #reason = null;
  #controller = null;
  #releasing = null;
  #hasWork = null;
  #workEnd = null;
  constructor(what, onRelease) {
    this.what = what;
    this.onRelease = onRelease;
  }
  get heldForMs() {
    return this.#releasing !== null || this.#reason !== null ? 0 : Math.max(0, this.remainingMs);
  }
  get held() {
    return this.#releasing === null && !this.#isLost && this.remainingMs > 0;
  }
  get hasWork() {
    return this.#hasWork === true && this.held;
  }
  get signal() {
    this.#hasWork ??= true;
    this.#loseIfExpired();
    if (this.#controller === null) {
      this.#controller = new AbortController;
      checkOnRead(this.#controller.signal, () => this.#loseIfExpired());
      if (this.#reason !== null)
        this.#controller.abort(this.#reason);
    }
    return this.#controller.signal;
  }
  withoutWork() {
    this.#hasWork = false;
    return this;
  }
  async interrupt(why) {
    if (this.#hasWork === false || !this.held)
      return;
    this.#abort(why);
    if (!this.hasWork)
      return;
    this.#workEnd ??= Promise.withResolvers();
    await this.#workEnd.promise;
  }
  lose(why) {
    if (this.#releasing !== null || this.#isLost)
      return;
    this.#isLost = true;
    this.#abort(why);
    this.#workEnd?.resolve();
    this.onLost();
  }
  leaveToExpire(why) {
    this.lose(why);
    this.#releasing ??= Promise.resolve();
  }
  release() {
    this.#releasing ??= this.onRelease();
    this.#workEnd?.resolve();
    return this.#releasing;
  }
  get [Symbol.asyncDispose]() {
    this.#hasWork ??= true;
    return this.release;
  }
  onLost() {}
  expire() {
    this.lose("not renewed in time");
  }
  #loseIfExpired() {
    if (!this.held)
      this.expire();
  }
  #abort(why) {
    this.#reason ??= claimLostError(this.what, why);
    this.#controller?.abort(this.#reason);
  }
}

// src/client/lease/claim-lease.ts
import { durationMs as durationMs4 } from "@bufbuild/protobuf/wkt";
var MIN_INTERVAL_MS = 10;
var RENEWAL_SHARE = 1 / 8;
function shareOfLease(leaseMs, share) {
  return Math.max(MIN_INTERVAL_MS, leaseMs * share);
}

class ClaimLease {
  clock;
  grant;
  onLost;
  confirmation = Promise.withResolvers();
  leaseMs;
  renewedAt = -Infinity;
  deadline;
  failure = null;
  needsOwnCall = true;
  hasEnded = false;
  openRequests = 0;
  group = null;
  #ownCalls;
  constructor(clock, grant, onLost) {
    this.clock = clock;
    this.grant = grant;
    this.onLost = onLost;
    const { lease, sentAt = -Infinity } = grant;
    const now = clock.now();
    this.leaseMs = lease === undefined ? 0 : durationMs4(lease);
    this.deadline = now + this.leaseMs;
    if (now < sentAt + this.shareMs(RENEWAL_SHARE))
      this.apply(this.leaseMs, sentAt, now);
  }
  get isConfirmed() {
    return this.renewedAt > -Infinity;
  }
  get remainingMs() {
    return this.isConfirmed ? this.deadline - this.clock.now() : 0;
  }
  shareMs(share) {
    return shareOfLease(this.leaseMs, share);
  }
  apply(outcome, sentAt, now) {
    if (this.hasEnded)
      return;
    this.failure = typeof outcome === "object" ? outcome : null;
    if (this.failure?.code === "claim_lost")
      this.onLost(this.failure);
    else if (outcome === "alone")
      this.needsOwnCall = true;
    else if (typeof outcome === "number" && now < this.deadline && now < sentAt + outcome) {
      if (!this.isConfirmed)
        this.confirmation.resolve(true);
      this.deadline = Math.max(sentAt + outcome, this.isConfirmed ? this.deadline : now);
      this.renewedAt = Math.max(sentAt, this.renewedAt);
      this.leaseMs = outcome;
      this.needsOwnCall = outcome < (this.grant.wantedMs ?? 0) / 2;
    }
  }
  async renewAlone(call) {
    this.#ownCalls ??= { open: new Set, abort: new AbortController };
    const { open, abort } = this.#ownCalls;
    const renewal = this.grant.renew({ ...call, signal: abort.signal });
    open.add(renewal);
    const lease = await renewal.finally(() => open.delete(renewal));
    return lease === undefined ? 0 : durationMs4(lease);
  }
  end() {
    this.hasEnded = true;
    if (!this.isConfirmed)
      this.confirmation.resolve(false);
    this.group?.remove(this);
  }
  async drainOwnCalls() {
    if (!this.#ownCalls?.open.size)
      return;
    const { open, abort } = this.#ownCalls;
    const timer = this.clock.schedule(this.shareMs(1 / 4), () => abort.abort());
    await Promise.allSettled(open);
    timer.cancel();
  }
}

// src/client/lease/client-claim.ts
var RELEASE_MS = 5000;
var RELEASE_LOST_MS = 500;

class ClientClaim extends HeldClaim {
  id;
  #lease;
  #grant;
  #options;
  #loss = Promise.withResolvers();
  #end = Promise.withResolvers();
  #isCanceled = false;
  constructor(clock, options, grant) {
    super(options.what, () => this.#release());
    this.id = grant.id;
    this.#grant = grant;
    this.#options = options;
    this.#lease = new ClaimLease(clock, grant, (error) => this.expire(error));
  }
  static async confirm(renewer, options, grant, canceled) {
    const claim = new ClientClaim(renewer.clock, options, grant);
    renewer.keep(claim.#lease);
    const cancel = () => {
      claim.#isCanceled = true;
      claim.release();
    };
    const unfollow = canceled && onAbort(canceled, cancel);
    const isConfirmed = await claim.#lease.confirmation.promise;
    unfollow?.();
    if (isConfirmed)
      return claim;
    await claim.release();
    throw claim.#isCanceled ? unconfirmedError() : await claim.lost;
  }
  get lost() {
    return this.#loss.promise;
  }
  get ended() {
    return this.#end.promise;
  }
  get remainingMs() {
    return this.#lease.remainingMs;
  }
  expire(error) {
    const [blockedMs, { failure }] = [this.#reportBlock(), this.#lease];
    const blocked = `not renewed in time, since ${blockedText(blockedMs)}`;
    if (blockedMs > 0)
      this.#loseBy(new HedgerowError("claim_lost", blocked));
    else if (error !== undefined)
      this.#loseBy(error);
    else if (failure === null)
      super.expire();
    else
      this.lose(`not renewed in time: ${failure.message}`);
  }
  onLost() {
    this.#lease.end();
    this.#loss.resolve(unconfirmedError());
    this.#end.resolve();
  }
  #loseBy(error) {
    this.#loss.resolve(error);
    this.lose(error.facts?.why ?? error.message);
  }
  #reportBlock() {
    const { isConfirmed, hasEnded, group, renewedAt, deadline } = this.#lease;
    if (!isConfirmed || hasEnded || this.remainingMs > 0)
      return 0;
    const blockedMs = group?.blocks.blockedMsOfLease(renewedAt, deadline) ?? 0;
    if (blockedMs > 0)
      this.#options.onBlocked?.(blockedMs);
    return blockedMs;
  }
  async #release() {
    this.#reportBlock();
    const wasHeld = (this.remainingMs > 0 || this.#isCanceled) && !this.#lease.hasEnded;
    this.#lease.end();
    await this.#lease.drainOwnCalls();
    try {
      await this.#grant.release({ timeoutMs: wasHeld ? RELEASE_MS : RELEASE_LOST_MS });
    } catch (error) {
      if (wasHeld)
        this.#options.onUnreleased?.(HedgerowError.from(error));
    }
    this.#end.resolve();
  }
}
function unconfirmedError() {
  return new HedgerowError("claim_lost", "the node has not confirmed it in time");
}

// src/client/claims/cancelable-wait.ts
var CANCELED_OPEN_MS = 1000;

class CancelableWait {
  #request = new AbortController;
  #unfollow;
  #timer;
  constructor(clock, client, waitId, canceled) {
    const abort = () => this.#request.abort(canceled.reason);
    if (canceled.aborted)
      abort();
    this.#unfollow = onAbort(canceled, () => {
      this.#timer = clock.schedule(CANCELED_OPEN_MS, abort);
      client.cancelWait({ waitId }, { timeoutMs: CANCELED_OPEN_MS }).catch(() => {});
    });
  }
  get signal() {
    return this.#request.signal;
  }
  [disposeSymbol]() {
    this.#unfollow();
    this.#timer?.cancel();
  }
}

// src/client/claims/grant-wait.ts
var LONGEST_WAIT_MS = 8000;
var PROBE_WAIT_MS = 1000;
var LAST_WAIT_MS = 7000;
var PAUSE_MS4 = 500;

class GrantWait {
  clients;
  calls;
  options;
  since;
  #clock;
  #contactDeadline;
  #contact;
  #mayBeOwnPermit;
  #previousError = null;
  #hold;
  #nextWaitId;
  constructor(clients, calls, options, since) {
    this.clients = clients;
    this.calls = calls;
    this.options = options;
    this.since = since;
    const { connectTimeoutMs = Infinity, waitsForOwner = false } = options;
    this.#clock = clients.runtime.clock;
    this.#contactDeadline = this.#clock.now() + connectTimeoutMs;
    this.#contact = connectTimeoutMs === Infinity ? "established" : "none";
    this.#mayBeOwnPermit = waitsForOwner;
    this.#hold = clients.runtime.random.id();
  }
  async granted() {
    for (;; ) {
      const leftMs = this.#leftMs();
      const longestMs = this.#contact === "probing" ? PROBE_WAIT_MS : LONGEST_WAIT_MS;
      const call = { leftMs, waitMs: Math.min(longestMs, waitWithin(leftMs)) };
      try {
        return await this.#send(call);
      } catch (thrown) {
        const isLaterCallOfWait = this.#previousError !== null && this.options.waitMs > 0;
        const error = isLaterCallOfWait ? asOutage(thrown) : thrown;
        if (!(error instanceof HedgerowError) || !this.#mayContinue(call, error))
          throw this.#abandonTryAfter(this.#finalError(call, error));
        this.#previousError = error;
        if (this.calls.keepsHold !== true && isRefusal(error))
          this.#hold = this.clients.runtime.random.id();
        if (error.code !== "not_acquired")
          await this.#pauseAfter(error);
      }
    }
  }
  async #send(call) {
    const { clients, calls } = this;
    const { waitedMs = 0, signal, onUnreleased } = this.options;
    const { random } = clients.runtime;
    const waitId = this.#nextWaitId ?? random.id();
    this.#nextWaitId = call.waitMs < call.leftMs ? random.id() : undefined;
    const wait = {
      hold: this.#hold,
      waitId,
      nextWaitId: this.#nextWaitId,
      waitMs: call.waitMs,
      waitedMs: waitedMs + this.#clock.now() - this.since,
      signal
    };
    return await grantByCall(clients, calls, wait, onUnreleased);
  }
  #mayContinue({ leftMs, waitMs }, error) {
    if (this.options.waitMs === 0)
      return this.#mayTryAgain(error);
    if (this.#leftMs() < 1 || this.options.signal.aborted || !isTemporary(error))
      return false;
    if (error.code === "not_acquired" && waitMs === leftMs)
      return false;
    if (error.code === "already_held" && !this.#mayBeOwnPermit)
      return false;
    const isBroken = isOutcomeUnknownToClient(error);
    this.#mayBeOwnPermit ||= isBroken || HedgerowError.is(error, "canceled", "not_acquired");
    if (hasNodeResponded(error))
      this.#contact = "established";
    if (this.#contact === "established")
      return true;
    const needsProbe = isBroken && this.#contact === "none";
    this.#contact = isBroken ? "probing" : "none";
    return needsProbe || this.#clock.now() < this.#contactDeadline;
  }
  #mayTryAgain({ code }) {
    const hasTime = this.#contact === "none" && this.#clock.now() < this.#contactDeadline;
    return code === "timeout" && hasTime && this.#previousError === null && !this.options.signal.aborted;
  }
  #finalError({ leftMs }, error) {
    const wasTooShort = leftMs < PAUSE_MS4 && HedgerowError.is(error, "not_acquired");
    const previous = this.#previousError;
    if (this.options.waitMs === 0 && previous !== null && error instanceof HedgerowError)
      return errorAfterUnknownOutcome(error, undefined);
    return wasTooShort && HedgerowError.is(previous, "already_held") ? previous : error;
  }
  #abandonTryAfter(error) {
    const isTry = this.options.waitMs === 0;
    if (!isTry || !HedgerowError.is(error, "timeout", "outcome_unknown", "stopped"))
      return error;
    const call = { timeoutMs: CANCELED_OPEN_MS };
    this.calls.releaseUnknown?.(this.clients.holding, this.#hold, call).catch(() => {});
    return error;
  }
  #pauseAfter(error) {
    const jitteredMs = backoffMs(this.clients.runtime.random, 0, PAUSE_MS4, PAUSE_MS4);
    const pauseMs = Math.min(this.#leftMs(), Math.max(jitteredMs, error.retryDelayMs ?? 0));
    if (!HedgerowError.is(error, "already_held", "canceled"))
      this.clients.onRetry(error);
    return sleep(this.#clock, pauseMs, this.options.signal);
  }
  #leftMs() {
    return Math.max(0, this.since + this.options.waitMs - this.#clock.now());
  }
}
function waitWithin(leftMs) {
  return leftMs > LONGEST_WAIT_MS ? leftMs - LAST_WAIT_MS : leftMs;
}
function hasNodeResponded(error) {
  if (isOutcomeUnknownToClient(error))
    return HedgerowError.is(error.cause, "not_acquired");
  return error.code !== "unavailable";
}
function isTemporary(error) {
  if (error.retryDelayMs === NEVER_MS)
    return false;
  return isRefusal(error) || mayRepeat(error, "read");
}
function isRefusal(error) {
  return HedgerowError.is(error, "not_acquired", "already_held", "claim_lost", "canceled");
}
async function grantByCall({ runtime, acquiring, holding, sharedRenewals: renewals }, calls, { hold, waitId, nextWaitId, waitMs, waitedMs, signal }, onUnreleased) {
  let __stack = [];
  try {
    const request = {
      hold,
      wait: durationOf(waitMs),
      waited: durationOf(waitedMs),
      waitId,
      nextWaitId
    };
    const sentAt = runtime.clock.now();
    const timeoutMs = waitMs + RESPONSE_MS;
    const wait = __using(__stack, new CancelableWait(runtime.clock, holding, waitId, signal), 0);
    const acquisition = {
      mayWait: waitMs > 0,
      canceled: signal,
      onLateGrant(response) {
        const claim = { id: grantIdOf(response), hold };
        calls.release(holding, claim, { timeoutMs: RESPONSE_MS }).catch(onUnreleased);
      }
    };
    const options = { timeoutMs, signal: wait.signal, acquisition };
    const { id, lease } = await calls.acquire(acquiring, request, options);
    return {
      id,
      lease,
      sentAt,
      wantedMs: calls.wantedMs,
      shared: renewals && { kind: calls.kind, renewals, item: calls.renewalOf({ id, hold }) },
      renew: (call) => calls.renew(holding, { id, hold }, call),
      release: (call) => calls.release(holding, { id, hold }, call)
    };
  } catch (_catch) {
    var _err = _catch, _hasErr = 1;
  } finally {
    __callDispose(__stack, _err, _hasErr);
  }
}

// src/client/claims/acquire-claim.ts
var RETRY_MS2 = 100;
async function acquireClaim(clients, calls, options) {
  const { clock } = clients.runtime;
  const { what, signal, onUnreleased } = options;
  const since = clock.now();
  for (;; ) {
    const grant = await new GrantWait(clients, calls, options, since).granted();
    if (signal.aborted) {
      await grant.release({ timeoutMs: RESPONSE_MS }).catch(onUnreleased);
      throw canceledError(what);
    }
    try {
      const claim = await ClientClaim.confirm(clients.renewer, options, grant, signal);
      if (!signal.aborted)
        return claim;
      await claim.release();
      throw canceledError(what);
    } catch (error) {
      if (signal.aborted)
        throw canceledError(what);
      const isOver = clock.now() >= since + options.waitMs;
      if (isOver || !HedgerowError.is(error, "claim_lost"))
        throw error;
      options.onGrantLost?.(error);
    }
    await sleep(clock, RETRY_MS2, signal);
  }
}
function canceledError(what) {
  return new HedgerowError("canceled", `${what}: canceled by the caller`);
}

// src/client/claims/client-claims.ts
var DEADLINE_GRACE_MS = 250;
var MIN_RESPONSE_MS = 1000;

class ClientClaims {
  options;
  #held = new Map;
  #acquisitions = new Set;
  #queues = new KeyedMutex("locks and permits");
  #stopped = new AbortController;
  #owner;
  constructor(options) {
    this.options = options;
    this.#owner = options.newOwner();
  }
  lock(name, options = {}) {
    const { leaseMs = DEFAULT_LOCK_LEASE_MS, label = this.options.label } = options;
    checkLockName(name);
    checkLockLease(leaseMs);
    const what = `lock ${JSON.stringify(name)}`;
    const calls = lockCalls({ name, leaseMs: Math.round(leaseMs), label });
    const take = (how) => async (call) => {
      checkArguments(how, {}, call, OPTIONS_OF.call);
      const claim = await this.#acquire(how, { what, queue: what, calls }, name, call);
      return Object.assign(claim, { name, token: claim.id });
    };
    return { name, acquire: take("acquire"), tryAcquire: take("tryAcquire") };
  }
  semaphore(name, limit) {
    checkSemaphore(name, limit);
    const what = `semaphore ${JSON.stringify(name)}`;
    const take = (how) => async (call) => {
      checkArguments(how, {}, call, OPTIONS_OF.acquirePermit);
      const calls = permitCalls({ name, limit, owner: call?.owner ?? this.#owner });
      const claim = await this.#acquire(how, { what, queue: `${what} ${limit}`, calls }, null, call);
      return Object.assign(claim, { semaphore: name, owner: claim.id });
    };
    const acquire = take("acquire");
    const withPermit = withPermitOf(acquire, this.options.newOwner);
    return { name, limit, withPermit, acquire, tryAcquire: take("tryAcquire") };
  }
  invalidate({ name, token }) {
    for (const [claim, lock] of this.#held)
      if (lock === name && claim.id === token)
        claim.lose("another caller has taken it");
  }
  async endWork(reason) {
    const { runtime, logger, waits } = this.options;
    this.#stopped.abort(reason);
    const workEnded = endWork({ clock: runtime.clock, logger, waits }, [...this.#held.keys()], reason.message);
    await Promise.all([workEnded, Promise.allSettled(this.#acquisitions)]);
  }
  async releaseAll(reason) {
    const claims = [...this.#held.keys()];
    for (const claim of claims)
      claim.lose(reason.message);
    await Promise.all(claims.map((claim) => claim.release()));
  }
  #acquire(how, target, lock, call = {}) {
    const waits = how === "acquire" && (call.timeoutMs ?? Infinity) > 0;
    const acquisition = (waits ? this.options.waits.acquire(call, (limits) => this.#wait(target, limits)) : this.#try(target, call)).then(async (claim) => {
      if (this.#stopped.signal.aborted) {
        await claim.release();
        throw this.#stopped.signal.reason;
      }
      this.#held.set(claim, lock);
      claim.ended.then(() => this.#held.delete(claim));
      return claim;
    });
    return this.#track(acquisition).catch((error) => {
      if (!this.#stopped.signal.aborted && !this.options.waits.signal.aborted)
        throw withFix(error);
      return rejectAfterTick(this.options.runtime.clock, withFix(error));
    });
  }
  #track(acquisition) {
    this.#acquisitions.add(acquisition);
    return acquisition.finally(() => this.#acquisitions.delete(acquisition));
  }
  #untilAborted(acquisition, signal) {
    return new Promise((resolve, reject) => {
      const unfollow = onAbort(signal, () => reject(signal.reason));
      const acquired = acquisition.then((claim) => signal.aborted ? claim.release() : resolve(claim));
      this.#track(acquired).then(() => reject(signal.reason), reject).finally(unfollow);
    });
  }
  async #try({ what, calls }, call) {
    let __stack = [];
    try {
      const { runtime, trying, timeoutMs } = this.options;
      const limits = {
        signal: call.signal,
        timeoutMs: Math.max(0, call.timeoutMs ?? 0) || timeoutMs
      };
      const operation = __using(__stack, new Operation(runtime.clock, what, limits, timeoutMs, this.#stopped.signal), 0);
      operation.check();
      const clients = { ...this.options, acquiring: trying };
      const { signal } = operation;
      const acquisition = acquireClaim(clients, calls, {
        ...this.#claimOptions(what),
        waitMs: 0,
        connectTimeoutMs: limits.timeoutMs,
        signal
      });
      return await this.#untilAborted(acquisition, signal);
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  async #wait({ what, queue, calls }, call = {}) {
    let __stack = [];
    try {
      const { clock } = this.options.runtime;
      const since = clock.now();
      const operation = __using(__stack, new Operation(clock, what, call, Infinity, this.#stopped.signal), 0);
      operation.check();
      const limitMs = Math.max(MIN_RESPONSE_MS, operation.remainingMs() + DEADLINE_GRACE_MS);
      const limits = { signal: call.signal, timeoutMs: limitMs };
      const request = __using(__stack, new Operation(clock, what, limits, Infinity, this.#stopped.signal), 0);
      const { signal } = request;
      try {
        const mutex = await this.#queues.take(queue, operation);
        const acquisition = acquireClaim(this.options, calls, {
          waitMs: Math.max(1, operation.remainingMs()),
          waitedMs: clock.now() - since,
          connectTimeoutMs: this.options.timeoutMs,
          signal,
          ...this.#claimOptions(what)
        });
        return await this.#untilAborted(acquisition.finally(() => mutex[disposeSymbol]()), signal);
      } catch (error) {
        if (HedgerowError.is(signal.reason, "timeout") && !call.signal?.aborted)
          throw waitTimeoutError(what, call, "the node has not responded", error);
        if (signal.aborted)
          throw signal.reason;
        if (error === operation.ended)
          throw waitTimeoutError(what, call, "another call of this client waits for it", error);
        if (!HedgerowError.is(error, "not_acquired", "taken", "claim_lost"))
          throw error;
        const why = error.reason === "deadline" ? error.facts?.why : undefined;
        throw waitTimeoutError(what, call, why ?? error.message, error);
      }
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  #claimOptions(what) {
    const message = `${what} was not released: it is free when its lease expires`;
    const onUnreleased = (error) => this.options.logger.warn(message, errorFields(error));
    const onBlocked = (blockedMs) => {
      const problem = "a lock or permit has expired while this process was blocked";
      const fields = { claim: what, blockedMs: Math.round(blockedMs) };
      this.options.warner.warn("blocked", `${problem}: ${BLOCKED_FIX}`, fields);
    };
    return { what, onUnreleased, onBlocked };
  }
}
function waitTimeoutError(what, { timeoutMs }, reason, cause) {
  const problem = `${what}: not done within ${timeoutMs} ms (${reason})`;
  return new HedgerowError("timeout", `${problem}: try again, or raise timeoutMs`, { cause });
}

// src/client/protocol-client.ts
import { makeAnyClient } from "@connectrpc/connect";
function protocolClientOf(callOf) {
  return Object.assign({}, ...CLIENT_SERVICES.map((service) => makeAnyClient(service, callOf)));
}

// src/client/transport/calls.ts
import {
  create as create9,
  isMessage as isMessage3
} from "@bufbuild/protobuf";
import { durationMs as durationMs7 } from "@bufbuild/protobuf/wkt";

// src/rpc/acknowledgement.ts
var FIELDS = {
  "hedgerow.v1.AppendResponse": "timestamp",
  "hedgerow.v1.AcquirePermitResponse": "outcome",
  "hedgerow.v1.PutResponse": "timestamp",
  "hedgerow.v1.TransactResponse": "timestamp",
  "hedgerow.v1.ListResponse": "cursor",
  "hedgerow.v1.AcquireSemaphoreResponse": "owner",
  "hedgerow.v1.StatusResponse": "node"
};
function checkAcknowledgement(reply) {
  const field = FIELDS[reply.$typeName];
  if (field === undefined || reply[field])
    return reply;
  throw new HedgerowError("outcome_unknown", `the reply has no ${field}, so no Hedgerow node sent it: check the address`);
}

// src/runtime/uncached-iterator.ts
class UncachedIterator {
  #source;
  constructor(source) {
    this.#source = source[Symbol.asyncIterator]();
  }
  next() {
    return this.#source.next();
  }
  return() {
    return this.#source.return?.() ?? Promise.resolve({ done: true, value: undefined });
  }
  [Symbol.asyncIterator]() {
    return this;
  }
}

// src/portable/keys/watch-starts.ts
var SNAPSHOT_HOLD_MS = 2000;

class WatchStarts {
  clock;
  #keys = new Map;
  #prefixes = new Map;
  constructor(clock) {
    this.clock = clock;
  }
  get isEmpty() {
    return this.#keys.size === 0 && this.#prefixes.size === 0;
  }
  addKey(key, read, isSnapshot) {
    this.#add(this.#keys, key, read, isSnapshot);
  }
  addPrefix(prefix, read) {
    this.#add(this.#prefixes, prefix, read, true);
  }
  before(keys, removedPrefix = "") {
    const isRemoved = (name) => removedPrefix !== "" && name.startsWith(removedPrefix);
    const watched = removedPrefix === "" ? keys : [...this.#keys.keys()].filter(isRemoved);
    const starts = watched.flatMap((key) => [...this.#keys.get(key) ?? []]);
    const written = removedPrefix === "" ? keys : [removedPrefix];
    for (const [prefix, ofPrefix] of this.#prefixes) {
      if (isRemoved(prefix) || written.some((key) => key.startsWith(prefix)))
        starts.push(...ofPrefix);
    }
    return starts.length === 0 ? null : Promise.all(starts);
  }
  #add(starts, name, read, isSnapshot) {
    const ofName = starts.get(name) ?? new Set;
    const started = new Promise((resolve) => {
      const end = () => {
        timer?.cancel();
        if (ofName.delete(started) && ofName.size === 0)
          starts.delete(name);
        resolve();
      };
      const timer = isSnapshot ? this.clock.schedule(SNAPSHOT_HOLD_MS, end) : null;
      read.then(end, end);
    });
    starts.set(name, ofName.add(started));
  }
}
function startPrefixWatch(starts, { prefix, signal }, open) {
  return withLeaveSignal((left) => {
    let batches = open("", left);
    let isIterated = false;
    const unread = [];
    const started = batches.next().then(async ({ done, value }) => {
      if (!done)
        unread.push(value);
      if (isIterated)
        return;
      const unused = batches;
      batches = null;
      await unused?.return?.();
    });
    starts.addPrefix(prefix, started);
    async function* follow() {
      isIterated = true;
      try {
        await started;
        if (unread[0] === undefined || signal?.aborted || left.aborted)
          return;
        const { cursor } = unread[0];
        let repeated = batches === null ? stateOf(unread[0]) : null;
        yield unread.pop();
        batches ??= open(cursor, left);
        for await (const batch of new UncachedIterator(batches)) {
          if (repeated === null || batch.entries.length > 0 || stateOf(batch) !== repeated)
            yield batch;
          repeated = null;
        }
      } finally {
        await batches?.return?.();
      }
    }
    return follow();
  });
}
function stateOf({ cursor, synced, error }) {
  return `${synced} ${error?.code} ${cursor}`;
}

// src/client/transport/attempt-sender.ts
import {
  create as create4
} from "@bufbuild/protobuf";

// src/client/transport/idle-timeout.ts
var IDLE_TIMEOUT_MS = 12000;
var SILENT_STREAM_FIX = "see `hedgerow doctor`, and let no proxy buffer streams (nginx: proxy_buffering off)";
function withIdleTimeout(http, clock, idleMs = IDLE_TIMEOUT_MS) {
  function unlessIdle(url, arrival) {
    return new Promise((resolve, reject) => {
      const timer = clock.schedule(idleMs, () => reject(idleError(url, idleMs)));
      const cancel = () => timer.cancel();
      arrival.then(cancel, cancel);
      arrival.then(resolve, reject);
    });
  }
  function chunksOf(url, body) {
    const chunks = body[Symbol.asyncIterator]();
    const next = () => unlessIdle(url, chunks.next());
    return { [Symbol.asyncIterator]: () => ({ next, throw: (error) => Promise.reject(error) }) };
  }
  return async (request, isStreamed) => {
    const response = await unlessIdle(request.url, http(request, isStreamed));
    return { ...response, body: chunksOf(request.url, response.body) };
  };
}
function idleError(url, idleMs) {
  const problem = `${shownUrl(new URL(url).origin)} has sent nothing for ${idleMs / 1000} s`;
  return new HedgerowError("timeout", `${problem}: ${SILENT_STREAM_FIX}`);
}

// src/client/transport/sharing/call-kinds.ts
import { durationFromMs as durationFromMs3, durationMs as durationMs5 } from "@bufbuild/protobuf/wkt";
var METHODS = HedgerowService.method;
var BATCH_METHODS = [
  METHODS.batchReads,
  METHODS.batchWrites,
  METHODS.batchClaims
];
function acquisitionAfter(request, elapsedMs) {
  const { wait, waited } = request;
  if (wait === undefined || waited === undefined)
    return request;
  return {
    ...request,
    wait: durationFromMs3(Math.max(1, durationMs5(wait) - elapsedMs)),
    waited: durationFromMs3(durationMs5(waited) + elapsedMs)
  };
}
function isActorCall(method) {
  return method === METHODS.sendToOwner || method === METHODS.sendToOwnerOnce;
}
function batchMethodOf(method, request, { acquisition, isRenewal = false, isAlone = false }) {
  if (isAlone)
    return null;
  switch (method) {
    case METHODS.sendToOwner:
    case METHODS.sendToOwnerOnce:
      return request.callers ? null : METHODS.batchWrites;
    case METHODS.get: {
      const { limit, pageToken } = request;
      const isNewest = Number(limit) === 0 || Number(limit) === 1;
      return isNewest && !pageToken ? METHODS.batchReads : null;
    }
    case METHODS.put:
    case METHODS.transact:
      return METHODS.batchWrites;
    case METHODS.delete:
    case METHODS.purge:
      return request.prefix ? null : METHODS.batchWrites;
    case METHODS.acquireLock:
    case METHODS.acquireSemaphore:
      return acquisition !== undefined || isRenewal ? METHODS.batchClaims : null;
    case METHODS.releaseLock:
    case METHODS.releaseSemaphore:
      return METHODS.batchClaims;
    default:
      return null;
  }
}

// src/client/transport/watch-stream.ts
class SingleStream {
  header;
  operation;
  onEnded;
  #messages;
  constructor(header, messages, operation, onEnded) {
    this.header = header;
    this.operation = operation;
    this.onEnded = onEnded;
    this.#messages = messages[Symbol.asyncIterator]();
  }
  async next() {
    const { done, value } = await this.#messages.next();
    if (done) {
      this.onEnded();
      return "ended";
    }
    return value;
  }
  close() {
    this.operation.abandon();
  }
}
function itemRequestOf(method, request) {
  const { watchLog, watchPrefix } = HedgerowService.method;
  if (method === watchLog)
    return { case: "log", value: request };
  if (method === watchPrefix)
    return { case: "prefix", value: request };
  return { case: "topic", value: request };
}

// src/client/transport/attempt-sender.ts
var WITH_HEARTBEATS = new Set([
  HedgerowService.method.watchLog,
  HedgerowService.method.watchPrefix,
  HedgerowService.method.subscribe,
  HedgerowService.method.watchFeed,
  HedgerowService.method.watchAttachment
]);

class AttemptSender {
  options;
  clock;
  shared;
  feeds;
  shutdown;
  #transports;
  constructor(options, clock, shared, feeds, shutdown) {
    this.options = options;
    this.clock = clock;
    this.shared = shared;
    this.feeds = feeds;
    this.shutdown = shutdown;
    this.#transports = new Map(options.urls.map((url) => [url, connectionTo({ ...options, url })]));
  }
  unary(url, method, request, timeoutMs, options, operation) {
    return this.#isPlain(options) ? this.#plainCall(url, method, request, wireMs(timeoutMs), options, operation) : this.connectCall(url, method, request, timeoutMs, options, operation);
  }
  stream(url, method, requests, options, operation) {
    const { signal } = operation;
    const headers = new Headers(options.headers);
    if (operation.deadline !== Infinity)
      headers.set("connect-timeout-ms", `${wireMs(operation.remainingMs())}`);
    const first = Symbol.asyncIterator in requests ? undefined : requests[0];
    if (WITH_HEARTBEATS.has(method) && first !== undefined)
      return this.#openWatch(url, method, first, signal, headers, options);
    const input = Symbol.asyncIterator in requests ? requests : fromArray(requests);
    return this.#transportTo(url).stream(method, signal, undefined, headers, input);
  }
  async watch(url, method, request, options, operation) {
    const { feeds } = this;
    const mayShare = feeds !== null && this.options.shareRequests && this.#isPlain(options);
    const item = mayShare ? await this.#joinFeed(feeds, url, method, request, operation) : null;
    if (item !== null)
      return item;
    const response = await this.stream(url, method, [request], options, operation);
    const onEnded = () => response.trailer && options.onTrailer?.(response.trailer);
    const stream = new SingleStream(response.header, response.message, operation, onEnded);
    return { stream, first: await stream.next() };
  }
  async connectCall(url, method, request, timeoutMs, options, { what, signal }) {
    let __stack = [];
    try {
      const wholeMs = wireMs(timeoutMs);
      const attempt = __using(__stack, new Operation(this.clock, what, { signal }, wholeMs), 0);
      const headers = new Headers(options.headers);
      headers.set("connect-timeout-ms", `${wholeMs}`);
      try {
        return await this.#transportTo(url).unary(method, attempt.signal, undefined, headers, request);
      } catch (error) {
        throw attempt.ended ?? error;
      }
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  async #plainCall(url, method, request, timeoutMs, options, { what, callerSignal: signal }) {
    let __stack = [];
    try {
      const attempt = __using(__stack, new Operation(this.clock, what, { signal }, timeoutMs, this.shutdown), 0);
      const { http, headers, graceMs, interceptors, shareRequests } = this.options;
      const connection = { url, http, headers, graceMs, interceptors };
      const encoded = codecOf(method).request.serialize(request);
      const carrier = shareRequests && !options.onHeader && batchMethodOf(method, request, options);
      const response = carrier ? await this.shared.call(carrier, {
        connection,
        method,
        request: encoded,
        authorization: await this.options.authorization(),
        attempt,
        acquisition: options.acquisition,
        isRenewal: options.isRenewal,
        needsBatch: options.needsBatch
      }) : await plainCall(connection, method, encoded, attempt);
      return response;
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  async #joinFeed(feeds, url, method, request, operation) {
    const bytes = codecOf(method).request.serialize(request).length;
    const { http, headers, interceptors } = this.options;
    const item = itemRequestOf(method, request);
    while (feeds.carries(url, bytes)) {
      const authorization = await operation.race(this.options.authorization());
      if (!feeds.carries(url, bytes))
        break;
      const stream = feeds.add({ url, http, headers, interceptors }, authorization, item, bytes, operation);
      const first = await stream.next();
      if (first !== "reopen")
        return { stream, first };
    }
    return null;
  }
  async #openWatch(url, method, request, signal, headers, options) {
    const http = withIdleTimeout(this.options.http, this.clock, options.idleMs);
    const connection = { ...this.options, url, http };
    if (!this.#isPlain(options)) {
      const input = fromArray([request]);
      return await connectionTo(connection).stream(method, signal, undefined, headers, input);
    }
    const message = create4(method.input, request);
    const response = await plainStream(connection, method, message, signal, headers);
    return response;
  }
  #isPlain({ headers, onTrailer }) {
    const { interceptors, shareRequests } = this.options;
    return (shareRequests || interceptors.length === 0) && !headers && !onTrailer;
  }
  #transportTo(url) {
    return this.#transports.get(url);
  }
}
function wireMs(ms) {
  return Math.min(Math.max(1, Math.ceil(ms)), 2 ** 31 - 1);
}
async function* fromArray(items) {
  yield* items;
}

// src/observe/trace-context.ts
var storage = null;
function inCurrentTrace(run) {
  return storage === null ? run : storage.bind(run);
}

// src/concurrency/deadlines.ts
var SCAN_AHEAD_MS = 5;
var EXPIRED_PER_TICK = 100;

class Deadlines {
  clock;
  #entries = new Set;
  #soon = [];
  #scanAt = Number.POSITIVE_INFINITY;
  #timer = null;
  #firesAt = Number.POSITIVE_INFINITY;
  constructor(clock) {
    this.clock = clock;
  }
  add(entry) {
    this.#entries.add(entry);
    if (entry.deadline < this.#scanAt)
      this.#scanAt = entry.deadline;
    if (entry.deadline < this.#firesAt)
      this.#arm(entry.deadline);
  }
  delete(entry) {
    if (this.#entries.delete(entry) && this.#entries.size === 0)
      this.#clear();
  }
  get open() {
    return this.#entries;
  }
  #arm(at) {
    this.#timer?.cancel();
    this.#firesAt = at;
    this.#timer = this.clock.schedule(at - this.clock.now(), () => this.#fire());
  }
  #disarm() {
    this.#timer?.cancel();
    this.#timer = null;
    this.#firesAt = Number.POSITIVE_INFINITY;
  }
  #clear() {
    this.#disarm();
    if (this.#soon.length > 0)
      this.#soon = [];
    this.#scanAt = Number.POSITIVE_INFINITY;
  }
  #fire() {
    this.#disarm();
    const now = this.clock.now();
    if (this.#scanAt <= now && this.#soonestAt > now)
      this.#scan(now + SCAN_AHEAD_MS);
    const due = [];
    while (this.#soonestAt <= now && due.length < EXPIRED_PER_TICK) {
      const entry = this.#soon.pop();
      if (this.#entries.delete(entry))
        due.push(entry);
    }
    const next = Math.min(this.#soonestAt, this.#scanAt);
    if (this.#entries.size === 0)
      this.#clear();
    else if (next < Number.POSITIVE_INFINITY)
      this.#arm(Math.max(now, next));
    for (const entry of due)
      entry.expire();
  }
  get #soonestAt() {
    return this.#soon.at(-1)?.deadline ?? Number.POSITIVE_INFINITY;
  }
  #scan(until) {
    const soon = [];
    let scanAt = Number.POSITIVE_INFINITY;
    for (const entry of this.#entries) {
      if (entry.deadline <= until)
        soon.push(entry);
      else if (entry.deadline < scanAt)
        scanAt = entry.deadline;
    }
    this.#soon = soon.sort((a, b) => a.deadline - b.deadline).reverse();
    this.#scanAt = scanAt;
  }
}

// src/concurrency/event-loop-budget.ts
var TICK_MS = 10;
var MESSAGE_BYTES = 64 * 1024;
var streamBudgets = new WeakMap;
var callBudgets = new WeakMap;
function shared(all, clock) {
  const known = all.get(clock);
  if (known !== undefined)
    return known;
  const budget = new EventLoopBudget(clock);
  all.set(clock, budget);
  return budget;
}

class EventLoopBudget {
  clock;
  onUsedUp = null;
  #endsAt = null;
  #waiting = new Set;
  constructor(clock) {
    this.clock = clock;
  }
  static ofStreams(clock) {
    return shared(streamBudgets, clock);
  }
  static ofCalls(clock) {
    return shared(callBudgets, clock);
  }
  hasTime() {
    this.#endsAt ??= this.#start();
    return this.clock.now() < this.#endsAt;
  }
  waitIfSpent() {
    if (this.hasTime())
      return;
    return new Promise((resolve) => void this.#waiting.add(resolve));
  }
  #start() {
    this.clock.schedule(0, () => {
      this.#endsAt = null;
      if (this.#waiting.size === 0)
        return;
      this.onUsedUp?.();
      this.#resumeWaiting();
    });
    return this.clock.now() + TICK_MS;
  }
  async #resumeWaiting() {
    const endsAt = this.#start();
    this.#endsAt = endsAt;
    for (const resume of this.#waiting) {
      this.#waiting.delete(resume);
      resume();
      await null;
      if (this.clock.now() >= endsAt)
        return;
    }
  }
}

// src/concurrency/call-limiter.ts
var MIB = 1024 * 1024;
var CALL_BOUNDS = {
  running: 1024,
  runningBytes: 64 * MIB,
  waiting: 65536,
  waitingBytes: 256 * MIB
};
var MAX_WAIT_FRACTION = 0.9;

class WaitingCall {
  operation;
  work;
  onFailed;
  deadline;
  next = null;
  isOver = false;
  unfollow;
  constructor(operation, work, onFailed) {
    this.operation = operation;
    this.work = work;
    this.onFailed = onFailed;
    const { deadline, timeoutMs, callerSignal } = operation;
    this.deadline = deadline === Infinity ? Infinity : deadline - (1 - MAX_WAIT_FRACTION) * timeoutMs;
    this.unfollow = callerSignal && onAbort(callerSignal, () => this.cancel());
  }
  expire() {
    this.#fail(notStartedError(this.operation));
  }
  cancel() {
    this.#fail(this.operation.ended ?? notStartedError(this.operation));
  }
  #fail(error) {
    this.onFailed(this);
    this.work.reject(error);
  }
}

class CallLimiter {
  clock;
  bounds;
  mayStart;
  #running = 0;
  #runningBytes = 0;
  #waiting = 0;
  #waitingBytes = 0;
  #first = null;
  #last = null;
  #isStarting = false;
  #deadlines;
  #budget;
  constructor(clock, shutdown, bounds = CALL_BOUNDS, mayStart) {
    this.clock = clock;
    this.bounds = bounds;
    this.mayStart = mayStart;
    this.#deadlines = new Deadlines(clock);
    this.#budget = EventLoopBudget.ofCalls(clock);
    onAbort(shutdown, () => {
      while (this.#first !== null)
        this.#first.cancel();
    });
  }
  run(operation, bytes, work, bind = inCurrentTrace) {
    return new Promise((resolve, reject) => {
      operation.check();
      if (this.#mayStartNow(bytes))
        return this.#start({ bytes, run: work, resolve, reject });
      this.#checkCapacity(operation, bytes);
      this.#push(operation, { bytes, run: bind(work), resolve, reject });
      this.#startNext();
    });
  }
  get hasWaiting() {
    return this.#waiting > 0;
  }
  get waitingBytes() {
    return this.#waitingBytes;
  }
  startWaiting() {
    this.#startNext();
  }
  #mayStartNow(bytes) {
    const isFirst = this.#waiting === 0 && !this.#isStarting;
    return isFirst && this.#fits(bytes) && this.#budget.hasTime();
  }
  #start({ run, bytes, resolve, reject }) {
    this.#running++;
    this.#runningBytes += bytes;
    const end = () => {
      this.#running--;
      this.#runningBytes -= bytes;
      if (this.#waiting > 0)
        this.#startNext();
    };
    let running;
    try {
      running = run();
    } catch (error) {
      running = Promise.reject(error);
    }
    running.then((result) => {
      end();
      resolve(result);
    }, (error) => {
      end();
      reject(error);
    });
  }
  #checkCapacity({ what }, bytes) {
    const { waiting, waitingBytes } = this.bounds;
    const isFull = this.#waiting >= waiting;
    if (!isFull && (this.#waiting === 0 || this.#waitingBytes + bytes <= waitingBytes))
      return;
    const message = `${what}: ${this.#waiting} calls are waiting here already: try again later`;
    throw new HedgerowError("overloaded", message, { retryDelayMs: 100 });
  }
  #push(operation, work) {
    const call = new WaitingCall(operation, work, this.#leave);
    if (this.#last === null)
      this.#first = call;
    else
      this.#last.next = call;
    this.#last = call;
    this.#waiting++;
    this.#waitingBytes += work.bytes;
    this.#deadlines.add(call);
  }
  #leave = (call) => {
    call.isOver = true;
    for (let first = this.#first;first?.isOver === true; first = this.#first) {
      this.#first = first.next;
      first.next = null;
    }
    if (this.#first === null)
      this.#last = null;
    this.#waiting--;
    this.#waitingBytes -= call.work.bytes;
    this.#deadlines.delete(call);
    call.unfollow?.();
  };
  async #startNext() {
    if (this.#isStarting)
      return;
    this.#isStarting = true;
    for (let call = this.#next();call !== null; call = this.#next()) {
      const nextTick = this.#budget.waitIfSpent();
      if (nextTick !== undefined) {
        await nextTick;
        continue;
      }
      if (call.deadline <= this.clock.now()) {
        call.expire();
      } else {
        this.#leave(call);
        this.#start(call.work);
      }
      await null;
    }
    this.#isStarting = false;
  }
  #next() {
    return this.#first !== null && this.#fits(this.#first.work.bytes) ? this.#first : null;
  }
  #fits(bytes) {
    if (this.mayStart?.() === false)
      return false;
    if (this.#running === 0)
      return true;
    const { running, runningBytes } = this.bounds;
    return this.#running < running && this.#runningBytes + bytes <= runningBytes;
  }
}
function notStartedError({ what, timeoutMs }) {
  const waitedMs = Math.round(MAX_WAIT_FRACTION * timeoutMs);
  const message = `${what}: not started within ${waitedMs} ms: make fewer calls at once`;
  return new HedgerowError("overloaded", message);
}

// src/concurrency/queue-pace.ts
var PERIODS = { kept: 16, min: 4 };
var MAX_EXPECTED_SHARE = 0.75;

class QueuePace {
  #periods = [];
  #estimates = null;
  record(ms, calls, name = "") {
    if (this.#periods.push({ ms, calls, name }) > PERIODS.kept)
      this.#periods.shift();
    this.#estimates = null;
  }
  get estimates() {
    this.#estimates ??= estimatesOf(this.#periods);
    return this.#estimates;
  }
  msPerCall(name = "") {
    return this.estimates.get(name)?.msPerCall ?? 0;
  }
}
function estimatesOf(all) {
  const estimates = new Map;
  if (all.length < PERIODS.min)
    return estimates;
  for (const name of new Set(all.map((period) => period.name))) {
    const periods = all.filter((period) => period.name === name);
    if (periods.length === 1)
      continue;
    const slowest = periods.reduce((a, b) => b.ms / b.calls > a.ms / a.calls ? b : a);
    const ms = periods.reduce((sum, each) => sum + each.ms, -slowest.ms);
    const calls = periods.reduce((sum, each) => sum + each.calls, -slowest.calls);
    estimates.set(name, { msPerCall: ms / calls, msPerPeriod: ms / (periods.length - 1) });
  }
  return estimates;
}
function checkExpectedEnd(key, ahead, expectedMs, timeoutMs) {
  if (expectedMs > MAX_EXPECTED_SHARE * timeoutMs)
    throw longQueueError(key, ahead, expectedMs, timeoutMs);
}
function longQueueError(key, ahead, expectedMs, timeoutMs) {
  const problem = `${ahead} calls of ${JSON.stringify(key)} are ahead, which need about ${Math.round(expectedMs)} ms`;
  const why = `${problem}: send fewer, spread them over more keys, make the method faster, or declare the actor pure`;
  const extras = { retryDelayMs: Math.ceil(timeoutMs) + CALLER_MARGIN_MS, facts: { why } };
  return new HedgerowError("overloaded", `sendToOwner: not started, ${why}`, extras);
}

// src/concurrency/key-limiter.ts
var MAX_KEY_CALLS = CALL_BOUNDS.running / 2;
var MIN_BUSY_CALLS = MAX_KEY_CALLS / 2;
var PERIOD_MS = 100;

class KeyLimiter {
  clock;
  #byKey = new Map;
  constructor(clock) {
    this.clock = clock;
  }
  async run(key, operation, bytes, work, { bind, ifRefused } = {}) {
    const calls = this.#byKey.getOrInsertComputed(key, () => ({
      running: 0,
      queue: null,
      waiting: 0
    }));
    if (calls.running < MAX_KEY_CALLS && calls.waiting === 0)
      return await this.#run(key, calls, work);
    calls.queue ??= this.#queueOf(calls);
    const { pace, limiter } = calls.queue;
    const ahead = calls.running + calls.waiting;
    let isWaiting = true;
    const start = () => {
      isWaiting = false;
      calls.waiting--;
      return this.#run(key, calls, work);
    };
    calls.waiting++;
    try {
      checkExpectedEnd(key, ahead, (ahead + 1) * pace.msPerCall(), operation.remainingMs());
      return await limiter.run(operation, bytes, start, bind);
    } catch (error) {
      if (!isWaiting || ifRefused === undefined || !HedgerowError.is(error, "overloaded"))
        throw error;
    } finally {
      if (isWaiting)
        calls.waiting--;
      this.#dropIfUnused(key, calls);
    }
    return await ifRefused();
  }
  async #run(key, calls, work) {
    calls.running++;
    try {
      const result = await work();
      if (calls.queue !== null)
        this.#countHandled(calls.queue);
      return result;
    } catch (error) {
      if (calls.queue !== null && HedgerowError.is(error, "rejected", "handler_failed"))
        this.#countHandled(calls.queue);
      throw error;
    } finally {
      calls.running--;
      if (calls.waiting === 0 && calls.running < MIN_BUSY_CALLS)
        calls.queue = null;
      calls.queue?.limiter.startWaiting();
      this.#dropIfUnused(key, calls);
    }
  }
  #queueOf(calls) {
    const { clock } = this;
    const mayStart = () => calls.running < MAX_KEY_CALLS;
    const limiter = new CallLimiter(clock, new AbortController().signal, CALL_BOUNDS, mayStart);
    return { limiter, pace: new QueuePace, since: clock.now(), handled: 0 };
  }
  #countHandled(queue) {
    const now = this.clock.now();
    queue.handled++;
    if (now - queue.since < PERIOD_MS)
      return;
    queue.pace.record(now - queue.since, queue.handled);
    queue.since = now;
    queue.handled = 0;
  }
  #dropIfUnused(key, calls) {
    if (calls.running + calls.waiting === 0 && this.#byKey.get(key) === calls)
      this.#byKey.delete(key);
  }
}

// src/runtime/async-context.ts
class AsyncContext {
  #storage = null;
  get current() {
    return this.#storage?.getStore();
  }
  run(value, work) {
    if (this.#storage === null) {
      const hooks = globalThis.process?.getBuiltinModule?.("node:async_hooks");
      if (hooks === undefined)
        return work();
      this.#storage = new hooks.AsyncLocalStorage;
    }
    return this.#storage.run(value, work);
  }
}
function inCurrentContext(work) {
  const { promise: started, resolve: start } = Promise.withResolvers();
  const result = started.then(work);
  return () => {
    start();
    return result;
  };
}

// src/client/transport/call-limiters.ts
var { method } = HedgerowService;
var TO_OWNERS = new Set([
  method.sendToOwner,
  method.sendToOwnerOnce
]);
var LIMITED = new Set([
  method.put,
  method.transact,
  method.delete,
  method.purge,
  method.get,
  method.keys,
  method.list,
  method.send,
  ...TO_OWNERS
]);
var FIRST_PART = /^[^/:]{0,200}[/:]/;
var MAX_FIRST_PARTS = 16;

class CallLimiters {
  clock;
  #limiters = new Map;
  #firstParts = new Set;
  #signal = new AbortController().signal;
  #keys;
  constructor(clock) {
    this.clock = clock;
    this.#keys = new KeyLimiter(clock);
  }
  run(called, request, operation, call) {
    const limiter = this.#limiterOf(called, request);
    if (limiter === undefined)
      return call();
    const limited = () => limiter.run(operation, 0, call, inCurrentContext);
    if (!TO_OWNERS.has(called))
      return limited();
    const { key } = request;
    const ifRefused = called === method.sendToOwnerOnce ? call : undefined;
    return this.#keys.run(key, operation, 0, limited, { bind: inCurrentContext, ifRefused });
  }
  #limiterOf(called, request) {
    if (!LIMITED.has(called))
      return;
    let { name } = called;
    if (TO_OWNERS.has(called)) {
      const { key, callers } = request;
      if (callers)
        return;
      name += ` ${this.#firstPartOf(key)}`;
    }
    const limiter = this.#limiters.get(name) ?? new CallLimiter(this.clock, this.#signal);
    this.#limiters.set(name, limiter);
    return limiter;
  }
  #firstPartOf(key) {
    const [part = ""] = FIRST_PART.exec(key) ?? [];
    if (this.#firstParts.size < MAX_FIRST_PARTS)
      this.#firstParts.add(part);
    return this.#firstParts.has(part) ? part : "";
  }
}

// src/client/transport/call-with-id.ts
async function sendCallWithId(call) {
  const { operation, retryUntil, run, senderWithin } = call;
  const send = senderWithin(operation);
  let failedUrl = null;
  const sendAndRecord = (url, timeoutMs, isDuplicate) => send(url, timeoutMs, isDuplicate).catch((thrown) => {
    failedUrl = isNodeFailure(thrown) ? url : null;
    throw thrown;
  });
  try {
    const ifSlow = operation.deadline <= retryUntil ? "duplicate once" : "wait";
    return await run(operation, sendAndRecord, ifSlow);
  } catch (first) {
    if (failedUrl === null || operation.ended !== null)
      throw first;
    return await retryCall(call, failedUrl, HedgerowError.from(first));
  }
}
async function retryCall({ operation, retryUntil, run, senderWithin, onNodeFailed }, failedUrl, first) {
  let __stack = [];
  try {
    const shortened = __using(__stack, operation.endingAt(retryUntil), 0);
    if (shortened?.ended)
      throw expiringIdError(first);
    onNodeFailed(failedUrl, first);
    const retry = shortened ?? operation;
    return await run(retry, senderWithin(retry)).catch((thrown) => {
      const last = HedgerowError.from(thrown);
      if (shortened !== null && HedgerowError.is(last, "timeout", "unavailable"))
        throw expiringIdError(last);
      throw isRecordedRejection(last) ? last : errorAfterUnknownOutcome(last, undefined);
    });
  } catch (_catch) {
    var _err = _catch, _hasErr = 1;
  } finally {
    __callDispose(__stack, _err, _hasErr);
  }
}
function isNodeFailure(thrown) {
  const { code } = failureOf(thrown);
  return code === "stopped" || code === "outcome_unknown" && !isSentByNode(thrown);
}

// src/rpc/limits.ts
var MAX_CALL_BYTES = MAX_MESSAGE_BYTES + 64 * 1024;
var MESSAGE_LIMIT_RANGE = { min: 1024, max: 64 * 1024 * 1024 };
var MAX_FORWARDED_BYTES = MESSAGE_LIMIT_RANGE.max + 2 * 1024 * 1024;
var MAX_STREAM_TIMEOUT_MS = 2 ** 31 - 1;
var STREAM_WAIT_MS = 2000;
var SLOWEST_RATE = 0.95;

// src/client/transport/log-time.ts
var VALID_MS = 45000;
var FRESH_MS = 300000;

class LogTime {
  clock;
  #reading = 0;
  #readAt = Number.NEGATIVE_INFINITY;
  constructor(clock) {
    this.clock = clock;
  }
  update(reading) {
    if (reading <= this.#estimate())
      return;
    this.#reading = reading;
    this.#readAt = this.clock.now();
  }
  forget() {
    this.#readAt = Number.NEGATIVE_INFINITY;
  }
  validUntil() {
    const estimate = this.#estimate();
    return estimate === 0 ? null : estimate + VALID_MS * 1000;
  }
  #estimate() {
    const ageMs = this.clock.now() - this.#readAt;
    return ageMs > FRESH_MS ? 0 : this.#reading + Math.floor(ageMs * SLOWEST_RATE * 1000);
  }
}

// src/client/transport/duplicate-limit.ts
var LIMITED_MS = 1e4;
var LIMITED_INTERVAL_MS = 1000;

class DuplicateLimit {
  #limitedUntil = Number.NEGATIVE_INFINITY;
  #sentAt = Number.NEGATIVE_INFINITY;
  admit(now) {
    if (now < this.#limitedUntil && now < this.#sentAt + LIMITED_INTERVAL_MS)
      return false;
    this.#sentAt = now;
    return true;
  }
  record(now, hasDuplicateWon) {
    this.#limitedUntil = hasDuplicateWon ? now : now + LIMITED_MS;
  }
}

// src/client/transport/node-addresses.ts
class NodeAddresses {
  urls;
  reconnect;
  #current = 0;
  byNode = new Map;
  duplicateLimit = new DuplicateLimit;
  #causes = new WeakSet;
  constructor(urls, reconnect = () => {}) {
    this.urls = urls;
    this.reconnect = reconnect;
  }
  get current() {
    return this.urls[this.#current];
  }
  leave(url, cause) {
    if (cause !== undefined) {
      if (this.#causes.has(cause))
        return;
      this.#causes.add(cause);
    }
    if (url === this.current)
      this.#current = (this.#current + 1) % this.urls.length;
  }
  after(url) {
    const distinct = [...new Set(this.urls)];
    return distinct[(distinct.indexOf(url) + 1) % distinct.length];
  }
  prefer(url) {
    const index = this.urls.indexOf(url);
    if (index >= 0)
      this.#current = index;
  }
}

// src/client/transport/pages.ts
function needsPages({ limit, pageToken }) {
  return pageToken === undefined && (limit > 1n || limit === -1n);
}
async function* pagesOf(request, send) {
  for (let pageToken = "";; ) {
    const page = await send({ ...request, pageToken });
    const { nextPageToken } = page;
    yield page;
    if (!nextPageToken)
      return;
    pageToken = nextPageToken;
  }
}
async function wholeHistory(request, send) {
  const pages = pagesOf(request, send);
  const whole = (await pages.next()).value;
  for await (const { entries } of pages)
    for (const entry of entries)
      whole.entries.push(entry);
  delete whole.nextPageToken;
  return whole;
}

// src/client/transport/position-reads.ts
var MAX_READS = 256;
var MAX_LONE_READS = 4;

class PositionReads {
  options;
  #all;
  #lone;
  #firstReader;
  #loneReads = 0;
  #successes = 0;
  #outage = null;
  constructor(options) {
    this.options = options;
    const { clock, reader, readerWith } = options;
    const { signal } = new AbortController;
    this.#all = new CallLimiter(clock, signal, { ...CALL_BOUNDS, running: MAX_READS });
    this.#lone = new CallLimiter(clock, signal, { ...CALL_BOUNDS, running: MAX_LONE_READS });
    this.#firstReader = readerWith?.((http) => this.#limitGets(http)) ?? reader;
  }
  readNewest(key, callNow) {
    return this.#inSlot(this.#all, callNow(), async () => {
      const newest = await this.#read(key, 1n, callNow);
      return newest[0]?.id === NO_APPEND_ID ? await this.#read(key, 2n, callNow) : newest;
    });
  }
  async #read(key, limit, callNow) {
    const first = {
      ...callNow(),
      needsBatch: this.#loneReads >= MAX_LONE_READS
    };
    try {
      return await this.#call(this.#firstReader, key, limit, first);
    } catch (error) {
      if (!HedgerowError.is(error) || error.reason !== "needs_slot")
        throw error;
    }
    return await this.#alone(callNow(), () => this.#call(this.options.reader, key, limit, callNow()));
  }
  async #call(reader, key, limit, call) {
    const successes = this.#successes;
    try {
      const { entries } = await reader.get({ key, limit }, call);
      this.#successes++;
      return entries;
    } catch (thrown) {
      const error = readError(thrown);
      const isOutage = call.timeoutMs === undefined && this.#successes === successes;
      if (isOutage && HedgerowError.is(error) && mayRepeat(error, "read"))
        this.#outage = error;
      throw error;
    }
  }
  #limitGets(http) {
    return async (request, isStreamed) => {
      if (!request.url.endsWith("/Get"))
        return await http(request, isStreamed);
      if (this.#loneReads >= MAX_LONE_READS)
        throw needsSlotError();
      return await this.#alone({}, async () => {
        const response = await http(request, isStreamed);
        return { ...response, body: onlyChunk(await bytesOf(response.body)) };
      });
    };
  }
  async #alone(call, work) {
    this.#loneReads++;
    try {
      return await this.#inSlot(this.#lone, call, work);
    } finally {
      this.#loneReads--;
    }
  }
  async #inSlot(limiter, call, work) {
    let __stack = [];
    try {
      const earlier = this.#outage;
      const start = () => this.#outage === earlier ? work() : Promise.reject(this.#outage);
      const waiting = __using(__stack, new Operation(this.options.clock, "Get", call, Infinity), 0);
      return await limiter.run(waiting, 0, start, inCurrentContext);
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
}
function needsSlotError() {
  const message = "Get: the read must wait for a slot";
  return new HedgerowError("canceled", message, { reason: "needs_slot" });
}
function readError(cause) {
  if (!HedgerowError.is(cause, "timeout"))
    return cause;
  const problem = "watch: the key was not read in time";
  return new HedgerowError("timeout", `${problem}: check the database, and the connection to the node`, { cause });
}

// src/client/transport/retrier.ts
import { create as create5, isMessage as isMessage2 } from "@bufbuild/protobuf";
import { durationMs as durationMs6 } from "@bufbuild/protobuf/wkt";

// src/client/transport/duplicated-attempt.ts
var MAX_DUPLICATES = 3;
var BLOCKED_AFTER_MS = 250;
function duplicatedAttempt(clock, attempt, duplication) {
  return new Promise((resolve, reject) => {
    let timer;
    let dueDuplicates = 0;
    let hasEnded = false;
    let isDuplicateOpen = false;
    let isAttemptRefused = false;
    const { refusals } = duplication;
    const end = (settle, value, hasDuplicateWon) => {
      timer?.cancel();
      if (dueDuplicates > 0 && !hasEnded)
        duplication.limit.record(clock.now(), hasDuplicateWon);
      hasEnded = true;
      settle(value);
    };
    const onDuplicateFailed = (error) => {
      isDuplicateOpen = false;
      if (duplication.isDecision(error))
        end(reject, error, true);
      else if (isAttemptRefused)
        end(reject, error, false);
      else if (!hasEnded && refusals?.includes(error))
        refusals.onOneLeft("attempt");
    };
    const onAttemptFailed = (error) => {
      if (hasEnded || !isDuplicateOpen || !refusals?.includes(error))
        return end(reject, error, false);
      isAttemptRefused = true;
      refusals.onOneLeft("duplicate");
    };
    const planDuplicate = (delayMs) => {
      if (delayMs === null)
        return;
      const lateAt = clock.now() + delayMs + BLOCKED_AFTER_MS;
      timer = clock.schedule(delayMs, () => {
        if (clock.now() > lateAt)
          return planDuplicate(BLOCKED_AFTER_MS);
        if (duplication.limit.admit(clock.now())) {
          isDuplicateOpen = true;
          duplication.send().then((response) => end(resolve, response, true), onDuplicateFailed);
        }
        if (++dueDuplicates < MAX_DUPLICATES)
          planDuplicate(duplication.delayMs());
      });
    };
    planDuplicate(duplication.delayMs());
    attempt.then((response) => end(resolve, response, false), onAttemptFailed);
  });
}

// src/client/transport/sharing/shared-attempt.ts
import { ConnectError as ConnectError5 } from "@connectrpc/connect";
class NotSent {
  reason;
  constructor(reason) {
    this.reason = reason;
  }
}
var UNSENT = { kind: "unsent" };

class SharedAttempt {
  options;
  #response = Promise.withResolvers();
  #state = UNSENT;
  #hasEnded = false;
  constructor(options) {
    this.options = options;
  }
  async response() {
    try {
      return await this.options.attempt.race(this.#response.promise);
    } catch (error) {
      this.#hasEnded = true;
      const state = this.#state;
      if (state.kind === "alone")
        return await state.response;
      if (state.kind === "unsent")
        throw new NotSent(this.#notSentError(error));
      if (!this.#isAbandonedAcquisition)
        state.leave();
      throw error;
    }
  }
  confirmWanted() {
    if (this.#hasEnded)
      return false;
    const { attempt, acquisition } = this.options;
    const reason = acquisition?.canceled.aborted ? canceledError2(attempt) : attempt.ended;
    if (reason !== null)
      this.#response.reject(reason);
    return reason === null;
  }
  async sendAlone() {
    this.#state = UNSENT;
    if (!this.confirmWanted())
      return;
    const { connection, method, authorization, attempt } = this.options;
    const request = this.#requestNow();
    const response = plainCall(withAuthorization(connection, authorization), method, request, attempt);
    this.#state = { kind: "alone", response };
    await response.then(this.#response.resolve, this.#response.reject);
  }
  joinBatch(leave) {
    const { connection, method, request, attempt } = this.options;
    this.#state = { kind: "in batch", leave };
    const timeoutMs = Math.max(1, Math.ceil(attempt.remainingMs() - (connection.graceMs ?? 0)));
    return { method: method.name, request, timeoutMs };
  }
  settle({ outcome }, header) {
    if (outcome.case === "response")
      this.#respond(outcome.value, header);
    else if (outcome.case === "error")
      this.fail(connectErrorOf2(outcome.value));
    else if (outcome.case === "sendAlone" && outcome.value)
      this.sendAlone();
    else
      this.fail(new HedgerowError("outcome_unknown", "the result is empty: update the client"));
  }
  fail(error) {
    this.#response.reject(this.options.attempt.ended ?? error);
  }
  #requestNow() {
    const { method, request, attempt, acquisition } = this.options;
    if (!acquisition?.mayWait)
      return request;
    const elapsedMs = Math.floor(attempt.timeoutMs - attempt.remainingMs());
    if (elapsedMs < 1)
      return request;
    const codec = codecOf(method).request;
    return codec.serialize(acquisitionAfter(codec.parse(request), elapsedMs));
  }
  #respond(bytes, header) {
    let message;
    try {
      message = codecOf(this.options.method).response.parse(bytes);
    } catch (error) {
      this.fail(error);
      return;
    }
    if (this.#isAbandonedAcquisition)
      this.#abandonGrant(message);
    else
      this.#response.resolve({ header, message });
  }
  #abandonGrant(grant) {
    this.options.acquisition?.onLateGrant(grant);
    this.fail(canceledError2(this.options.attempt));
  }
  get #isAbandonedAcquisition() {
    const { acquisition, attempt } = this.options;
    return acquisition !== undefined && attempt.callerSignal?.aborted === true;
  }
  #notSentError(reason) {
    const { what, timeoutMs, callerSignal } = this.options.attempt;
    if (reason.code !== "timeout" || callerSignal?.aborted)
      return reason;
    const message = `${what}: not started within ${timeoutMs} ms: raise timeoutMs, or make fewer calls at once`;
    return new HedgerowError("overloaded", message);
  }
}
function withAuthorization(connection, authorization) {
  return { ...connection, headers: async () => headersWith(authorization) };
}
function errorFromDetail(error) {
  return fromConnectError(connectErrorOf2(error));
}
function connectErrorOf2({
  status,
  message,
  detail
}) {
  const details = detail === undefined ? [] : [{ desc: ErrorDetailSchema, value: detail }];
  return new ConnectError5(message, status, undefined, details);
}
function canceledError2({ what }) {
  return new HedgerowError("canceled", `${what}: canceled by the caller`);
}

// src/client/transport/retrier.ts
var PAUSE = { first: 50, longest: 1000 };
var MIN_ATTEMPT_MS = 1000;
var MIN_RETRY_MS = 50;
var RETRIES_WITHOUT_DEADLINE = 20;
var RECOVERED_MS = 5000;
var LOCATE_TIMEOUT_MS = 1000;
var STREAM_POLLS = [ReadStreamRequestSchema, WriteStreamRequestSchema, AwaitStreamsRequestSchema];

class Retrier {
  options;
  runtime;
  addresses;
  sender;
  constructor(options, runtime, addresses, sender) {
    this.options = options;
    this.runtime = runtime;
    this.addresses = addresses;
    this.sender = sender;
  }
  async run(operation, send, rules) {
    const { idempotency, retries, request, hasEffect = false } = rules;
    const { clock } = this.runtime;
    let hadUnknownOutcome = false;
    let url = rules.firstUrl ?? this.addresses.current;
    for (let attempt = 0;; attempt++, url = this.addresses.current) {
      const began = clock.now();
      try {
        const { ended } = operation;
        if (ended !== null)
          throw new NotSent(ended);
        if (attempt >= retries)
          return await send(url, operation.remainingMs());
        const sent = send(url, this.#attemptMs(operation, rules));
        const mayDuplicate = () => attempt < retries && this.#mayDuplicate(rules, hadUnknownOutcome);
        if (!mayDuplicate())
          return await sent;
        let duplicateUrl = url;
        const onOneLeft = (left) => {
          hadUnknownOutcome = false;
          if (left === "duplicate")
            url = duplicateUrl;
        };
        return await duplicatedAttempt(clock, sent, {
          limit: this.addresses.duplicateLimit,
          delayMs: () => mayDuplicate() ? this.#duplicateDelayMs(operation, rules) : null,
          send: async () => {
            operation.check();
            attempt++;
            hadUnknownOutcome ||= idempotency !== "read";
            this.addresses.reconnect(url);
            this.addresses.leave(url);
            duplicateUrl = this.addresses.current;
            return await send(duplicateUrl, operation.remainingMs(), true);
          },
          isDecision: (error) => !(error instanceof NotSent || mayRepeat(failureOf(error), "read")),
          refusals: rules.ifSlow === "duplicate once" ? { includes: hadNoEffect, onOneLeft } : undefined
        });
      } catch (thrown) {
        const isSent = !(thrown instanceof NotSent);
        const error = isSent ? operation.ended ?? failureOf(thrown) : thrown.reason;
        if (isSent && error.code === "timeout")
          this.addresses.reconnect(url);
        const isRecovered = clock.now() - began > RECOVERED_MS && error.code !== "unavailable";
        if (operation.deadline === Infinity && isRecovered)
          attempt = 0;
        const pauseMs = retryPauseMs(this.runtime.random, this.addresses.urls.length, attempt, error);
        const isLate = clock.now() + pauseMs >= (rules.retryUntil ?? Infinity);
        const isOver = isLate || !this.#hasTimeForRetry(operation, error, pauseMs) || attempt >= retries;
        const isLeftToCaller = error.code === "overloaded" && !this.options.retriesOverloaded;
        if (isOver || isLeftToCaller || !mayRepeat(error, idempotency)) {
          if (error.code === "timeout" || error.code === "stopped" || isLeftToCaller)
            this.addresses.leave(url, error);
          if (hasEffect && isSent && operation.ended !== null)
            throw interruptedError(operation.what, error);
          throw hadUnknownOutcome ? errorAfterUnknownOutcome(error, request) : error;
        }
        hadUnknownOutcome ||= idempotency === "idempotent" && isOutcomeUnknownToClient(error);
        this.options.onRetry(error);
        await this.#switchNode(url, error, operation);
        await sleep(clock, pauseMs, operation.signal).catch(() => {});
      }
    }
  }
  retriesOf({ deadline }, withoutDeadline = RETRIES_WITHOUT_DEADLINE) {
    return this.options.retries ?? (deadline === Infinity ? withoutDeadline : Infinity);
  }
  #hasTimeForRetry(operation, error, pauseMs) {
    const { graceMs } = this.options;
    const remainingMs = Math.min(MAX_STREAM_TIMEOUT_MS, operation.remainingMs() - graceMs);
    const neededMs = pauseMs + (error.code === "timeout" ? MIN_RETRY_MS : 0);
    return operation.ended === null && neededMs < remainingMs;
  }
  #attemptMs(operation, rules) {
    const { idempotency, ifSlow = "retry" } = rules;
    const remainingMs = operation.remainingMs();
    if (ifSlow === "always wait")
      return remainingMs;
    const endsEarly = this.addresses.urls.length > 1 || ifSlow === "retry";
    return endsEarly && idempotency !== "at most once" ? shareMs(remainingMs, rules) : remainingMs;
  }
  #mayDuplicate({ ifSlow }, hadUnknownOutcome) {
    if (ifSlow === "duplicate once")
      return !hadUnknownOutcome;
    return ifSlow === "duplicate" && this.addresses.urls.length === 1;
  }
  #duplicateDelayMs(operation, rules) {
    const remainingMs = Math.min(MAX_STREAM_TIMEOUT_MS, operation.remainingMs() - this.options.graceMs);
    const delayMs = shareMs(remainingMs, rules);
    return delayMs + MIN_RETRY_MS < remainingMs ? delayMs : null;
  }
  async #switchNode(url, error, operation) {
    const { leader } = error;
    this.addresses.leave(url, error);
    if (leader === undefined || leader.released || this.addresses.urls.length === 1)
      return;
    const { byNode } = this.addresses;
    if (!byNode.has(leader.address))
      await this.#locate(operation);
    const leaderUrl = byNode.get(leader.address);
    if (leaderUrl !== undefined && leaderUrl !== url)
      this.addresses.prefer(leaderUrl);
  }
  async #locate(operation) {
    const timeoutMs = Math.min(LOCATE_TIMEOUT_MS, operation.remainingMs());
    const { status } = HedgerowService.method;
    const request = create5(status.input);
    const requests = [...new Set(this.addresses.urls)].map(async (url) => {
      const response = await this.sender.connectCall(url, status, request, timeoutMs, {}, operation);
      const { node, members } = response.message;
      const address = members.find(({ name }) => name === node)?.address ?? node;
      this.addresses.byNode.set(address, url);
    });
    await Promise.allSettled(requests);
  }
}
function retryPauseMs(random, nodes, attempt, { retryDelayMs = 0 }) {
  const round = attempt - (nodes - 1);
  if (round < 0)
    return retryDelayMs;
  return Math.max(retryDelayMs, backoffMs(random, round, PAUSE.first, PAUSE.longest));
}
function hadNoEffect(thrown) {
  return thrown instanceof NotSent || mayRepeat(failureOf(thrown), "at most once");
}
function shareMs(remainingMs, { request, maxAttemptMs = Infinity }) {
  const waitMs = waitMsOf(request);
  return Math.min(remainingMs, maxAttemptMs, Math.max(waitMs + MIN_ATTEMPT_MS, remainingMs / 2));
}
function waitMsOf(request) {
  if (STREAM_POLLS.some((schema) => isMessage2(request, schema)))
    return STREAM_WAIT_MS;
  const isClaim = isMessage2(request, AcquireLockRequestSchema) || isMessage2(request, AcquireSemaphoreRequestSchema);
  return isClaim && request.wait !== undefined ? durationMs6(request.wait) : 0;
}

// src/client/transport/sharing/sent-batch.ts
import { create as create6 } from "@bufbuild/protobuf";

// src/client/transport/sharing/refusals.ts
import { Code as Code6, ConnectError as ConnectError6 } from "@connectrpc/connect";
var REFUSALS = [
  "not_supported",
  "not_found",
  "forbidden",
  "too_large",
  "invalid_argument"
];
var GATEWAY_REFUSALS = new Set([Code6.Unimplemented, Code6.PermissionDenied]);
function isRefusalInStream(thrown, error) {
  if (isFromNode(thrown))
    return HedgerowError.is(error, ...REFUSALS);
  return thrown instanceof ConnectError6 && GATEWAY_REFUSALS.has(thrown.code);
}
function isFromNode(thrown) {
  return thrown instanceof ConnectError6 && thrown.details.length > 0;
}
function isRefusingStatus(status) {
  return status >= 300 && status < 499 && status !== 408 && status !== 429 || status === 501;
}
function mayFollowForwarding(status) {
  return status >= 300 && status < 400 || status === 404;
}
function isPageStatus(status) {
  return status === 200 || status === 500;
}

// src/client/transport/sharing/sent-batch.ts
var CANCEL_TIMEOUT_MS = 1000;

class SentBatch {
  options;
  calls;
  #open;
  #operation;
  #status = 0;
  #received = "no stream";
  #id = null;
  constructor(options, calls) {
    this.options = options;
    this.calls = calls;
    const { clock, shutdown } = options;
    const deadline = Math.max(...calls.map(({ options }) => options.attempt.deadline));
    this.#open = new Map(calls.entries());
    this.#operation = new Operation(clock, "the request", {}, deadline - clock.now(), shutdown);
  }
  async send() {
    let __stack = [];
    try {
      const operation = __using(__stack, this.#operation, 0);
      try {
        await this.#readResults();
        if (this.#open.size > 0)
          throw shortStreamError();
      } catch (thrown) {
        this.#fail(operation.ended ?? thrown);
        operation.abandon();
      }
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  async #readResults() {
    const { method, actors } = this.options;
    const { connection, authorization } = this.calls[0].options;
    const http = async (...request) => {
      const response = await connection.http(...request);
      this.#status = response.status;
      return response;
    };
    const calls = this.calls.map((call, index) => {
      const waitId = this.#waitIdOf(call, index);
      return { ...call.joinBatch(() => this.#leave(index, waitId)), waitId };
    });
    const { header, message: responses } = await plainStream({ ...withAuthorization(connection, authorization), http }, method, create6(method.input, { calls }), this.#operation.signal);
    this.#received = "stream";
    for await (const response of responses) {
      actors?.onResults();
      for (const result of response.results) {
        this.#received = "results";
        if (actors && result.outcome.case === "sendAlone")
          this.options.onRefused();
        this.#take(result.index)?.settle(result, header);
      }
    }
  }
  #waitIdOf({ options }, index) {
    const { actors } = this.options;
    if (actors === undefined || options.attempt.callerSignal === undefined)
      return;
    this.#id ??= actors.random.id();
    return `${this.#id}/${index}`;
  }
  #leave(index, waitId) {
    const call = this.#take(index);
    if (call === undefined)
      return;
    if (this.#open.size === 0)
      this.#operation.abandon();
    else if (waitId !== undefined && call.options.attempt.callerSignal?.aborted)
      afterTick(() => void this.#cancel(call, waitId));
  }
  async #cancel({ options }, waitId) {
    let __stack = [];
    try {
      if (this.#isAborted)
        return;
      const { cancelWait } = HedgerowService.method;
      const { clock, shutdown } = this.options;
      const attempt = __using(__stack, new Operation(clock, cancelWait.name, {}, CANCEL_TIMEOUT_MS, shutdown), 0);
      const request = codecOf(cancelWait).request.serialize(create6(cancelWait.input, { waitId }));
      const connection = withAuthorization(options.connection, options.authorization);
      await plainCall({ ...connection, graceMs: 0 }, cancelWait, request, attempt).catch(() => {});
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  get #isAborted() {
    return this.#operation.ended !== null;
  }
  #take(index) {
    const call = this.#open.get(index);
    if (this.#open.delete(index) && this.#open.size === 0)
      this.options.onEnd();
    return call;
  }
  #fail(thrown) {
    if (this.#open.size === 0)
      return;
    const error = failureOf(thrown);
    const isRefused = this.#isRefusal(thrown, error);
    const mayHaveStarted = this.#status === 200 && (this.#received === "results" || !isFromNode(thrown));
    const failure = mayHaveStarted ? unknownOutcomeError(error) : error;
    const isPage = this.#received === "no stream" && isPageStatus(this.#status);
    if (isRefused || isPage || this.#mayBeErrorPage)
      this.options.onRefused();
    for (const [index, call] of this.#open) {
      if (isRefused)
        call.sendAlone();
      else
        call.fail(failure);
      this.#take(index);
    }
  }
  #isRefusal(thrown, error) {
    if (this.#received === "no stream")
      return isRefusingStatus(this.#status) && !this.#mayBeErrorPage;
    return this.#received === "stream" && isRefusalInStream(thrown, error);
  }
  get #mayBeErrorPage() {
    return this.options.actors !== undefined && mayFollowForwarding(this.#status);
  }
}
function shortStreamError() {
  return new HedgerowError("outcome_unknown", "the response is incomplete: a call has no result");
}
function unknownOutcomeError(cause) {
  if (isOutcomeUnknownToClient(cause))
    return cause;
  return new HedgerowError("outcome_unknown", `the response broke off: ${cause.message}`, {
    cause
  });
}

// src/client/transport/sharing/batch-of-one.ts
function sendBatchOfOne(clock, shutdown, options, call, onHeader) {
  return new Promise((resolve, reject) => {
    const only = {
      options,
      joinBatch: () => call,
      sendAlone: async () => resolve(null),
      fail: reject,
      settle({ outcome }, header) {
        onHeader(header);
        if (outcome.case === "error")
          reject(errorFromDetail(outcome.value));
        else
          resolve(outcome.case === "response" ? outcome.value : null);
      }
    };
    const method = HedgerowService.method.batchClaims;
    const onRefused = () => resolve(null);
    new SentBatch({ clock, method, shutdown, onEnd() {}, onRefused }, [only]).send();
  });
}

// src/client/transport/sharing/batch-probe.ts
import { create as create7 } from "@bufbuild/protobuf";
var PROBE_TIMEOUT_MS = 5000;
async function probeBatches(clock, shutdown, method, { connection, authorization }) {
  let __stack = [];
  try {
    const probe = __using(__stack, new Operation(clock, method.name, {}, PROBE_TIMEOUT_MS, shutdown), 0);
    try {
      const authorized = withAuthorization(connection, authorization);
      const { message } = await plainStream(authorized, method, create7(method.input), probe.signal);
      for await (const _ of message)
        ;
      return true;
    } catch {
      probe.abandon();
      return false;
    }
  } catch (_catch) {
    var _err = _catch, _hasErr = 1;
  } finally {
    __callDispose(__stack, _err, _hasErr);
  }
}

// src/client/transport/sharing/call-queue.ts
var MAX_IN_FLIGHT = 2;
var LATE_MS = 20;
var FULL_LOAD_CALLS = 40;
var PACE_MS = 1;
var AFTER_BATCH_MS = 20;
var MAX_CALL_BYTES2 = 64 * 1024;
var MAX_BATCH_CALLS = 256;
var MAX_BATCH_BYTES = 256 * 1024;
var CALL_OVERHEAD_BYTES = 40;
var REFUSED_MS = 60000;
var SHORT_CALLS = {
  maxInFlight: MAX_IN_FLIGHT,
  lateMs: LATE_MS,
  fullLoadCalls: FULL_LOAD_CALLS
};
var ACTOR_CALLS = { maxInFlight: 1, lateMs: PACE_MS, fullLoadCalls: 1 };
var EMPTY = { kind: "empty" };
var COLLECTING = { kind: "collecting" };

class CallQueue {
  runtime;
  method;
  shutdown;
  isForActors;
  #state = EMPTY;
  #queued = [];
  #flights = [];
  #sentCalls = 0;
  #batchEndedAt = Number.NEGATIVE_INFINITY;
  #refusedAt = Number.NEGATIVE_INFINITY;
  #isProbed = false;
  #pace;
  constructor(runtime, method, shutdown, isForActors) {
    this.runtime = runtime;
    this.method = method;
    this.shutdown = shutdown;
    this.isForActors = isForActors;
    this.#pace = isForActors ? ACTOR_CALLS : SHORT_CALLS;
  }
  add(call) {
    if (call.options.request.length > MAX_CALL_BYTES2 || this.#isRefused)
      return void call.sendAlone();
    this.#queued.push(call);
    if (this.#queued.length === 1)
      this.#sendSoon();
  }
  get #isRefused() {
    return this.runtime.clock.now() < this.#refusedAt + REFUSED_MS;
  }
  #enter(state) {
    if (this.#state.kind === "blocked")
      this.#state.timer.cancel();
    this.#state = state;
  }
  #sendSoon() {
    if (this.#state.kind === "collecting")
      return;
    const hasOpenActorCalls = this.isForActors && this.#sentCalls > 0;
    if (hasOpenActorCalls || this.runtime.clock.now() < this.#batchEndedAt + AFTER_BATCH_MS) {
      this.#enter(COLLECTING);
      afterTick(() => this.#sendIfFree());
    } else {
      this.#sendIfFree();
    }
  }
  #sendIfFree() {
    this.#enter(EMPTY);
    if (this.#queued.length === 0)
      return;
    const now = this.runtime.clock.now();
    this.#flights = this.#flights.filter(({ sentAt }) => sentAt + this.#pace.lateMs > now);
    const freeAt = this.#freeAt();
    if (freeAt > now) {
      const timer = this.runtime.clock.schedule(freeAt - now, () => this.#sendIfFree());
      this.#enter({ kind: "blocked", timer });
      return;
    }
    const calls = this.#queued.filter((call) => call.confirmWanted());
    this.#queued = [];
    if (this.isForActors && calls.length > 1 && !this.#isProbed && !this.#isRefused)
      this.#probe(calls[0]);
    if (this.#isRefused)
      for (const call of calls)
        call.sendAlone();
    else
      for (const batch of batchesOf(calls))
        this.#send(batch, now);
  }
  async #probe({ options }) {
    this.#onRefused();
    this.#isProbed = await probeBatches(this.runtime.clock, this.shutdown, this.method, options);
    if (this.#isProbed)
      this.#refusedAt = Number.NEGATIVE_INFINITY;
  }
  #freeAt() {
    const { maxInFlight, lateMs, fullLoadCalls } = this.#pace;
    const load = Math.min(1, (this.#sentCalls + this.#queued.length) / fullLoadCalls);
    return (this.#flights.at(-maxInFlight)?.sentAt ?? Number.NEGATIVE_INFINITY) + load * lateMs;
  }
  #send(calls, now) {
    const first = calls[0];
    const mayWait = first.options.acquisition?.mayWait === true;
    const isSecondWait = mayWait && this.#flights.some((each) => each.mayWait);
    const isAlone = calls.length === 1 && !isSecondWait && first.options.needsBatch !== true;
    const flight = { sentAt: now, mayWait: isAlone && mayWait };
    this.#flights.push(flight);
    this.#sentCalls += calls.length;
    const onEnd = () => {
      this.#sentCalls -= calls.length;
      if (calls.length > 1)
        this.#batchEndedAt = this.runtime.clock.now();
      this.#flights = this.#flights.filter((each) => each !== flight);
      this.#sendSoon();
    };
    if (isAlone)
      return void first.sendAlone().then(onEnd);
    const { method, shutdown } = this;
    const { clock, random } = this.runtime;
    const onRefused = this.#onRefused;
    const actors = this.isForActors ? { random, onResults: this.#onActorResults } : undefined;
    new SentBatch({ clock, method, shutdown, onEnd, onRefused, actors }, calls).send();
  }
  #onRefused = () => {
    this.#refusedAt = this.runtime.clock.now();
    this.#isProbed = false;
  };
  #onActorResults = () => {
    this.#batchEndedAt = this.runtime.clock.now();
  };
}
function batchesOf(calls) {
  const batches = [];
  const newest = new Map;
  for (const call of calls) {
    const { request, authorization } = call.options;
    const bytes = request.length + CALL_OVERHEAD_BYTES;
    let batch = newest.get(authorization);
    if (!batch || batch.calls.length === MAX_BATCH_CALLS || batch.bytes + bytes > MAX_BATCH_BYTES) {
      batch = { calls: [], bytes: 0 };
      newest.set(authorization, batch);
      batches.push(batch.calls);
    }
    batch.calls.push(call);
    batch.bytes += bytes;
  }
  return batches;
}

// src/client/transport/sharing/shared-requests.ts
class SharedRequests {
  runtime;
  shutdown;
  #queues = new Map;
  constructor(runtime, shutdown) {
    this.runtime = runtime;
    this.shutdown = shutdown;
  }
  call(carrier, options) {
    const call = new SharedAttempt(options);
    this.#queueOf(carrier, options).add(call);
    return call.response();
  }
  #queueOf(carrier, { connection: { url }, isRenewal, method }) {
    const kind = isRenewal ? "renewals" : isActorCall(method) ? "actors" : carrier;
    const byUrl = this.#queues.get(kind) ?? new Map;
    let queue = byUrl.get(url);
    if (queue === undefined) {
      queue = new CallQueue(this.runtime, carrier, this.shutdown, kind === "actors");
      this.#queues.set(kind, byUrl.set(url, queue));
    }
    return queue;
  }
}

// src/client/transport/watch-opener.ts
import {
  create as create8
} from "@bufbuild/protobuf";
class WatchOpener {
  options;
  constructor(options) {
    this.options = options;
  }
  async open(method, given, options, rules) {
    let __stack = [];
    try {
      const { clock, graceMs, shutdown, retrier, sender } = this.options;
      const { signal, timeoutMs = Infinity } = options;
      const begin = (ms) => new Operation(clock, method.name, { signal }, ms, shutdown);
      const opening = __using(__stack, begin(Math.min(timeoutMs, rules.timeoutMs ?? Infinity) + graceMs), 0);
      const deadline = clock.now() + timeoutMs + graceMs;
      const request = create8(method.input, given);
      let lastUrl = "";
      const attempt = async (url, attemptMs) => {
        lastUrl = url;
        const operation = begin(deadline - clock.now());
        const giveUp = () => operation.cancel(deadlineError(attemptMs, method.name));
        const isTimed = rules.timeoutMs !== undefined && attemptMs < Infinity;
        const timer = isTimed ? clock.schedule(attemptMs, giveUp) : null;
        try {
          return {
            url,
            operation,
            ...await sender.watch(url, method, request, options, operation)
          };
        } catch (thrown) {
          const error = operation.ended ?? failureOf(thrown);
          operation.cancel(error);
          this.#reconnectAfter(url, error);
          throw rules.attemptError?.(error) ?? error;
        } finally {
          timer?.cancel();
        }
      };
      const retries = retrier.retriesOf(opening, rules.retries);
      try {
        const firstUrl = rules.url;
        return await retrier.run(opening, attempt, { idempotency: "read", retries, firstUrl });
      } catch (thrown) {
        throw this.handleFailure({ url: lastUrl, operation: opening }, thrown);
      }
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  handleFailure({ url, operation }, thrown) {
    const error = operation.ended ?? failureOf(thrown);
    if (mayRepeat(error, "read"))
      this.options.addresses.leave(url, error);
    this.#reconnectAfter(url, error);
    return error;
  }
  #reconnectAfter(url, { code }) {
    if (code === "unavailable")
      this.options.addresses.reconnect(url);
  }
}

// src/client/transport/calls.ts
var MAX_WRITE_ATTEMPT_MS = 15000;
var MAX_VALID_TIMES = 3;

class Calls {
  options;
  runtime;
  shutdown;
  watches;
  watchStarts;
  #shared;
  addresses;
  #limiters;
  #positionReads = null;
  #sender;
  #retrier;
  constructor(options, runtime, shutdown, {
    addresses = new NodeAddresses(options.urls),
    logTime = new LogTime(webRuntime().clock),
    requests = new SharedRequests(runtime, shutdown),
    feeds = null,
    watchStarts = new WatchStarts(runtime.clock)
  } = {}) {
    this.options = options;
    this.runtime = runtime;
    this.shutdown = shutdown;
    const { clock } = runtime;
    this.#shared = { addresses, logTime, requests, feeds, watchStarts };
    this.addresses = addresses;
    this.watchStarts = watchStarts;
    this.#limiters = new CallLimiters(clock);
    const sender = new AttemptSender(options, clock, requests, feeds, shutdown);
    const retrier = new Retrier(options, runtime, addresses, sender);
    this.#sender = sender;
    this.#retrier = retrier;
    const { graceMs } = options;
    this.watches = new WatchOpener({ clock, graceMs, shutdown, addresses, retrier, sender });
  }
  with(changed) {
    const addresses = changed.urls === undefined ? this.addresses : new NodeAddresses(changed.urls);
    const shared = { ...this.#shared, addresses };
    return new Calls({ ...this.options, ...changed }, this.runtime, this.shutdown, shared);
  }
  unary(method, given, options) {
    const request = this.#withId(method, create9(method.input, given));
    if (options.onlyAt)
      return this.#attemptOnce(options.onlyAt, method, request, options);
    return this.#call(method, request, options, (send) => send(request));
  }
  get(given, options) {
    const request = create9(GetRequestSchema, given);
    return this.#call(HedgerowService.method.get, request, options, (send) => needsPages(request) ? wholeHistory(request, send) : send(request));
  }
  get positionReads() {
    const { http, shareRequests } = this.options;
    this.#positionReads ??= new PositionReads({
      clock: this.runtime.clock,
      reader: this,
      readerWith: shareRequests ? (wrap) => this.with({ http: wrap(http) }) : null
    });
    return this.#positionReads;
  }
  async publish(requestOf, retryUntil) {
    let __stack = [];
    try {
      const { publish } = HedgerowService.method;
      const operation = __using(__stack, this.#begin("publish", {}, Infinity), 0);
      const attempt = async (url) => {
        const request = requestOf();
        try {
          await this.#attempt(url, publish, request, this.options.timeoutMs, {}, operation);
        } catch (thrown) {
          const error = failureOf(thrown);
          if (isOutcomeUnknownToClient(error))
            this.addresses.leave(url, error);
          throw error;
        }
      };
      const rules = { idempotency: "at most once", retries: Infinity, hasEffect: true };
      await this.#retrier.run(operation, attempt, { ...rules, retryUntil });
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  async callInBatch(url, call) {
    let __stack = [];
    try {
      const { clock } = this.runtime;
      const { http, headers, interceptors } = this.options;
      const timeoutMs = Math.ceil(call.timeoutMs);
      const attempt = __using(__stack, new Operation(clock, call.method, {}, timeoutMs, this.shutdown), 0);
      const authorization = await attempt.race(this.options.authorization());
      const options = { connection: { url, http, headers, interceptors }, authorization, attempt };
      return await sendBatchOfOne(clock, this.shutdown, options, { ...call, timeoutMs }, (header) => {
        if (header.get("connection") === "close")
          this.addresses.leave(url);
      });
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  async #attemptOnce(url, method, request, options) {
    let __stack = [];
    try {
      const operation = __using(__stack, this.#begin(method.name, options, this.options.timeoutMs), 0);
      try {
        return (await this.#attempt(url, method, request, operation.timeoutMs, options, operation)).message;
      } catch (thrown) {
        throw thrown instanceof NotSent ? thrown.reason : failureOf(thrown);
      }
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  async #call(method, first, options, make) {
    let __stack = [];
    try {
      const operation = __using(__stack, this.#begin(method.name, options, this.options.timeoutMs), 0);
      const send = (request) => isWrite(method) || method.localName === "eraseActor" ? this.#write(method, request, options, operation) : this.#send(method, request, options, operation);
      const call = () => make(send);
      const { watchStarts } = this;
      const started = watchStarts.isEmpty || !isWrite(method) ? null : awaitedBy(first, watchStarts);
      if (started !== null)
        await operation.race(started);
      return await this.#limiters.run(method, first, operation, call);
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  async* stream(method, requests, options, defaultRetries) {
    const operation = this.#begin(method.name, options, Infinity);
    const replayable = Symbol.asyncIterator in requests ? null : requests;
    const retries = replayable === null ? 0 : this.#retrier.retriesOf(operation, defaultRetries);
    const idempotency = replayable === null ? "at most once" : idempotencyOf(method, replayable[0]);
    let url = "";
    const open = async (opened) => {
      url = opened;
      const response = await this.#sender.stream(url, method, requests, options, operation);
      const messages = response.message[Symbol.asyncIterator]();
      return { ...response, messages, first: await messages.next() };
    };
    try {
      const opened = await this.#retrier.run(operation, open, { idempotency, retries });
      options.onHeader?.(opened.header);
      for (let next = opened.first;!next.done; next = await opened.messages.next()) {
        yield next.value;
      }
      if (opened.trailer)
        options.onTrailer?.(opened.trailer);
    } catch (error) {
      const failure = operation.ended ?? failureOf(error);
      if (mayRepeat(failure, "read"))
        this.addresses.leave(url);
      const isInterrupted = operation.ended !== null && url !== "";
      throw isInterrupted && hasLastingEffect(method, idempotency) ? interruptedError(operation.what, failure) : failure;
    } finally {
      operation.abandon();
    }
  }
  async #write(method, request, options, operation) {
    if (request.validUntil !== undefined)
      return await this.#send(method, request, options, operation);
    for (let times = 1;; times++) {
      const micros = this.#shared.logTime.validUntil() ?? await this.#fetchValidUntil(options, operation);
      const validUntil = micros === null ? undefined : timestampOf(micros);
      try {
        const response = await this.#send(method, { ...request, validUntil }, options, operation);
        this.#shared.logTime.update(microsOf(response.timestamp));
        return response;
      } catch (error) {
        if (!HedgerowError.is(error, "expired") || times === MAX_VALID_TIMES)
          throw error;
        this.#shared.logTime.forget();
      }
    }
  }
  async #fetchValidUntil({ headers }, operation) {
    const { status } = HedgerowService.method;
    const request = create9(status.input, { askLogTime: true });
    try {
      const { logTime } = await this.#send(status, request, headers ? { headers } : {}, operation);
      this.#shared.logTime.update(microsOf(logTime));
    } catch (error) {
      if (mayRepeat(failureOf(error), "read"))
        throw error;
    }
    return this.#shared.logTime.validUntil();
  }
  async #send(method, request, options, operation) {
    const idempotency = idempotencyOf(method, request);
    const requestNow = () => options.acquisition?.mayWait === true ? acquisitionAfter(request, Math.floor(operation.timeoutMs - operation.remainingMs())) : request;
    const hasId = isMessage3(request, SendToOwnerOnceRequestSchema);
    const senderWithin = (within) => (url, timeoutMs, isDuplicate = false) => {
      const given = hasId && isDuplicate ? { ...options, isAlone: true } : options;
      return this.#attempt(url, method, requestNow(), timeoutMs, given, within);
    };
    const retries = this.#retrier.retriesOf(operation);
    const hasEffect = hasLastingEffect(method, idempotency);
    const maxAttemptMs = isWrite(method) ? MAX_WRITE_ATTEMPT_MS : Infinity;
    const rules = {
      idempotency,
      retries,
      request,
      hasEffect,
      maxAttemptMs,
      ifSlow: slowAttemptRuleOf(method, idempotency, request)
    };
    const run = (within, send, ifSlow) => this.#retrier.run(within, send, ifSlow === undefined ? rules : { ...rules, ifSlow });
    const response = await (hasId && retries > 0 ? sendCallWithId({
      operation,
      retryUntil: this.runtime.clock.now() + retryWindowMs(request.idTtl && durationMs7(request.idTtl)),
      run,
      senderWithin,
      onNodeFailed: this.#leaveFailedNode
    }) : run(operation, senderWithin(operation)));
    options.onHeader?.(response.header);
    if (response.trailer)
      options.onTrailer?.(response.trailer);
    return response.message;
  }
  async #attempt(url, method, request, timeoutMs, options, operation) {
    const response = await this.#sender.unary(url, method, request, timeoutMs, options, operation);
    if (response.header.get("connection") === "close")
      this.addresses.leave(url);
    checkAcknowledgement(response.message);
    return response;
  }
  #leaveFailedNode = (url, error) => {
    this.options.onRetry(error);
    this.addresses.leave(url, error);
  };
  #begin(what, options, defaultMs) {
    const timeoutMs = (options.timeoutMs ?? defaultMs) + this.options.graceMs;
    const { signal } = options;
    return new Operation(this.runtime.clock, what, { timeoutMs, signal }, defaultMs, this.shutdown);
  }
  #withId(method, request) {
    return lacksId(method, request) ? { ...request, id: this.runtime.random.id() } : request;
  }
}
function awaitedBy(write, starts) {
  if (isMessage3(write, TransactRequestSchema))
    return starts.before([...write.puts.map(({ key }) => key), ...write.deletes]);
  const { key, prefix } = write;
  return starts.before([key], prefix);
}

// src/client/transport/resumed-stream.ts
var REOPEN_PAUSE_MS = { first: 50, longest: 1000 };
async function* resumedStream(calls, clock, watch, options) {
  const { method, request, failureIn, deadline, firstResponseMs } = watch;
  let { isEstablished = false } = watch;
  const attemptError = (thrown) => {
    const error = isEstablished ? asOutage(thrown) : thrown;
    watch.onFailedAttempt?.(error);
    return error;
  };
  const { first, longest } = REOPEN_PAUSE_MS;
  let refusals = 0;
  let breaks = 0;
  let url;
  for (;; ) {
    let opened = null;
    let pauseMs = 0;
    let respondedAt = 0;
    try {
      const call = { ...options, timeoutMs: Math.max(1, deadline - clock.now()) };
      const retries = isEstablished ? Infinity : undefined;
      const timeoutMs = isEstablished ? undefined : firstResponseMs;
      const rules = { retries, timeoutMs, url, attemptError };
      opened = await calls.watches.open(method, request(), call, rules);
      respondedAt = clock.now();
      const { stream } = opened;
      options.onHeader?.(stream.header);
      options.onStream?.(stream);
      for (let response = opened.first;response !== "reopen"; response = await stream.next()) {
        if (response === "ended" && isEstablished && watch.endError)
          throw watch.endError();
        if (response === "ended")
          return;
        isEstablished = true;
        refusals = 0;
        yield response;
        const failure = failureIn?.(response);
        if (!failure)
          continue;
        stream.avoidFeed?.();
        throw failure;
      }
      url = opened.url;
    } catch (thrown) {
      url = undefined;
      const error = opened ? calls.watches.handleFailure(opened, thrown) : HedgerowError.from(thrown);
      const isLikeRead = !isEstablished && firstResponseMs !== undefined;
      if (opened !== null && clock.now() - respondedAt >= longest)
        breaks = 0;
      if (opened !== null && mayRepeat(error, "read") && clock.now() < deadline)
        pauseMs = Math.max(first, backoffMs(calls.runtime.random, breaks++, first, longest));
      else if (error.code === "unauthenticated" && !isLikeRead && refusals++ < MAX_REOPENINGS)
        pauseMs = REFUSED_PAUSE_MS;
      else
        throw error;
    } finally {
      opened?.stream.close();
    }
    if (pauseMs > 0)
      await sleep(clock, pauseMs, options.signal).catch(() => {});
  }
}
var MAX_REOPENINGS = 3;
var REFUSED_PAUSE_MS = 50;
async function* reopenedWhenRefused(clock, open) {
  for (let refusals = 0;; refusals++) {
    try {
      for await (const response of open()) {
        refusals = 0;
        yield response;
      }
      return;
    } catch (error) {
      if (!HedgerowError.is(error, "unauthenticated") || refusals >= MAX_REOPENINGS)
        throw error;
    }
    await sleep(clock, REFUSED_PAUSE_MS);
  }
}

// src/client/transport/subscribe.ts
import { create as create10 } from "@bufbuild/protobuf";
async function* subscribe(calls, clock, given, { timeoutMs = Infinity, ...options }, confirmationMs, onOutage) {
  const { topic, heartbeats, resumable } = create10(SubscribeRequestSchema, given);
  let { resumeToken } = given;
  let state = "unconfirmed";
  let interruptedAt = 0;
  const request = () => {
    if (state === "confirmed") {
      state = "interrupted";
      interruptedAt = clock.now();
    }
    return { topic, heartbeats: true, resumable: true, ...resumeToken && { resumeToken } };
  };
  const onFailedAttempt = (error) => {
    if (state === "interrupted" && isOutage(error))
      onOutage?.(error, clock.now() - interruptedAt);
  };
  const stream = {
    method: HedgerowService.method.subscribe,
    request,
    deadline: clock.now() + timeoutMs,
    firstResponseMs: confirmationMs,
    onFailedAttempt,
    endError: () => new HedgerowError("unavailable", "subscribe: the stream has ended: subscribe again")
  };
  for await (const response of resumedStream(calls, clock, stream, options)) {
    const previous = state;
    state = "confirmed";
    resumeToken = response.resumeToken;
    const isWanted = resumeToken === undefined ? heartbeats : resumable;
    if (previous === "interrupted" && response.resumed !== true)
      yield { ...response, gap: true };
    else if (previous === "unconfirmed" || isWanted || response.gap || response.data.length > 0)
      yield response;
  }
}
function isOutage(error) {
  return error.code !== "overloaded" && mayRepeat(error, "read");
}

// src/client/transport/watch-log.ts
import { create as create11 } from "@bufbuild/protobuf";
async function* watchLog(calls, clock, given, { timeoutMs = Infinity, initial, start, readAgain, ...options }) {
  const { key, fromId } = create11(WatchLogRequestSchema, given);
  const deadline = clock.now() + timeoutMs;
  const callNow = () => {
    const { signal, headers } = options;
    const limit = deadline < Infinity && { timeoutMs: Math.max(1, deadline - clock.now()) };
    return { ...limit, ...signal && { signal }, ...headers && { headers } };
  };
  const readNewest = () => calls.positionReads.readNewest(key, callNow);
  const position = new WatchPosition(fromId ?? "");
  if (fromId === undefined)
    position.begin(await (start ?? readNewest()));
  if (initial && position.current)
    yield create11(WatchLogResponseSchema, { entry: position.current });
  const method = HedgerowService.method.watchLog;
  const request = () => {
    const { fromId, lastVersion } = position;
    return { key, fromId, heartbeats: true, ...lastVersion !== null && { lastVersion } };
  };
  for (let isEstablished = fromId === undefined;; isEstablished = true) {
    const watch = { method, request, deadline, isEstablished };
    try {
      for await (const response of resumedStream(calls, clock, watch, options)) {
        if (response.entry !== undefined && position.pass(response.entry))
          yield response;
      }
      return;
    } catch (error) {
      if (!HedgerowError.is(error, "invalid_argument") || !position.isAfterSeenVersion)
        throw error;
      if (!position.skipErased(await (readAgain ?? readNewest)()))
        throw expiredError(key, position.fromId);
    }
  }
}
function expiredError(key, after) {
  const versions = `versions of ${JSON.stringify(key)} after ${JSON.stringify(after)}`;
  return new HedgerowError("expired", `watch: ${versions} may have been deleted: start a new watch`);
}

class WatchPosition {
  after;
  #newest = null;
  #version = "";
  constructor(after) {
    this.after = after;
  }
  get fromId() {
    return this.after || this.#version;
  }
  get lastVersion() {
    return this.after !== "" && this.#newest?.id === NO_APPEND_ID ? this.#version : null;
  }
  get current() {
    return this.#newest?.deleted ? null : this.#newest;
  }
  get isAfterSeenVersion() {
    return this.#newest !== null && this.fromId !== "";
  }
  begin(newest) {
    this.#newest = newest[0] ?? null;
    this.#version = newest[0]?.version ?? "";
    this.after = newest.find(({ id }) => id !== NO_APPEND_ID)?.id ?? "";
  }
  pass(entry) {
    if (this.#newest !== null && isPassed(entry, this.#newest, this.after))
      return false;
    this.#newest = entry;
    this.#version = entry.version;
    if (entry.id !== NO_APPEND_ID)
      this.after = entry.id;
    return true;
  }
  skipErased(newest) {
    const hasMissedDeletion = newest.length === 0 && this.#newest?.deleted !== true;
    const isEarlier = ({ timestamp }) => compare2(timestamp, this.#newest?.timestamp) < 0;
    const mayHaveGap = this.after !== "" && newest.some((entry) => entry.id !== NO_APPEND_ID || isEarlier(entry));
    if (hasMissedDeletion || mayHaveGap)
      return false;
    this.after = "";
    this.#version = "";
    return true;
  }
}
function isPassed(entry, last, after) {
  const order = compare2(entry.timestamp, last.timestamp);
  if (entry.id === last.id)
    return order === 0;
  return order <= 0 && (entry.id === NO_APPEND_ID || entry.id === after);
}
function compare2(a, b) {
  return Number((a?.seconds ?? 0n) - (b?.seconds ?? 0n)) || (a?.nanos ?? 0) - (b?.nanos ?? 0);
}

// src/client/transport/watch-prefix.ts
import { create as create12 } from "@bufbuild/protobuf";
async function* watchPrefix(calls, clock, given, { timeoutMs = Infinity, ...options }) {
  const { prefix, cursor, heartbeats, timed } = create12(WatchPrefixRequestSchema, given);
  let last = null;
  let collected = [];
  let outages = 0;
  const request = () => {
    collected = [];
    outages = 0;
    return { prefix, cursor: last?.cursor ?? cursor, heartbeats: true, timed };
  };
  const failureIn = ({ outage }) => {
    outages = outage === undefined ? 0 : outages + 1;
    return outage && outages > 1 ? new HedgerowError("unavailable", outage.message) : null;
  };
  const method = HedgerowService.method.watchPrefix;
  const watch = { method, request, failureIn, deadline: clock.now() + timeoutMs };
  for await (const response of resumedStream(calls, clock, watch, options)) {
    collected = collected.length === 0 ? response.entries : collected.concat(response.entries);
    if (response.partial)
      continue;
    const batch = collected === response.entries ? response : { ...response, entries: collected };
    const state = stateOf2(response);
    const hasChanged = collected.length > 0 || last === null || !isSameState(state, last);
    collected = [];
    last = state;
    if (hasChanged || heartbeats || timed)
      yield batch;
  }
}
function stateOf2({ cursor, synced, outage }) {
  return { cursor, synced, hasOutage: outage !== undefined };
}
function isSameState(a, b) {
  return a.cursor === b.cursor && a.synced === b.synced && a.hasOutage === b.hasOutage;
}

// src/runtime/hosts.ts
function isIpv4(host) {
  return /^\d{1,3}(\.\d{1,3}){3}$/.test(host);
}
var LOCALHOST = /^([\w-]+\.)*localhost$/i;
function isLoopback(host) {
  if (host === "::1" || LOCALHOST.test(host))
    return true;
  return isIpv4(host) && host.startsWith("127.");
}
function isLoopbackUrl(url) {
  return isLoopback(new URL(url).hostname.replace(/^\[|\]$/g, ""));
}

// src/client/certificate-checks.ts
var hasWarned = false;
function withCertificateCheck(tls) {
  if (tls.ca === undefined)
    return tls;
  return { ...tls, rejectUnauthorized: tls.rejectUnauthorized ?? true };
}
function warnOfSkippedCheck(url, tls) {
  if (hasWarned || tls?.ca !== undefined || tls?.rejectUnauthorized !== undefined)
    return;
  if (!url.startsWith("https:") || !bunSkipsCertificateChecks())
    return;
  hasWarned = true;
  const problem = "NODE_TLS_REJECT_UNAUTHORIZED makes this client accept any certificate";
  stderrLogger.warn(`${problem}: unset it, or give the nodes' authority as tls.ca or --ca`);
}

// src/client/client-options.ts
function checkClientOptions(options) {
  const { addresses, token, timeoutMs = 1e4, retries = null, graceMs = 0, tls } = options;
  const urls = (typeof addresses === "string" ? [addresses] : [...addresses]).map(checkUrl);
  if (urls.length === 0)
    throw usageError("addresses is empty: give the URL of a node's HTTP listener");
  if (!(timeoutMs > 0))
    throw usageError(`timeoutMs ${timeoutMs}: give milliseconds above 0`);
  if (retries !== null && !(retries >= 0))
    throw usageError(`retries ${retries}: give 0 or more`);
  const { interceptors = [], shareRequests = true } = options;
  const tlsOption = tls && { tls: withCertificateCheck(tls) };
  const ownFetch = (url, init) => {
    warnOfSkippedCheck(url, tls);
    return platformFetch(url, { ...init, ...tlsOption });
  };
  return {
    urls,
    timeoutMs,
    retries,
    retriesOverloaded: true,
    onRetry: options.onRetry ?? (() => {}),
    graceMs,
    interceptors,
    shareRequests: shareRequests === "always" || shareRequests && interceptors.length === 0 && options.fetch === undefined,
    http: fetchClient(options.fetch ?? ownFetch),
    headers: async () => headersWith(await authorizationOf(token)),
    authorization: () => authorizationOf(token)
  };
}
function platformFetch(url, init) {
  return fetch(url, isLoopbackUrl(url) ? { ...init, proxy: false } : init);
}
async function authorizationOf(token) {
  const given = await tokenOf(token);
  if (given === undefined)
    return;
  const shown = settingText(given);
  if (TOKEN.test(shown))
    return `Bearer ${shown}`;
  throw new HedgerowError("unauthenticated", "the token is invalid: give one line without spaces");
}
var TOKEN = /^[\x21-\x7e]+$/;
async function tokenOf(token) {
  try {
    return typeof token === "function" ? await token() : token;
  } catch (cause) {
    const message = `cannot read the token: ${messageOf(cause)}`;
    throw new HedgerowError("unauthenticated", message, { cause });
  }
}
function hasCredentials(url) {
  const { username, password } = new URL(url);
  return username !== "" || password !== "";
}
function checkUrl(given) {
  const text = settingText(given);
  if (/^https?:\/\//.test(text) && URL.canParse(text))
    return text.replace(/\/+$/, "");
  throw usageError(`${shownUrl(text)} is not a URL: give one such as http://127.0.0.1:9090`);
}

// src/client/transport/check-request.ts
import { ScalarType } from "@bufbuild/protobuf";
function checkRequest(method, request) {
  const faults = [];
  findInMessage(method.input, request ?? {}, "", faults);
  if (faults.length > 0)
    throw usageError(`${method.localName}: ${faults[0]}`);
}
function findInMessage(schema, given, path, faults) {
  const subject = path || "the request";
  if (!isObject(given)) {
    faults.push(wrongType(subject, given, `an object with ${fieldNames(schema)}`));
    return;
  }
  for (const name of Object.keys(given)) {
    const value = Reflect.get(given, name);
    if (value === undefined || value === null || name.startsWith("$"))
      continue;
    const member = schema.members.find(({ localName }) => localName === name);
    const inner = path === "" ? name : `${path}.${name}`;
    if (member === undefined)
      faults.push(unknownField(schema, subject, name));
    else if (member.kind === "oneof")
      findInOneof(member.fields, value, inner, faults);
    else
      findInField(member, value, inner, faults);
  }
}
function findInOneof(fields, given, path, faults) {
  const { case: chosen, value } = given;
  const field = fields.find(({ localName }) => localName === chosen);
  if (field !== undefined)
    return findInField(field, value, `${path}.value`, faults);
  if (isObject(given) && chosen === undefined && value === undefined)
    return;
  const cases = fields.map(({ localName }) => `"${localName}"`).join(" or ");
  faults.push(`${path} has no known case: give { case, value } with the case ${cases}`);
}
function findInField(field, given, path, faults) {
  if (field.fieldKind === "list") {
    if (Array.isArray(given))
      for (const item of given)
        findInValue(field, item, `${path}[]`, faults);
    else
      faults.push(wrongType(path, given, "an array"));
  } else if (field.fieldKind === "map") {
    if (!isObject(given))
      faults.push(wrongType(path, given, "an object"));
    else
      for (const item of Object.values(given))
        findInValue(field, item, `${path}[]`, faults);
  } else {
    findInValue(field, given, path, faults);
  }
}
function findInValue(field, given, path, faults) {
  if (field.message === undefined) {
    const [fix, is] = SCALARS[field.scalar ?? ScalarType.INT32] ?? WHOLE_NUMBER;
    if (!is(given))
      faults.push(wrongType(path, given, fix));
  } else {
    findInMessage(field.message, given, path, faults);
  }
}
var WHOLE_NUMBER = ["a whole number", Number.isSafeInteger];
var LONG_NUMBER = [
  "a bigint",
  (given) => typeof given === "bigint" || Number.isSafeInteger(given)
];
var SCALARS = {
  [ScalarType.STRING]: ["a string", (given) => typeof given === "string" && given.isWellFormed()],
  [ScalarType.BYTES]: [
    "a Uint8Array, such as new TextEncoder().encode(text)",
    (given) => ArrayBuffer.isView(given) && Reflect.get(given, "BYTES_PER_ELEMENT") === 1
  ],
  [ScalarType.BOOL]: ["true or false", (given) => typeof given === "boolean"],
  [ScalarType.INT64]: LONG_NUMBER,
  [ScalarType.UINT64]: LONG_NUMBER
};
function wrongType(path, given, fix) {
  const isBrokenText = typeof given === "string" && fix === "a string";
  return isBrokenText ? `${path} has a lone surrogate: give well-formed text` : `${path} is ${kindOf(given)}: give ${fix}`;
}
function unknownField(schema, subject, name) {
  const isLifetime = schema === PutRequestSchema && (name === "ttl" || name === "ephemeral");
  const fix = isLifetime ? "use transact" : `there are ${fieldNames(schema)}`;
  return `${subject} has no field ${JSON.stringify(name)}: ${fix}`;
}
function fieldNames({ members }) {
  return members.map(({ localName }) => localName).join(", ") || "no fields";
}

// src/client/client.ts
function createClient(options) {
  const runtime = webRuntime();
  const calls = new Calls(checkClientOptions(options), runtime);
  const client = clientOf(calls, runtime.clock);
  return protocolClientOf((method) => {
    const call = Reflect.get(client, method.localName) ?? null;
    return call !== null && givesStream(method) ? leavable(call) : call;
  });
}
function givesStream({ methodKind }) {
  return methodKind === "server_streaming" || methodKind === "bidi_streaming";
}
function leavable(call) {
  return (request, options = {}) => withLeaveSignal((left) => untilLeft(left, options.signal, (signal) => call(request, { ...options, signal })));
}
function clientOf(calls, clock) {
  const functions = (method) => BATCH_METHODS.includes(method) ? null : checked(method, functionOf(calls, clock, method));
  return protocolClientOf(functions);
}
function functionOf(calls, clock, method) {
  return (request, options) => {
    if (method === HedgerowService.method.get)
      return calls.get(request, options);
    if (method === HedgerowService.method.watchLog)
      return watchLog(calls, clock, request, options);
    if (method === HedgerowService.method.watchPrefix)
      return watchPrefix(calls, clock, request, options);
    if (method === HedgerowService.method.subscribe)
      return subscribe(calls, clock, request, options);
    if (method === HedgerowService.method.watchMembers) {
      const { watchMembers } = HedgerowService.method;
      return reopenedWhenRefused(clock, () => calls.stream(watchMembers, [request], options));
    }
    switch (method.methodKind) {
      case "unary":
        return calls.unary(method, request, options);
      case "server_streaming":
        return calls.stream(method, [request], options);
      case "bidi_streaming":
        return calls.stream(method, request, options);
      case "client_streaming":
        return onlyOne(calls.stream(method, request, options));
    }
  };
}
function checked(method, call) {
  const { methodKind } = method;
  const takesStream = methodKind === "client_streaming" || methodKind === "bidi_streaming";
  async function* checkedRequests(requests) {
    for await (const request of requests) {
      checkRequest(method, request);
      yield request;
    }
  }
  return (given, options = {}) => {
    try {
      checkHeaders(method, options);
      if (takesStream && Symbol.asyncIterator in Object(given))
        return call(checkedRequests(given), options);
      for (const request of takesStream && Array.isArray(given) ? given : [given])
        checkRequest(method, request);
    } catch (error) {
      return givesStream(method) ? failingStream(error) : Promise.reject(error);
    }
    return call(given, options);
  };
}
function checkHeaders({ localName }, { headers }) {
  try {
    if (headers !== undefined)
      new Headers(headers);
  } catch {
    throw usageError(`${localName}: headers are invalid: give names and values of one line each`);
  }
}
async function* failingStream(error) {
  yield await Promise.reject(error);
}
async function onlyOne(messages) {
  for await (const message of messages)
    return message;
  throw new HedgerowError("outcome_unknown", "the stream ended without a reply: check whether the call took effect");
}

// src/client/lease/claim-kind.ts
class ClaimKind {
  count = 0;
  refusedUntil = -Infinity;
  sharedGroups = new Set;
  duplicates = new Set;
  shares({ grant, needsOwnCall }, now) {
    return grant.shared !== undefined && !needsOwnCall && now >= this.refusedUntil;
  }
}

// src/client/lease/renewal-group.ts
var CHECK_EVERY_MS = 1000;
var MAX_UNCONFIRMED_PAUSE_MS = 500;
var MAX_OPEN_REQUESTS = 16;
var MAX_DUPLICATE_WEIGHT = 256;
var CLAIMS_PER_WEIGHT = 64;
var REFUSED_MS2 = 1e4;

class RenewalGroup {
  renewer;
  kind;
  shared;
  blocks;
  members = new Map;
  #open = new Set;
  #latest = null;
  #sendAt = -Infinity;
  #latencyMs = 0;
  #timer = null;
  constructor(renewer, kind, shared) {
    this.renewer = renewer;
    this.kind = kind;
    this.shared = shared;
    this.blocks = new BlockMeter(renewer.clock);
  }
  add(lease) {
    return new Promise((resolve) => {
      lease.group = this;
      if (this.members.set(lease, resolve).size > 1)
        return;
      this.#sendAt = lease.renewedAt + lease.shareMs(RENEWAL_SHARE);
      this.#tick();
    });
  }
  remove(lease) {
    this.members.get(lease)?.();
    this.members.delete(lease);
    if (this.members.size > 0)
      return;
    this.#timer?.cancel();
    this.#endRetries();
  }
  #tick() {
    const { clock } = this.renewer;
    const now = clock.now();
    let checkAt = now + CHECK_EVERY_MS;
    for (const lease of this.members.keys()) {
      if (lease.deadline <= now)
        lease.onLost();
      else
        checkAt = Math.min(checkAt, lease.deadline);
    }
    const [first] = this.members.keys();
    if (first === undefined)
      return;
    if (now >= this.#sendAt)
      this.#renew(first, now);
    const pauseMs = Math.min(checkAt, this.#sendAt) - now;
    this.blocks.expectTimer(pauseMs);
    this.#timer?.cancel();
    this.#timer = clock.schedule(pauseMs, () => this.#tick());
  }
  #renew(first, now) {
    const [renewer, latest] = [this.renewer, this.#latest];
    const { addresses } = renewer;
    let pauseMs = Math.min(first.shareMs(1 / 32), first.isConfirmed ? Infinity : MAX_UNCONFIRMED_PAUSE_MS);
    if (latest && now >= latest.firstSentAt + first.shareMs(1 / 8)) {
      addresses.reconnect(latest.url);
      pauseMs *= 0.5 + renewer.random.next();
    }
    const retryAt = now + pauseMs;
    const slowMs = latest ? 0 : Math.min(2 * this.#latencyMs, first.shareMs(1 / 4));
    this.#sendAt = Math.max(retryAt, now + slowMs);
    const leases = [...this.members.keys()].filter((each) => each.openRequests < MAX_OPEN_REQUESTS);
    if (leases.length === 0)
      return;
    const isDuplicate = latest && this.#open.size > 0 && now < latest.sentAt + first.shareMs(1 / 4);
    const weight = isDuplicate ? Math.ceil(leases.length / CLAIMS_PER_WEIGHT) : 0;
    if (renewer.duplicateWeight + weight > MAX_DUPLICATE_WEIGHT)
      return;
    const url = latest ? addresses.after(latest.url) : addresses.current;
    this.#latest = { url, sentAt: now, firstSentAt: latest?.firstSentAt ?? now, retryAt, weight };
    this.#open.add(this.#latest);
    if (isDuplicate)
      this.kind.duplicates.add(this.#latest);
    renewer.duplicateWeight += weight;
    this.#send(this.#latest, first, leases);
  }
  async #send(request, first, leases) {
    for (const lease of leases)
      lease.openRequests++;
    const call = { onlyAt: request.url, timeoutMs: first.shareMs(1 / 2) };
    const sent = this.shared?.send(leases.map(itemOf), call) ?? first.renewAlone(call);
    const result = await sent.catch(HedgerowError.from);
    const now = this.renewer.clock.now();
    if (result === "alone")
      this.kind.refusedUntil = now + REFUSED_MS2;
    const outcomes = Array.isArray(result) ? result : leases.map(() => result);
    const leaseMs = outcomes.find((each) => typeof each === "number" && each > 0);
    if (leaseMs !== undefined)
      this.#onSuccess(request, leaseMs, now);
    if (request === this.#latest)
      this.#sendAt = request.retryAt;
    this.#open.delete(request);
    this.#discount(request);
    for (const [position, lease] of leases.entries()) {
      lease.openRequests--;
      if (!this.members.has(lease))
        continue;
      lease.apply(outcomes[position] ?? "alone", request.sentAt, now);
      const needsOtherGroup = this.kind.shares(lease, now) !== (this.shared !== undefined);
      if (needsOtherGroup && lease.failure === null)
        this.remove(lease);
    }
    this.#tick();
  }
  #onSuccess(request, leaseMs, now) {
    const { url, sentAt, firstSentAt } = request;
    for (const duplicate of this.kind.duplicates) {
      if (duplicate.sentAt > sentAt)
        break;
      this.#discount(duplicate);
    }
    if (!this.#open.has(request))
      return;
    if (sentAt > firstSentAt)
      this.renewer.addresses.prefer(url);
    this.#sendAt = sentAt + shareOfLease(leaseMs, RENEWAL_SHARE);
    this.#latencyMs = now - sentAt;
    this.#endRetries();
  }
  #endRetries() {
    for (const request of this.#open)
      this.#discount(request);
    this.#open.clear();
    this.#latest = null;
  }
  #discount(request) {
    if (this.kind.duplicates.delete(request))
      this.renewer.duplicateWeight -= request.weight;
  }
}
function itemOf({ grant }) {
  return grant.shared?.item;
}

// src/client/lease/renewer.ts
class Renewer {
  clock;
  random;
  addresses;
  duplicateWeight = 0;
  #kinds = new Map;
  constructor(clock, random, addresses) {
    this.clock = clock;
    this.random = random;
    this.addresses = addresses;
  }
  async keep(lease) {
    const name = lease.grant.shared?.kind;
    const kind = this.#kinds.get(name) ?? new ClaimKind;
    if (kind.count++ === 0)
      this.#kinds.set(name, kind);
    while (!lease.hasEnded) {
      const group = this.#groupOf(lease, kind);
      await group.add(lease);
      if (group.members.size === 0)
        kind.sharedGroups.delete(group);
    }
    if (--kind.count === 0)
      this.#kinds.delete(name);
  }
  #groupOf(lease, kind) {
    const shared = kind.shares(lease, this.clock.now()) ? lease.grant.shared?.renewals : undefined;
    if (shared === undefined)
      return new RenewalGroup(this, kind);
    for (const group of kind.sharedGroups)
      if (group.members.size < shared.maxClaims)
        return group;
    const group = new RenewalGroup(this, kind, shared);
    kind.sharedGroups.add(group);
    return group;
  }
}

// src/api/checks/schedules.ts
var SCHEDULE_PREFIX = "schedule/";
var MAX_DURATION_MS2 = 24 * 86400000;
var MAX_COUNT = 1e6;
function scheduleRules(name, options) {
  const { attempts = 3, retries = 0, timeoutMs = Infinity, catchUp = true, graceMs = 0 } = options;
  checkScheduleName(name);
  checkCount2("attempts", attempts, 1);
  checkCount2("retries", retries, 0);
  if (timeoutMs !== Infinity)
    checkDuration("timeoutMs", timeoutMs, 1);
  checkDuration("graceMs", graceMs, 0);
  const limitMs = timeoutMs === Infinity ? null : timeoutMs;
  return { name, attempts, retries, timeoutMs: limitMs, catchUp, graceMs };
}
function declaredTwiceError(name) {
  const fix = "give each job its own name, or end the first schedule";
  return usageError(`schedule ${JSON.stringify(name)} is declared twice: ${fix}`);
}
function checkScheduleName(name) {
  const maxBytes = MAX_NAME_BYTES - SCHEDULE_PREFIX.length;
  const bytes = utf8Length(name);
  if (bytes > maxBytes) {
    const message = `schedule name is ${bytes} bytes, the limit is ${maxBytes}: shorten it`;
    throw new HedgerowError("too_large", message);
  }
  checkName(`${SCHEDULE_PREFIX}${name}`, "schedule name");
}
function checkCount2(option, count, min) {
  if (Number.isInteger(count) && count >= min && count <= MAX_COUNT)
    return;
  const fix = `give a whole number from ${min} to ${MAX_COUNT}`;
  throw usageError(`schedule: ${option} is ${count}: ${fix}`);
}
function checkDuration(option, ms, minMs) {
  if (ms >= minMs && ms <= MAX_DURATION_MS2)
    return;
  throw usageError(`schedule: ${option} is ${ms}: give ${minMs} ms to 24 days`);
}

// src/portable/jobs/call-job.ts
async function callJob(clock, { definition: { timeoutMs, graceMs }, job, stopping, closing, waits, work }, { run, held }) {
  const controller = new AbortController;
  const { signal } = controller;
  const { promise: ended, resolve } = Promise.withResolvers();
  const cleanUps = [];
  const after = (ms, run) => {
    const timer = clock.schedule(ms, run);
    cleanUps.push(() => timer.cancel());
  };
  const once = (event, run) => event.aborted ? run() : cleanUps.push(onAbort(event, run));
  let abortResult = null;
  const abort = (reason, result) => {
    if (signal.aborted)
      return;
    abortResult = result;
    controller.abort(reason);
  };
  const giveUpSoon = (result) => after(LINGER_MS, () => resolve(result));
  const interrupt = () => {
    const result = interruptedResult(stopping.reason);
    abort(stopping.reason, result);
    once(closing, () => {
      cleanUps.push(waits.afterGraces(LINGER_MS, () => resolve({ ...result, isJobRunning: true })));
      cleanUps.push(waits.endIfStuck());
    });
  };
  const scheduled = {
    time: new Date(run.time),
    attempt: run.attempt,
    name: held.name,
    token: held.token,
    signal: checkOnRead(signal, () => held.signal.aborted)
  };
  let isOwnEnd = false;
  waits.spareJob(signal);
  once(stopping, () => {
    isOwnEnd = work?.isCalledBy(scheduled) === true;
    after(Math.max(graceMs, isOwnEnd ? MIN_GRACE_MS : 0), interrupt);
  });
  once(held.signal, () => {
    abort(held.signal.reason, null);
    giveUpSoon(null);
  });
  if (timeoutMs !== null) {
    after(timeoutMs, () => {
      const result = timedOutResult(timeoutMs);
      abort(new HedgerowError("timeout", `scheduled job: ${result.error}`), result);
      giveUpSoon(result);
    });
  }
  const settle = (end) => resolve(signal.aborted ? abortResult : end);
  const isInterrupted = () => stopping.aborted && graceMs === 0 && !isOwnEnd;
  const hasLaterStop = () => closing.aborted && HedgerowError.is(stopping.reason, "canceled");
  const call = async () => rejectGenerator("job", await job(scheduled));
  call().then(() => settle(isInterrupted() ? interruptedResult(stopping.reason) : { outcome: "ok" }), (error) => {
    const isOwnSignal = isOwnEnd && abortResult?.outcome === "interrupted" && !hasLaterStop();
    if (isOwnSignal)
      resolve(failedResult(error));
    else
      settle(isInterrupted() ? interruptedResult(error) : failedResult(error));
  });
  const end = await ended;
  for (const cleanUp of cleanUps)
    cleanUp();
  controller.abort(new HedgerowError("canceled", "the job has ended"));
  return end;
}
var LINGER_MS = 5000;
var MIN_GRACE_MS = 250;
function timedOutResult(timeoutMs) {
  return { outcome: "timed_out", error: `not done within ${timeoutMs} ms` };
}
function interruptedResult(reason) {
  return { outcome: "interrupted", error: messageOf(reason) };
}
function failedResult(thrown) {
  return { outcome: "failed", ...thrownFields(thrown) };
}

// src/portable/jobs/schedule-declaration.ts
class ScheduleDeclaration {
  end;
  #verdict = Promise.withResolvers();
  handle;
  constructor(end) {
    this.end = end;
    const { promise: accepted, resolve } = this.#verdict;
    accepted.catch(() => {});
    onAbort(end.signal, resolve);
    const stop = () => end.abort(new HedgerowError("canceled", "the program has ended the schedule"));
    this.handle = Object.assign(stop, { accepted });
  }
  accept() {
    this.#verdict.resolve();
  }
  refuse(error) {
    this.#verdict.reject(error);
    this.end.abort(error);
  }
}

// src/api/checks/interval-expression.ts
var UNIT_SECONDS = { h: 3600, m: 60, s: 1, ms: 0.001 };
var PART = /(\d+\.?\d*|\.\d+)(h|ms|m|s)/gy;
var MAX_HOURS = 366 * 24;
function intervalMsOf(cron) {
  const [, duration] = /^@every\b ?(.*)$/is.exec(cron) ?? [];
  if (duration === undefined)
    return null;
  const seconds = secondsOf(duration);
  if (Number.isInteger(seconds) && seconds >= 1 && seconds <= MAX_HOURS * 3600)
    return seconds * 1000;
  const fix = Number.isNaN(seconds) ? 'give a duration in h, m and s, as in "@every 30s" or "@every 1h30m"' : `give whole seconds, from 1s to ${MAX_HOURS}h`;
  throw usageError(`schedule: ${JSON.stringify(cron)} is not an interval: ${fix}`);
}
function intervalText(intervalMs) {
  const seconds = intervalMs / 1000;
  const parts = {
    h: Math.floor(seconds / 3600),
    m: Math.floor(seconds / 60) % 60,
    s: seconds % 60
  };
  const given = Object.entries(parts).filter(([, count]) => count > 0);
  return `@every ${given.map(([unit, count]) => count + unit).join("")}`;
}
function secondsOf(duration) {
  let [seconds, length] = [0, 0];
  for (const [part, count, unit = ""] of duration.matchAll(PART)) {
    seconds += Number(count) * (UNIT_SECONDS[unit] ?? 0);
    length += part.length;
  }
  return length > 0 && length === duration.length ? Math.round(seconds * 1e6) / 1e6 : Number.NaN;
}

// src/api/checks/cron-expression.ts
var MONTHS = "january february march april may june july august september october november december";
var WEEKDAYS = "sunday monday tuesday wednesday thursday friday saturday";
var daysInHours = (days) => `${days * 24}h`;
var DAY = { name: "day", min: 1, max: 31, size: 31, duration: daysInHours };
var MONTH = { name: "month", min: 1, max: 12, size: 12, names: MONTHS.split(" ") };
var WEEKDAY = {
  name: "weekday",
  min: 0,
  max: 7,
  size: 7,
  duration: daysInHours,
  names: WEEKDAYS.split(" ")
};
var FIELDS2 = [
  { name: "minute", min: 0, max: 59, size: 60, duration: (step) => `${step}m` },
  { name: "hour", min: 0, max: 23, size: 24, duration: (step) => `${step}h` },
  DAY,
  MONTH,
  WEEKDAY
];
var LAST_DAY = "L";
var MAX_STEP = 127;
var ITEM = /^([^-/]+)(?:-([^-/]+))?(?:\/([^/]+))?$/;
var MONTH_DAYS = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
var NICKNAME = /^@(yearly|annually|monthly|weekly|daily|midnight|hourly)$/i;
var UNSUPPORTED = [
  [/^@reboot$/i, "@reboot", "call the job at the program's start, or in whileLocked"],
  [/^(CRON_)?TZ=/, "a zone in the expression", "give the zone as the schedule's option"],
  [
    /^(\S+ ){5,6}\S+$/,
    "a field for seconds or years",
    'give five fields, as in "30 2 * * *", or an interval, as in "@every 30s"'
  ],
  [
    /^(\S+ ){2}(\S+,)?(\d+|L)W\b/i,
    "W, the nearest working day,",
    "give the possible days, and let the job check the weekday"
  ],
  [
    /^(\S+ ){2}\S*(\bL[-/]|-L\b)/i,
    "L with an offset, a range or a step",
    "give L alone or in a list, or give the possible days and let the job check the date"
  ],
  [
    /^(\S+ ){4}(\S+,)?(\d|[a-z]{3})?(L\b|#)/i,
    "a certain weekday of the month (# or L)",
    "give the weekday alone, and let the job check the day: the second Friday is one of 8 to 14"
  ],
  [/(^|[ ,])H\b|~/, "a random value (H or ~)", "give a number"]
];
function parseCron(given) {
  const cron = given.trim().split(/\s+/).join(" ");
  const intervalMs = intervalMsOf(cron);
  if (intervalMs !== null)
    return { text: intervalText(intervalMs), mistakes: [] };
  return new CronParser(cron).parse();
}
class CronParser {
  cron;
  #problems = new Set;
  constructor(cron) {
    this.cron = cron;
  }
  parse() {
    const { cron } = this;
    if (NICKNAME.test(cron))
      return { text: cron, mistakes: [] };
    const texts = cron.replaceAll("?", "*").split(" ");
    if (texts.length !== FIELDS2.length)
      throw this.#error('give five fields, as in "30 2 * * *"');
    const [minutes, hours, days = "", months = "", weekdays = ""] = FIELDS2.map((field, i) => {
      const items = texts[i].split(",");
      return items.map((item) => this.#item(field, item)).join(",");
    });
    const [storedDays, storedWeekdays] = this.#dayFields(days, weekdays);
    const text = [minutes, hours, storedDays, months, storedWeekdays].join(" ");
    if (storedWeekdays === "*" && !this.#hasDate(days, months)) {
      const subject = `schedule: ${JSON.stringify(text)}`;
      throw usageError(`${subject} never occurs: give a date that exists`);
    }
    if (/[ ,]\*,|,\* /.test(` ${text} `))
      this.#problems.add("has * in a list, which then matches every value: write * alone, or remove it");
    const mistakes = [...this.#problems].map((problem) => `${JSON.stringify(text)} ${problem}`);
    return { text, mistakes };
  }
  #item(field, item) {
    if (field === DAY && item.toUpperCase() === LAST_DAY)
      return LAST_DAY;
    if (/^-0+$/.test(item) && field.min === 0)
      return item;
    const [, from, to, stepText] = ITEM.exec(item) ?? [];
    if (from === undefined)
      throw this.#valueError(field, item);
    const step = stepText === undefined ? 1 : this.#step(field, stepText);
    if (from === "*" && to === undefined)
      return item;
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
    if (first <= last)
      return item;
    if (field === WEEKDAY && last === 0)
      return item.replace(`-${to}`, "-7");
    const fix = `write ${first}-${field.max},${field.min}-${last}`;
    throw this.#error(`the range ${from}-${to} runs backwards, so ${fix}`);
  }
  #value(field, text) {
    const word = text.toLowerCase();
    const index = field.names?.findIndex((name) => word === name || word === name.slice(0, 3));
    const value = index === undefined || index < 0 ? numberOf(text) : field.min + index;
    if (value >= field.min && value <= field.max)
      return value;
    throw this.#valueError(field, text);
  }
  #step({ name, size, duration }, text) {
    const step = numberOf(text);
    if (!(step >= 1))
      throw this.#error(`give a step of 1 or more, not ${JSON.stringify(text)}`);
    if (step <= size)
      return step;
    const problem = `a step cannot span more than ${size} ${name}s`;
    const fix = duration === undefined ? "give the possible months, and let the job check the date" : `give an interval, as in "@every ${duration(step)}"`;
    if (step > MAX_STEP)
      throw this.#error(`${problem}, so ${fix}`);
    this.#problems.add(`does not run every ${step} ${name}s, since ${problem}: ${fix}`);
    return step;
  }
  #dayFields(days, weekdays) {
    const both = [days, weekdays];
    if (both.includes("*"))
      return both;
    const hasAll = (field) => /(^|,)\*(\/\+?0*1)?(,|$)/.test(field);
    const inKubernetes = both.some(hasAll);
    const inCronie = both.some((field) => field.startsWith("*"));
    if (inKubernetes && inCronie)
      return both.map((field) => hasAll(field) ? "*" : field);
    if (inKubernetes || inCronie) {
      const other = inCronie ? "cronie" : "Kubernetes";
      const problem = `runs if the day or the weekday matches, but in ${other} only if both do`;
      this.#problems.add(`${problem}: put * in one of the two fields, and let the job check the date`);
    }
    return both;
  }
  #hasDate(days, months) {
    const firstDay = Math.min(...days.split(",").map((item) => numberOf(item.split(/[-/]/)[0] ?? "") || 1));
    return months.split(",").some((item) => {
      const [, from = "", to, step] = ITEM.exec(item) ?? [];
      if (from === "*")
        return true;
      const first = this.#value(MONTH, from);
      const openEnd = step === undefined ? first : MONTH.max;
      const last = to === undefined ? openEnd : this.#value(MONTH, to);
      const every = numberOf(step ?? "1");
      return MONTH_DAYS.slice(first - 1, last).some((count, i) => i % every === 0 && count >= firstDay);
    });
  }
  #valueError({ name, min, max, names }, text) {
    const values = `${min} to ${max}${names === undefined ? "" : " or a name"}`;
    return this.#error(`give ${values} as the ${name}, not ${JSON.stringify(text)}`);
  }
  #error(fix) {
    const subject = `schedule: ${JSON.stringify(this.cron)}`;
    const [, syntax, wayAround] = UNSUPPORTED.find(([pattern]) => pattern.test(this.cron)) ?? [];
    if (syntax === undefined)
      return usageError(`${subject} is not a cron expression: ${fix}`);
    return usageError(`${subject}: ${syntax} is not supported: ${wayAround}`);
  }
}
function numberOf(text) {
  return /^\+?\d(_*\d)*$/.test(text) ? Number(text.replaceAll("_", "")) : Number.NaN;
}

// src/client/schedules/schedule-loop.ts
import { durationFromMs as durationFromMs4 } from "@bufbuild/protobuf/wkt";

// src/runtime/truncate.ts
function truncate(text, maxLength) {
  return text.slice(0, maxLength).toWellFormed();
}

// src/client/schedules/limits.ts
var POLL_TIMEOUT_MS = 25000;
var RETRY_MS3 = 1000;
var MAX_SHARED = 250;
var COLLECT_MS = 100;

// src/client/schedules/schedule-loop.ts
var CALL_TIMEOUT_MS = 1e4;
var NOT_CALLED = {
  outcome: "interrupted",
  error: "the schedule ended before the job began"
};

class ScheduleLoop {
  options;
  #state = "new";
  #acquisitionId;
  #overruledBy = "";
  #schedule;
  constructor(options) {
    this.options = options;
    const { random, rules, cron, timeZone, isProcessZone, worker } = options;
    const { name, attempts, retries, catchUp } = rules;
    const timeout = rules.timeoutMs === null ? undefined : durationFromMs4(rules.timeoutMs);
    this.#schedule = {
      name,
      cron,
      timeZone,
      isProcessZone,
      attempts,
      retries,
      timeout,
      catchUp,
      worker
    };
    this.#acquisitionId = random.id();
  }
  async declare() {
    return await this.#ask();
  }
  async run(first) {
    const { clock, signal, onRetry } = this.options;
    let started = first;
    for (;; ) {
      if (started !== null)
        await this.#attempt(started);
      if (signal.aborted)
        return;
      try {
        started = await this.#awaitAttempt();
      } catch (error) {
        if (signal.aborted)
          return;
        started = null;
        onRetry(HedgerowError.from(error));
        await sleep(clock, RETRY_MS3, signal).catch(() => {});
      }
    }
  }
  async #awaitAttempt() {
    const { shared, signal } = this.options;
    if (this.#state === "new")
      return await this.#ask();
    if (this.#state === "undeclared" || shared === undefined)
      return await this.#acquire({}, POLL_TIMEOUT_MS);
    const isIdle = this.#state === "idle";
    const isRefused = isIdle && await shared.waits.untilDue(this.#schedule, signal) === "refused";
    const started = await this.#ask();
    if (started !== null || !isRefused || signal.aborted)
      return started;
    return await this.#acquire({}, POLL_TIMEOUT_MS);
  }
  #ask() {
    const { shared, signal } = this.options;
    const acquire = () => this.#acquire({ wait: {} }, CALL_TIMEOUT_MS);
    return shared === undefined ? acquire() : shared.start(signal, acquire);
  }
  async #acquire(waiting, timeoutMs) {
    const { clock, random, client, holding, signal, onOverruled } = this.options;
    const waitId = random.id();
    const ids = { waitId, acquisitionId: this.#acquisitionId };
    const wasDeclared = this.#state === "idle" || this.#state === "unsure";
    const request = { ...this.#schedule, ...waiting, ...ids, declared: wasDeclared };
    if (wasDeclared)
      this.#state = "unsure";
    const sentAt = clock.now();
    let response;
    {
      let __stack = [];
      try {
        const wait = __using(__stack, new CancelableWait(clock, holding, waitId, signal), 0);
        response = await client.acquireRun(request, { signal: wait.signal, timeoutMs });
      } catch (_catch) {
        var _err = _catch, _hasErr = 1;
      } finally {
        __callDispose(__stack, _err, _hasErr);
      }
    }
    const { declared, overruledBy, run } = response;
    if (declared)
      this.options.onAccepted?.();
    if (overruledBy !== this.#overruledBy && overruledBy !== "")
      onOverruled(overruledBy);
    this.#overruledBy = overruledBy;
    const started = run === undefined ? null : await this.#confirm(run, response, sentAt);
    const isUnconfirmed = run !== undefined && started === null;
    if (declared)
      this.#state = isUnconfirmed ? "unsure" : "idle";
    else
      this.#state = "undeclared";
    return started;
  }
  async #attempt({ run, token, held }) {
    const { random, rules, signal, runJob, onProblem } = this.options;
    this.#acquisitionId = random.id();
    const end = signal.aborted ? NOT_CALLED : await runJob({ run, held });
    if (end === null)
      return onProblem(run, lossText(held.signal.reason));
    if (end.isJobRunning) {
      held.leaveToExpire("its job has not ended");
      return onProblem(run, "left to expire: end the job when its signal aborts");
    }
    if (end.outcome !== "ok")
      onProblem(run, `${end.outcome}: ${end.error}`, end);
    const outcome = {
      outcome: end.outcome,
      error: truncate(end.error ?? "", 1000)
    };
    const request = { name: rules.name, token, ownTimer: true, ...outcome };
    await this.#report(request, held).catch((error) => onProblem(run, `its outcome is not recorded: ${messageOf(error)}`));
    await held.release();
  }
  async #report(request, held) {
    const { clock, client, shared, signal, onRetry } = this.options;
    const finish = async () => {
      if (shared !== undefined && signal.aborted && !held.held)
        throw held.signal.reason;
      await client.finishRun(request, { timeoutMs: CALL_TIMEOUT_MS });
    };
    for (;; ) {
      try {
        return await (shared?.finish(finish) ?? finish());
      } catch (error) {
        const failure = HedgerowError.from(error);
        if (signal.aborted || !mayRepeat(failure, "idempotent"))
          throw error;
        onRetry(failure);
        await sleep(clock, RETRY_MS3, signal).catch(() => {});
      }
    }
  }
  async #confirm(run, { lock, token, lease }, sentAt) {
    const { renewer, holding, shared, rules, onProblem } = this.options;
    const { name } = rules;
    const what = `the attempt of schedule ${JSON.stringify(name)}`;
    const renewal = { name, token, ownTimer: true };
    const grant = {
      id: token,
      lease,
      sentAt,
      renew: async (call) => (await holding.renewRun(renewal, call)).lease,
      shared: shared && { kind: "attempt", renewals: shared.renewals, item: renewal },
      release: async () => {}
    };
    try {
      const claim = await ClientClaim.confirm(renewer, { what }, grant);
      return { run, token, held: Object.assign(claim, { name: lock, token }) };
    } catch (error) {
      onProblem(run, lossText(error));
      return null;
    }
  }
}
function lossText(reason) {
  const { facts, message } = HedgerowError.from(reason);
  return `lost: ${facts?.why ?? message}`;
}

// src/portable/claims/renewal-meter.ts
var SLOW_RENEWAL_MS = 500;
var SLOW_FOR_MS = 2000;

class RenewalMeter {
  clock;
  #slowUntil = -Infinity;
  constructor(clock) {
    this.clock = clock;
  }
  get isSlow() {
    return this.clock.now() < this.#slowUntil;
  }
  async measure(renewal) {
    const began = this.clock.now();
    try {
      return await renewal;
    } finally {
      const now = this.clock.now();
      if (now - began >= SLOW_RENEWAL_MS)
        this.#slowUntil = now + SLOW_FOR_MS;
    }
  }
}

// src/client/schedules/run-renewals.ts
import { durationMs as durationMs8 } from "@bufbuild/protobuf/wkt";
function runRenewals(calls, meter) {
  return {
    maxClaims: MAX_SHARED,
    async send(runs, call) {
      try {
        const response = calls.unary(RunService.method.renewRuns, { runs }, call);
        return (await meter.measure(response)).renewals.map(({ lease, lost, error }) => lease ? durationMs8(lease) : new HedgerowError(lost ? "claim_lost" : "unavailable", error));
      } catch (error) {
        if (needsOwnCalls(HedgerowError.from(error)))
          return "alone";
        throw error;
      }
    }
  };
}

// src/client/schedules/shared-waits.ts
var REFUSED = "the requests that schedules share are refused, so each schedule makes its own";
var REPLACED = new HedgerowError("canceled", "another request has the schedules");

class SharedWaits {
  options;
  #unsent = new Set;
  #notFull = null;
  #sending = null;
  #hasWarned = false;
  constructor(options) {
    this.options = options;
  }
  untilDue(schedule, signal) {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const unfollow = onAbort(signal, () => {
        this.#remove(waiter);
        reject(signal.reason);
      });
      const wake = (end) => {
        unfollow();
        this.#unsent.delete(waiter);
        resolve(end);
      };
      const waiter = { schedule, wake, request: null };
      this.#unsent.add(waiter);
      this.#sendWithin(COLLECT_MS);
    });
  }
  #remove(waiter) {
    if (waiter.request !== null)
      this.#end(waiter.request);
    this.#unsent.delete(waiter);
    this.#sendWithin(COLLECT_MS);
  }
  #sendWithin(ms) {
    const { clock } = this.options;
    const at = clock.now() + ms;
    if (this.#unsent.size > 0 && at >= (this.#sending?.at ?? Infinity))
      return;
    this.#sending?.timer.cancel();
    this.#sending = this.#unsent.size === 0 ? null : { at, timer: clock.schedule(ms, () => this.#sendAll()) };
  }
  #sendAll() {
    this.#sending = null;
    if (this.#notFull !== null && this.#unsent.size % MAX_SHARED > 0)
      this.#end(this.#notFull);
    const unsent = [...this.#unsent];
    this.#unsent.clear();
    for (let from = 0;from < unsent.length; from += MAX_SHARED)
      this.#send(unsent.slice(from, from + MAX_SHARED));
  }
  async #send(waiters) {
    const { calls, logger, onRetry } = this.options;
    const request = { waiters, end: new AbortController };
    for (const waiter of waiters)
      waiter.request = request;
    if (waiters.length < MAX_SHARED)
      this.#notFull = request;
    const { signal } = request.end;
    const schedules = waiters.map(({ schedule }) => schedule);
    const outcome = await calls.unary(RunService.method.awaitRuns, { schedules }, { signal, timeoutMs: POLL_TIMEOUT_MS }).catch(HedgerowError.from);
    if (signal.aborted)
      return;
    this.#end(request);
    if (!(outcome instanceof HedgerowError)) {
      this.#hasWarned = false;
      for (const position of outcome.due)
        waiters[position]?.wake("due");
    } else if (needsOwnCalls(outcome)) {
      if (!this.#hasWarned)
        logger.warn(REFUSED, errorFields(outcome));
      this.#hasWarned = true;
      for (const waiter of waiters)
        waiter.wake("refused");
    } else {
      onRetry(outcome);
      return this.#sendWithin(RETRY_MS3);
    }
    this.#sendWithin(0);
  }
  #end(request) {
    request.end.abort(REPLACED);
    if (this.#notFull === request)
      this.#notFull = null;
    for (const waiter of request.waiters) {
      waiter.request = null;
      this.#unsent.add(waiter);
    }
  }
}

// src/client/schedules/shared-runs.ts
var MAX_RUN_CALLS = 32;
var SLOW_START_MS = 250;

class SharedRuns {
  options;
  waits;
  renewals;
  #meter;
  #starts;
  #finishes;
  #nextSlowStartAt = -Infinity;
  constructor(options) {
    this.options = options;
    const { clock, calls } = options;
    this.waits = new SharedWaits(options);
    this.#meter = new RenewalMeter(clock);
    this.renewals = runRenewals(calls, this.#meter);
    const { signal: never } = new AbortController;
    const bounds = { ...CALL_BOUNDS, running: MAX_RUN_CALLS, waiting: Infinity };
    this.#starts = new CallLimiter(clock, never, bounds);
    this.#finishes = new CallLimiter(clock, never, bounds);
  }
  async start(signal, acquire) {
    let __stack = [];
    try {
      const { clock } = this.options;
      const operation = __using(__stack, new Operation(clock, "schedule", { signal }, Infinity), 0);
      return await this.#starts.run(operation, 0, async () => {
        if (this.#meter.isSlow) {
          this.#nextSlowStartAt = Math.max(this.#nextSlowStartAt, clock.now()) + SLOW_START_MS;
          await sleep(clock, this.#nextSlowStartAt - clock.now(), signal);
        }
        return await acquire();
      });
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  async finish(report) {
    let __stack = [];
    try {
      const operation = __using(__stack, new Operation(this.options.clock, "schedule", {}, Infinity), 0);
      return await this.#finishes.run(operation, 0, report);
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
}

// src/client/schedules/client-schedules.ts
var CANNOT_RUN = "a schedule cannot run: trying again";

class ClientSchedules {
  options;
  #loops = new Map;
  #names = new Set;
  #zones = new Set;
  #shared;
  #closing = new AbortController;
  #declaring = 0;
  #declared = null;
  constructor(options) {
    this.options = options;
    this.#shared = new SharedRuns({
      ...options,
      onRetry: (error) => options.warner.warn("schedule", CANNOT_RUN, errorFields(withFix(error)))
    });
  }
  get graceMs() {
    return [...this.#loops.values()].reduce((longest, { graceMs }) => Math.max(longest, graceMs), 0);
  }
  add(name, cron, job, options = {}) {
    const { clock, logger, warner, waits, work } = this.options;
    const rules = scheduleRules(name, options);
    const { text } = parseCron(cron);
    const isProcessZone = options.timeZone === undefined;
    const timeZone = options.timeZone ?? this.#processZone();
    if (!isProcessZone && !this.#isZone(timeZone)) {
      const problem = `schedule: ${JSON.stringify(timeZone)} is not a time zone`;
      throw usageError(`${problem}: give an IANA name, such as "Europe/Berlin"`);
    }
    if (this.#names.has(name))
      throw declaredTwiceError(name);
    const end = new AbortController;
    const declaration = new ScheduleDeclaration(end);
    this.#names.add(name);
    onAbort(end.signal, () => this.#names.delete(name));
    const local = {
      definition: rules,
      job,
      stopping: end.signal,
      closing: this.#closing.signal,
      waits,
      work
    };
    const onRetry = (error) => {
      const fields = { schedule: name, ...errorFields(withFix(error)) };
      if (HedgerowError.is(error, "invalid_argument", "conflict")) {
        logger.error("the schedule was refused, and does not run", fields);
        declaration.refuse(error);
      } else {
        warner.warn("schedule", CANNOT_RUN, fields);
      }
    };
    const loop = new ScheduleLoop({
      ...this.options,
      rules,
      cron: text,
      timeZone,
      isProcessZone,
      signal: end.signal,
      shared: this.#shared,
      onRetry,
      onAccepted: () => declaration.accept(),
      runJob({ run, held }) {
        const time = runFromWire(run).time.getTime();
        return callJob(clock, local, { run: { time, attempt: run.attempt }, held });
      },
      onProblem({ time, attempt }, error, end) {
        const fields = { schedule: name, due: timeText(time), attempt, error };
        const stack = end?.stack;
        const level = end?.outcome === "interrupted" ? "warn" : "error";
        logger[level]("a scheduled job did not end well", { ...fields, ...stack && { stack } });
      },
      onOverruled(declared) {
        const message = "a process that started later has declared other times: following it";
        logger.warn(message, { schedule: name, declared });
      }
    });
    const declaring = this.#declare(loop, (error) => end.signal.aborted || onRetry(error));
    const running = declaring.then((first) => loop.run(first)).finally(() => this.#loops.delete(end));
    this.#loops.set(end, { graceMs: rules.graceMs, running });
    return declaration.handle;
  }
  declared() {
    return this.#declared?.promise ?? Promise.resolve();
  }
  async stop(reason) {
    this.#closing.abort(reason);
    for (const end of this.#loops.keys())
      end.abort(reason);
    await Promise.all(Array.from(this.#loops.values(), ({ running }) => running));
  }
  async #declare(loop, onFailure) {
    this.#declaring++;
    this.#declared ??= Promise.withResolvers();
    let isOutage = false;
    try {
      return await loop.declare();
    } catch (error) {
      onFailure(error);
      isOutage = HedgerowError.is(error) && mayRepeat(error, "read");
      return null;
    } finally {
      if (--this.#declaring === 0 || isOutage) {
        this.#declared?.resolve();
        this.#declared = null;
      }
    }
  }
  #isZone(timeZone) {
    if (!this.#zones.has(timeZone) && isZone(timeZone))
      this.#zones.add(timeZone);
    return this.#zones.has(timeZone);
  }
  #processZone() {
    return this.options.processZone(runtimeZone(), (name) => this.#isZone(name)) ?? "";
  }
}
function isZone(timeZone) {
  try {
    new Intl.DateTimeFormat("en", { timeZone });
    return true;
  } catch {
    return false;
  }
}
function runtimeZone() {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  return timeZone === undefined || timeZone === "Etc/Unknown" ? "UTC" : timeZone;
}

// src/client/spill/client-spills.ts
import { durationFromMs as durationFromMs5 } from "@bufbuild/protobuf/wkt";

// src/client/spill/remote-spill-store.ts
import { durationMs as durationMs9 } from "@bufbuild/protobuf/wkt";

// src/rpc/byte-batch.ts
var MAX_BATCH_BYTES2 = 1024 * 1024;
var MAX_SENT_BATCH_BYTES = 1e6;
var OFFSET_BYTES = Int32Array.BYTES_PER_ELEMENT;
var FIRST_VALUE_BYTES = 1024;
var FIRST_OFFSETS = 16;

class BatchItems {
  length;
  values;
  offsets;
  constructor(batch) {
    this.values = batch?.values ?? new Uint8Array;
    this.offsets = offsetsOf(batch?.offsets ?? new Uint8Array, this.values.length);
    this.length = this.offsets.length - 1;
  }
  at(i) {
    return this.values.subarray(this.offsets[i], this.offsets[i + 1]);
  }
  *[Symbol.iterator]() {
    for (let i = 0;i < this.length; i++)
      yield this.at(i);
  }
}
function batchBytesOf({ length, values, offsets }) {
  return length === 0 ? 0 : values.length + offsets.byteLength;
}
function offsetsOf(bytes, valueBytes) {
  if (bytes.length % OFFSET_BYTES !== 0)
    throw invalidOffsetsError();
  const offsets = new Int32Array(Math.max(1, bytes.length / OFFSET_BYTES));
  new Uint8Array(offsets.buffer).set(bytes);
  let end = 0;
  for (const offset of offsets) {
    if (offset < end)
      throw invalidOffsetsError();
    end = offset;
  }
  if (offsets[0] !== 0 || end !== valueBytes)
    throw invalidOffsetsError();
  return offsets;
}
function invalidOffsetsError() {
  const fix = "give 32-bit integers that rise from 0 to the length of the values";
  return new HedgerowError("invalid_argument", `a batch has invalid offsets: ${fix}`);
}

class BatchBuilder {
  #values = new Uint8Array(FIRST_VALUE_BYTES);
  #offsets = new Int32Array(FIRST_OFFSETS);
  #length = 0;
  #valueBytes = 0;
  get length() {
    return this.#length;
  }
  get bytes() {
    return this.#valueBytes + OFFSET_BYTES * (this.#length + 1);
  }
  fits(itemBytes) {
    return this.#length === 0 || this.bytes + itemBytes + OFFSET_BYTES <= MAX_SENT_BATCH_BYTES;
  }
  add(item) {
    const end = this.#valueBytes + item.length;
    if (end > this.#values.length) {
      const grown = new Uint8Array(Math.max(end, Math.min(4 * end, MAX_BATCH_BYTES2)));
      grown.set(this.#values.subarray(0, this.#valueBytes));
      this.#values = grown;
    }
    if (this.#length + 1 === this.#offsets.length) {
      const grown = new Int32Array(4 * this.#offsets.length);
      grown.set(this.#offsets);
      this.#offsets = grown;
    }
    this.#values.set(item, this.#valueBytes);
    this.#valueBytes = end;
    this.#offsets[++this.#length] = end;
  }
  clear() {
    this.#length = 0;
    this.#valueBytes = 0;
  }
  toWire() {
    const offsetBytes = this.#length === 0 ? 0 : OFFSET_BYTES * (this.#length + 1);
    return {
      values: this.#values.subarray(0, this.#valueBytes),
      offsets: new Uint8Array(this.#offsets.buffer, 0, offsetBytes)
    };
  }
}

// src/client/items/item-pacer.ts
var MAX_STRIDE = 32;
var SLOW_MS = 1;

class ItemPacer {
  clock;
  #budget;
  #stride = 1;
  #untilCheck = 1;
  #checkedAt = Number.NEGATIVE_INFINITY;
  constructor(clock) {
    this.clock = clock;
    this.#budget = EventLoopBudget.ofStreams(clock);
  }
  pass() {
    if (--this.#untilCheck > 0)
      return;
    const now = this.clock.now();
    this.#stride = now - this.#checkedAt < SLOW_MS ? Math.min(2 * this.#stride, MAX_STRIDE) : 1;
    this.#untilCheck = this.#stride;
    this.#checkedAt = now;
    return this.#budget.waitIfSpent();
  }
}

// src/client/items/item-iterator.ts
var DONE = { done: true, value: undefined };

class ItemIterator {
  batches;
  #pacer;
  #batch = null;
  #index = 0;
  #isLeft = false;
  #last = null;
  constructor(clock, batches) {
    this.batches = batches;
    this.#pacer = new ItemPacer(clock);
  }
  next() {
    const before = this.#last ?? this.#pacer.pass();
    const batch = this.#batch;
    if (before === undefined && batch !== null && this.#index < batch.length)
      return Promise.resolve({ done: false, value: batch.at(this.#index++) });
    const step = this.#step(before).finally(() => {
      if (this.#last === step)
        this.#last = null;
    });
    this.#last = step;
    return step;
  }
  async return() {
    this.#isLeft = true;
    this.skipBatch();
    await this.batches.return?.();
    return DONE;
  }
  [Symbol.asyncIterator]() {
    return this;
  }
  skipBatch() {
    this.#batch = null;
  }
  async #step(before) {
    await before?.catch(() => {});
    while (!this.#isLeft) {
      const batch = this.#batch;
      if (batch !== null && this.#index < batch.length)
        return { done: false, value: batch.at(this.#index++) };
      this.#batch = null;
      const next = await this.batches.next();
      if (next.done)
        break;
      this.#batch = next.value;
      this.#index = 0;
    }
    return DONE;
  }
}

// src/client/spill/keep-alive.ts
var MAX_IDLE_MS = 1e4;

class KeepAlive {
  calls;
  expiryMs;
  ping;
  #timer = null;
  #callsInFlight = 0;
  #isStopped = false;
  constructor(calls, expiryMs, ping) {
    this.calls = calls;
    this.expiryMs = expiryMs;
    this.ping = ping;
  }
  async track(call) {
    this.#timer?.cancel();
    this.#callsInFlight++;
    try {
      return await call;
    } catch (error) {
      if (HedgerowError.is(error, "not_found") && !lacksRoute(error))
        this.stop();
      throw error;
    } finally {
      if (--this.#callsInFlight === 0)
        this.#schedule();
    }
  }
  stop() {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
  #schedule() {
    const { clock, shutdown } = this.calls;
    if (this.#isStopped || shutdown.aborted)
      return;
    const ping = () => void this.ping().catch(() => {});
    this.#timer = clock.schedule(Math.min(this.expiryMs / 3, MAX_IDLE_MS), ping, "background");
  }
}

// src/client/spill/remote-spill-reader.ts
var abandoned = new FinalizationRegistry((fetcher) => fetcher.end());

class RemoteSpillReader {
  #store;
  #options;
  #flushWriters;
  constructor(store, options, flushWriters) {
    this.#store = store;
    this.#options = options;
    this.#flushWriters = flushWriters;
  }
  batches() {
    const fetcher = new BatchFetcher(this.#store, this.#options.signal);
    const batches = this.#fetchAll(fetcher);
    abandoned.register(batches, fetcher);
    return onLeave(batches, () => fetcher.leave());
  }
  [Symbol.asyncIterator]() {
    return new ItemIterator(this.#store.calls.clock, this.batches());
  }
  async* #fetchAll(fetcher) {
    const { operation } = fetcher;
    let next = this.#options.from ?? 0;
    let to;
    try {
      operation.check();
      await operation.race(this.#flushWriters());
      for (let ahead = fetcher.fetch(next, to);to === undefined || next < to; ) {
        const response = await ahead;
        to ??= Number(response.to);
        const batch = this.#batchOf(response, next, to);
        next += batch.length;
        if (next < to)
          ahead = fetcher.fetch(next, to);
        if (batch.length > 0)
          yield batch;
        operation.check();
      }
    } catch (error) {
      if (!fetcher.isLeft)
        throw error;
    } finally {
      fetcher.end();
    }
  }
  #batchOf({ records }, first, to) {
    try {
      const batch = new FetchedBatch(first, records);
      const wanted = Math.max(0, to - first);
      if (batch.length <= wanted && batch.length >= Math.min(1, wanted))
        return batch;
      throw new RangeError(`it has ${batch.length} records, but ${wanted} remain`);
    } catch (cause) {
      const problem = `the response for record ${first} is invalid (${messageOf(cause)})`;
      const message = `spill store ${this.#store.name}: ${problem}: read again from there`;
      throw new HedgerowError("internal", message, { cause });
    }
  }
}

class BatchFetcher {
  store;
  operation;
  isLeft = false;
  #keepAlive;
  constructor(store, signal) {
    this.store = store;
    const { calls, name, expiryMs, closed } = store;
    const what = `reading spill store ${name}`;
    this.operation = new Operation(calls.clock, what, { signal }, Infinity, closed);
    this.#keepAlive = new KeepAlive(calls, expiryMs, () => this.#ping());
  }
  fetch(from, to) {
    const { calls, handle } = this.store;
    const request = { handle, from: BigInt(from), ...to !== undefined && { to: BigInt(to) } };
    const call = calls.call("spillFetch", request, { signal: this.operation.signal });
    const response = this.#keepAlive.track(call);
    response.catch(() => {});
    return response;
  }
  leave() {
    this.isLeft = true;
    this.end();
  }
  end() {
    this.#keepAlive.stop();
    this.operation.abandon();
  }
  async #ping() {
    const { calls, handle: store } = this.store;
    this.operation.check();
    const { signal } = this.operation;
    await this.#keepAlive.track(calls.call("spillFind", { store }, { signal }));
  }
}

class FetchedBatch extends BatchItems {
  first;
  constructor(first, records) {
    super(records);
    this.first = first;
  }
  at(i) {
    if (!(i >= 0 && i < this.length))
      throw new RangeError(`no record ${i} in the batch`);
    return super.at(i);
  }
}

// src/client/spill/remote-spill-store.ts
class RemoteSpillStore {
  name;
  handle;
  maxRecordBytes;
  #parts;
  #access;
  #closed = new AbortController;
  #freeing = null;
  constructor(parts, given) {
    const status = checkedStatus(given);
    const { name, handle = "", maxRecordBytes = 0 } = status;
    const { expiryMs } = statsOf(status).limits;
    this.name = name;
    this.handle = handle;
    this.maxRecordBytes = maxRecordBytes;
    this.#parts = parts;
    this.#access = { calls: parts.calls, name, handle, expiryMs, closed: this.#closed.signal };
  }
  writer() {
    this.#closed.signal.throwIfAborted();
    return this.#parts.writers.open(this.#access, this.maxRecordBytes);
  }
  reader(options) {
    this.#closed.signal.throwIfAborted();
    checkReadOptions(options);
    const flushWriters = () => this.#parts.writers.flushForRead(this.#access);
    return new RemoteSpillReader(this.#access, { ...options }, flushWriters);
  }
  stats(options) {
    const { calls, writers, inFlight } = this.#parts;
    return inFlight.run(async () => {
      let __stack = [];
      try {
        checkArguments("stats", {}, options, OPTIONS_OF.call);
        const operation = __using(__stack, new Operation(calls.clock, "stats", options ?? {}, Infinity, this.#access.closed), 0);
        operation.check();
        await operation.race(writers.tryFlush(this.#access));
        const timeoutMs = options?.timeoutMs === undefined ? undefined : operation.remainingMs();
        const call = callOf({ timeoutMs, signal: options?.signal });
        const { store } = await calls.call("spillFind", { store: this.handle }, call);
        return statsOf(checkedStatus(store));
      } catch (_catch) {
        var _err = _catch, _hasErr = 1;
      } finally {
        __callDispose(__stack, _err, _hasErr);
      }
    });
  }
  async close() {
    const { calls, writers, inFlight } = this.#parts;
    const reason = new HedgerowError("not_found", `spill store ${this.name} was closed: create it again`);
    this.#closed.abort(reason);
    writers.drop(this.#access, reason);
    this.#freeing ??= inFlight.run(() => calls.call("spillFree", { handle: this.handle }));
    try {
      await this.#freeing;
    } catch (error) {
      this.#freeing = null;
      throw error;
    }
  }
  [Symbol.asyncDispose]() {
    return this.close();
  }
}
function checkedStatus(status) {
  if (status?.handle && status.limits?.expiry)
    return status;
  throw new HedgerowError("internal", "the response describes no spill store: check the address");
}
function statsOf(status) {
  const { limits } = status;
  return {
    records: Number(status.records),
    bytes: Number(status.bytes),
    tiers: {
      localMemory: tierOf(status.localMemory),
      localDisk: tierOf(status.localDisk),
      remoteMemory: tierOf(status.remoteMemory),
      remoteDisk: tierOf(status.remoteDisk)
    },
    lost: Number(status.lost),
    outOfReach: Number(status.outOfReach),
    memoryUsed: Number(status.memoryUsed ?? 0),
    diskUsed: Number(status.diskUsed ?? 0),
    limits: {
      memoryBytes: Number(limits?.memoryBytes ?? 0),
      diskBytes: Number(limits?.diskBytes ?? 0),
      expiryMs: limits?.expiry ? durationMs9(limits.expiry) : 0
    },
    references: status.references
  };
}
function tierOf(tier) {
  const { segments = 0, records = 0n, bytes = 0n } = tier ?? {};
  return { segments, records: Number(records), bytes: Number(bytes) };
}

// src/client/spill/client-spills.ts
class ClientSpills {
  parts;
  constructor(parts) {
    this.parts = parts;
  }
  async open(name, given = {}) {
    const { memoryBytes, diskBytes, expiryMs } = given;
    const limits = {
      ...memoryBytes !== undefined && { memoryBytes: BigInt(memoryBytes) },
      ...diskBytes !== undefined && { diskBytes: BigInt(diskBytes) },
      ...expiryMs !== undefined && { expiry: durationFromMs5(expiryMs) }
    };
    const { store } = await this.parts.calls.call("spillOpen", { name, limits });
    return new RemoteSpillStore(this.parts, store);
  }
  async find(nameOrHandle, options) {
    const { calls } = this.parts;
    const { store } = await calls.call("spillFind", { store: nameOrHandle }, callOf(options));
    return new RemoteSpillStore(this.parts, store);
  }
}

// src/client/spill/process-end.ts
var listeners = new Set;
function addProcessEndListener(listener) {
  if (listeners.size === 0) {
    globalThis.process?.on?.("beforeExit", onIdle);
    globalThis.process?.on?.("exit", onExit);
  }
  listeners.add(listener);
}
function removeProcessEndListener(listener) {
  if (!listeners.delete(listener) || listeners.size > 0)
    return;
  globalThis.process?.off?.("beforeExit", onIdle);
  globalThis.process?.off?.("exit", onExit);
}
function onIdle() {
  for (const listener of listeners)
    listener.onIdle();
}
function onExit() {
  for (const listener of listeners)
    listener.onExit();
}

// src/client/spill/record-sender.ts
class RecordSender {
  store;
  onEnd;
  #keepAlive;
  #filling = new BatchBuilder;
  #sealed = new BatchBuilder;
  #writer = 0n;
  #stored = 0;
  #sending = null;
  #hasFailed = false;
  #refusal = null;
  #closing = null;
  #isOver = false;
  constructor(store, onEnd) {
    this.store = store;
    this.onEnd = onEnd;
    this.#keepAlive = new KeepAlive(store.calls, store.expiryMs, () => this.#ping());
    this.#ping().catch(() => {});
  }
  get refusal() {
    return this.#refusal;
  }
  get unsent() {
    return this.#sealed.length + this.#filling.length;
  }
  tryAdd(record) {
    if (!this.#filling.fits(record.length)) {
      if (this.#sealed.length > 0)
        return false;
      this.#seal();
      this.#startSending();
    }
    this.#filling.add(record);
    return true;
  }
  async sendOldest() {
    const sending = this.#startSending();
    try {
      await sending;
    } finally {
      if (this.#sending === sending)
        this.#sending = null;
    }
    if (this.#isOver)
      throw this.#refusal;
  }
  async flush() {
    const count = this.#stored + this.unsent;
    while (this.#stored < count) {
      this.#seal();
      await this.sendOldest();
    }
  }
  close(reason) {
    this.#refusal ??= reason;
    this.#closing ??= this.#close();
    return this.#closing;
  }
  drop(reason) {
    this.#refusal ??= reason;
    this.#end();
  }
  async #close() {
    if (this.#hasFailed)
      this.#sending = null;
    try {
      while (this.unsent > 0 && !this.#isOver)
        await this.flush();
    } catch (error) {
      if (!this.store.closed.aborted)
        throw this.#missingRecordsError(HedgerowError.from(error));
    } finally {
      this.#end();
    }
  }
  #end() {
    this.#isOver = true;
    this.#keepAlive.stop();
    this.onEnd();
  }
  #ping() {
    this.#sending = null;
    this.#seal();
    return this.sendOldest();
  }
  #seal() {
    if (this.#sealed.length === 0)
      [this.#sealed, this.#filling] = [this.#filling, this.#sealed];
  }
  #startSending() {
    if (this.#sending === null) {
      this.#hasFailed = false;
      this.#sending = this.#keepAlive.track(this.#send());
      this.#sending.catch(() => this.#hasFailed = true);
    }
    return this.#sending;
  }
  async #send() {
    const { calls, handle, closed: signal } = this.store;
    do {
      const batch = this.#writer !== 0n && this.#sealed.length > 0 ? this.#sealed : null;
      const request = { handle, writer: this.#writer, first: BigInt(this.#stored) };
      const records = batch && { records: batch.toWire() };
      const response = await calls.call("spillAppend", { ...request, ...records }, { signal });
      if (this.#writer === 0n)
        this.#writer = writerOf(response);
      this.#stored += batch?.length ?? 0;
      batch?.clear();
    } while (this.#sealed.length > 0);
    this.#sending = null;
  }
  #missingRecordsError(cause) {
    const problem = `the writer is closed, and its last ${recordsText(this.unsent)} may be missing`;
    const message = `spill store ${this.store.name}: ${problem}: ${cause.message}`;
    return new HedgerowError(cause.code, message, { cause, lost: cause.lost });
  }
}
function recordsText(count) {
  return count === 1 ? "1 record" : `${count} records`;
}
function writerOf({ writer }) {
  if (writer !== 0n)
    return writer;
  throw new HedgerowError("internal", "the node gave the writer no number: check the address");
}

// src/client/items/item-bytes.ts
var SHORT_TEXT = 16 * 1024;
var utf83 = new TextEncoder;
var scratch = null;
function itemBytesOf(what, item, maxBytes) {
  const bytes = typeof item === "string" ? encode(item) : item;
  if (!(bytes instanceof Uint8Array || isBytes(bytes)))
    throw usageError(`${what} is ${kindOf(item)}: give a string or a Uint8Array`);
  checkNotTransferred(what, bytes);
  checkBytes(what, bytes, maxBytes);
  return bytes;
}
function encode(text) {
  if (text.length > SHORT_TEXT)
    return utf83.encode(text);
  scratch ??= new Uint8Array(3 * SHORT_TEXT);
  return scratch.subarray(0, utf83.encodeInto(text, scratch).written);
}

// src/client/spill/remote-spill-writer.ts
class RemoteSpillWriter {
  #store;
  #sender;
  #maxRecordBytes;
  #pacer;
  #isWaiting = false;
  #isClosed = false;
  constructor(store, sender, maxRecordBytes) {
    this.#store = store;
    this.#sender = sender;
    this.#maxRecordBytes = maxRecordBytes;
    this.#pacer = new ItemPacer(store.calls.clock);
  }
  append(record) {
    this.#checkOpen();
    if (this.#isWaiting)
      throw pendingAppendError(this.#store.name);
    return this.#tryAdd(record) ? this.#pacer.pass() : this.#addLater(record);
  }
  async appendAll(records) {
    checkArguments("appendAll", { input: records });
    if (Symbol.asyncIterator in records) {
      for await (const record of records) {
        const pending = this.append(record);
        if (pending !== undefined)
          await pending;
      }
      return;
    }
    for (const record of records) {
      const pending = this.append(record);
      if (pending !== undefined)
        await pending;
    }
  }
  async flush() {
    this.#checkOpen();
    await this.#sender.flush();
  }
  close() {
    const closing = this.#sender.close(closedWriterError(this.#store.name));
    if (this.#isClosed)
      return closing.catch(() => {});
    this.#isClosed = true;
    return closing;
  }
  [Symbol.asyncDispose]() {
    return this.close();
  }
  #checkOpen() {
    const { refusal } = this.#sender;
    if (refusal !== null)
      throw refusal;
  }
  #tryAdd(record) {
    return this.#sender.tryAdd(itemBytesOf("the record", record, this.#maxRecordBytes));
  }
  async #addLater(record) {
    this.#isWaiting = true;
    try {
      do
        await this.#sender.sendOldest();
      while (!this.#tryAdd(record));
    } finally {
      this.#isWaiting = false;
    }
  }
}
function closedWriterError(name) {
  const problem = `this writer of spill store ${name} is closed`;
  return new HedgerowError("not_found", `${problem}: open another writer`);
}
function pendingAppendError(name) {
  const problem = `spill store ${name}: the previous append is pending`;
  return new HedgerowError("overloaded", `${problem}: await it, then append the next record`);
}

// src/client/spill/open-writers.ts
var MISSING_RECORDS = "records of a spill store may be missing: close each writer, and await that";

class OpenWriters {
  logger;
  #open = new Map;
  #abandoned = new FinalizationRegistry((sender) => {
    const store = this.#open.get(sender);
    if (store !== undefined && sender.refusal === null)
      this.#close(sender, store, closedWriterError(store.name));
  });
  #unflushable = new WeakSet;
  #processEnd = {
    onIdle: () => this.#flushBeforeExit(),
    onExit: () => this.#warnOfUnsent()
  };
  #refusal = null;
  constructor(logger) {
    this.logger = logger;
  }
  open(store, maxRecordBytes) {
    if (this.#refusal !== null)
      throw this.#refusal;
    const sender = this.#addSender(store);
    const writer = new RemoteSpillWriter(store, sender, maxRecordBytes);
    this.#abandoned.register(writer, sender);
    return writer;
  }
  async flushForRead(store) {
    const flush = (sender) => sender.flush().catch((error) => {
      throw blockedReadError(store.name, sender.unsent, HedgerowError.from(error));
    });
    await Promise.all(this.#sendersOf(store).map(flush));
  }
  async tryFlush(store) {
    await Promise.allSettled(this.#sendersOf(store).map((sender) => sender.flush()));
  }
  drop(store, reason) {
    for (const sender of this.#sendersOf(store))
      sender.drop(reason);
  }
  async closeAll(reason) {
    this.#refusal = reason;
    await Promise.all([...this.#open].map(([sender, store]) => this.#close(sender, store, reason)));
  }
  dropAll(reason) {
    this.#warnOfUnsent();
    for (const sender of this.#open.keys())
      sender.drop(reason);
  }
  #warnOfUnsent() {
    for (const [{ unsent }, { name }] of this.#open) {
      if (unsent > 0)
        this.logger.warn(MISSING_RECORDS, { store: name, records: unsent });
    }
  }
  #flushBeforeExit() {
    for (const sender of this.#open.keys()) {
      if (this.#unflushable.has(sender))
        continue;
      sender.flush().catch(() => this.#unflushable.add(sender));
    }
  }
  #addSender(store) {
    const sender = new RecordSender(store, () => {
      this.#open.delete(sender);
      if (this.#open.size === 0)
        removeProcessEndListener(this.#processEnd);
    });
    this.#open.set(sender, store);
    addProcessEndListener(this.#processEnd);
    return sender;
  }
  #sendersOf(store) {
    return [...this.#open].flatMap(([sender, target]) => target === store ? [sender] : []);
  }
  async #close(sender, store, reason) {
    try {
      await sender.close(reason);
    } catch (error) {
      if (store.calls.shutdown.aborted)
        return;
      this.logger.warn(MISSING_RECORDS, {
        store: store.name,
        records: sender.unsent,
        ...errorFields(error)
      });
    }
  }
}
function blockedReadError(name, unsent, cause) {
  if (["not_found", "stopped", "canceled"].includes(cause.code))
    return cause;
  const problem = `a read of spill store ${name} cannot flush an open writer (${cause.message})`;
  const fix = `close the writer, which drops its ${recordsText(unsent)}, and then read`;
  return new HedgerowError(cause.code, `${problem}: ${fix}`, { cause, lost: cause.lost });
}

// src/client/streams/client-streams.ts
import { durationFromMs as durationFromMs6 } from "@bufbuild/protobuf/wkt";

// src/runtime/hold-input.ts
function holdInput(input) {
  if (!isReadable(input))
    return () => {};
  input.on("error", () => {});
  return () => {
    if (!input.readableEnded && typeof input.method !== "string")
      input.destroy();
  };
}
function isReadable(input) {
  return ["on", "destroy", "pipe"].every((name) => typeof Reflect.get(input, name) === "function");
}

// src/portable/messages/late-message.ts
function warnOfLateMessage(warner, what) {
  const problem = "a message was dropped, since its source yielded it after the stream had ended";
  const fix = "if streams share a source, such as a queue, give each a list of its own";
  warner.warn(`late message of ${what}`, `${what}: ${problem}: ${fix}`, {});
}

// src/client/streams/idle-streams.ts
var MAX_GROUP_STREAMS = 100;
var FALLBACK_MS = 1e4;
var byClient = new WeakMap;

class IdleStreams {
  calls;
  #groups = new Set;
  #members = new Map;
  #fallbackUntil = -Infinity;
  constructor(calls) {
    this.calls = calls;
  }
  static of(calls) {
    const idle = byClient.get(calls) ?? new IdleStreams(calls);
    byClient.set(calls, idle);
    return idle;
  }
  async wait(id, signal) {
    if (signal.aborted || this.calls.clock.now() < this.#fallbackUntil)
      return 0;
    const member = this.#members.get(id) ?? this.#join(id);
    if (!member.isAwaited)
      return 0;
    const unfollow = onAbort(signal, () => this.leave(id));
    const outcome = await member.left.promise.finally(unfollow);
    if (typeof outcome !== "number")
      throw outcome;
    return outcome;
  }
  leave(id, outcome = 0) {
    const member = this.#members.get(id);
    if (member === undefined)
      return;
    const { group, left } = member;
    this.#members.delete(id);
    group.members.delete(id);
    left.resolve(outcome);
    if (group.members.size > 0)
      return;
    this.#groups.delete(group);
    group.emptied.abort();
  }
  #join(id) {
    const node = id.slice(id.indexOf("@") + 1);
    const open = [...this.#groups].find((group) => group.node === node && group.members.size < MAX_GROUP_STREAMS);
    const group = open ?? { node, members: new Map, emptied: new AbortController };
    const member = {
      group,
      isAwaited: false,
      left: Promise.withResolvers()
    };
    this.#groups.add(group);
    this.#members.set(id, member);
    group.members.set(id, member);
    if (open === undefined)
      this.#poll(group);
    return member;
  }
  async #poll({ members, emptied: { signal } }) {
    const { clock } = this.calls;
    while (!signal.aborted) {
      for (const member of members.values())
        member.isAwaited = true;
      const startedAt = clock.now();
      try {
        const streams = [...members.keys()];
        const { ready } = await this.calls.call("awaitStreams", { streams }, { signal });
        for (const id of ready)
          this.leave(id, clock.now() - startedAt);
      } catch (thrown) {
        const error = HedgerowError.from(thrown);
        const isRefused = !mayRepeat(error, "read");
        if (isRefused && !signal.aborted)
          this.#fallbackUntil = clock.now() + FALLBACK_MS;
        const outcome = isRefused ? clock.now() - startedAt : error;
        for (const id of [...members.keys()])
          this.leave(id, outcome);
      }
    }
  }
}

// src/concurrency/condition-variable.ts
class ConditionVariable {
  clock;
  #waiters = new Set;
  constructor(clock) {
    this.clock = clock;
  }
  async wait(ms, signal) {
    if (signal?.aborted)
      return;
    const { promise, resolve } = Promise.withResolvers();
    const timer = ms === Infinity ? null : this.clock.schedule(ms, resolve);
    const unfollow = signal && onAbort(signal, resolve);
    this.#waiters.add(resolve);
    await promise;
    this.#waiters.delete(resolve);
    unfollow?.();
    timer?.cancel();
  }
  wakeAll() {
    for (const wake of this.#waiters)
      wake();
  }
}

// src/client/streams/outgoing-messages.ts
var MIN_OFFERED_BYTES = 1024 * 1024;

class OutgoingMessages {
  options;
  #changed;
  #filling = new BatchBuilder;
  #batchBytes;
  #sequence = 0n;
  #isWriting = false;
  #isEndDue = false;
  #isStopped = false;
  #leaveInput = null;
  constructor(options) {
    this.options = options;
    this.#changed = new ConditionVariable(options.access.calls.clock);
    this.#batchBytes = options.batchBytes;
  }
  async sendAll(input) {
    const pacer = new ItemPacer(this.options.access.calls.clock);
    const isAsync = Symbol.asyncIterator in input;
    const iterator = isAsync ? input[Symbol.asyncIterator]() : input[Symbol.iterator]();
    let leaving;
    const leave = () => {
      leaving ??= Promise.resolve().then(() => iterator.return?.()).catch(() => {});
    };
    this.#leaveInput = leave;
    try {
      while (!this.#isStopped) {
        const next = iterator.next();
        const { done, value } = isAsync ? await next : next;
        if (done) {
          leaving ??= Promise.resolve();
          return;
        }
        if (this.#isStopped)
          this.options.onLateMessage();
        const pending = this.#tryAdd(value) ? pacer.pass() : this.#addLater(value);
        if (pending !== undefined)
          await pending;
      }
    } finally {
      leave();
      await leaving;
    }
  }
  end() {
    this.#isEndDue = true;
    this.#startWriting();
  }
  async flush() {
    while (this.#isWriting && !this.#isStopped)
      await this.#changed.wait(Infinity);
    return !this.#isStopped;
  }
  stop() {
    this.#isStopped = true;
    this.#leaveInput?.();
    this.#changed.wakeAll();
  }
  #tryAdd(message) {
    if (this.#isStopped)
      return true;
    const bytes = itemBytesOf(this.options.what, message, this.options.maxMessageBytes);
    const isAdvisedFull = this.#batchBytes > 0 && this.#filling.length > 0 && this.#filling.bytes + bytes.length > this.#batchBytes;
    if (isAdvisedFull || !this.#filling.fits(bytes.length))
      return false;
    this.#filling.add(bytes);
    this.#startWriting();
    return true;
  }
  async #addLater(message) {
    this.options.onBlockedChange(true);
    try {
      do
        await this.#changed.wait(Infinity);
      while (!this.#tryAdd(message));
    } finally {
      this.options.onBlockedChange(false);
    }
  }
  #startWriting() {
    if (!this.#isWriting && !this.#isStopped)
      this.#writeAll().catch(this.options.onFailure);
  }
  async #writeAll() {
    this.#isWriting = true;
    let batch = new BatchBuilder;
    while (!this.#isStopped && (this.#filling.length > 0 || this.#isEndDue)) {
      [batch, this.#filling] = [this.#filling, batch];
      this.#changed.wakeAll();
      await this.#write(batch);
      batch.clear();
    }
    this.#isWriting = false;
    this.#changed.wakeAll();
  }
  async #write(batch) {
    const { calls, id: stream, signal } = this.options.access;
    const end = this.#isEndDue;
    const messages = batch.toWire();
    const request = { stream, sequence: ++this.#sequence, messages, end, offers: true };
    this.#isEndDue = false;
    if (request.sequence === 1n && firstBytesOf(messages) >= MIN_OFFERED_BYTES)
      await this.#offer(firstBytesOf(messages));
    for (;; ) {
      const { accepted, closed, full, batchBytes } = await calls.call("writeStream", request, {
        signal
      });
      if (closed)
        this.stop();
      if (accepted)
        this.#batchBytes = batchBytes;
      if (accepted || closed)
        return;
      if (full)
        await this.#offer(firstBytesOf(messages));
    }
  }
  async #offer(bytes) {
    const { calls, id: stream, signal } = this.options.access;
    const request = { stream, offeredBytes: Math.max(1, bytes) };
    while ((await calls.call("readStream", request, { signal })).full)
      ;
  }
}
function firstBytesOf(batch) {
  const items = new BatchItems(batch);
  return items.length > 0 ? items.at(0).length : 0;
}

// src/client/streams/stall-timer.ts
var NEVER_READ_MS = 2000;
var SLOW_READER_MS = 30000;

class StallTimer {
  clock;
  onDeadlock;
  #hasRead = false;
  #since = 0;
  #timer = null;
  constructor(clock, onDeadlock) {
    this.clock = clock;
    this.onDeadlock = onDeadlock;
  }
  update(isStalled) {
    if (!isStalled) {
      this.#timer?.cancel();
      this.#timer = null;
    } else if (this.#timer === null) {
      this.#since = this.clock.now();
      this.#check();
    }
  }
  noteRead() {
    this.#hasRead = true;
    if (this.#timer !== null)
      this.#since = this.clock.now();
  }
  #check() {
    const endsAt = this.#since + (this.#hasRead ? SLOW_READER_MS : NEVER_READ_MS);
    const remainingMs = endsAt - this.clock.now();
    if (remainingMs <= 0)
      this.onDeadlock();
    else
      this.#timer = this.clock.schedule(remainingMs, () => this.#check());
  }
}

// src/client/streams/unread-messages.ts
var PART_BYTES = 64;

class UnreadMessages {
  maxBytes;
  changed;
  #parts = new Set;
  #bytes = 0;
  #end = null;
  constructor(clock, maxBytes) {
    this.maxBytes = maxBytes;
    this.changed = new ConditionVariable(clock);
  }
  get isFull() {
    return this.#bytes >= this.maxBytes;
  }
  get hasEnded() {
    return this.#end !== null;
  }
  add(part) {
    this.#parts.add(part);
    this.#bytes += bytesOf2(part);
    this.changed.wakeAll();
  }
  end(end) {
    this.#end ??= end;
    this.changed.wakeAll();
  }
  discard(end) {
    this.#parts.clear();
    this.#bytes = 0;
    this.#end = end;
    this.changed.wakeAll();
  }
  async take() {
    for (;; await this.changed.wait(Infinity)) {
      for (const part of this.#parts) {
        this.#parts.delete(part);
        this.#bytes -= bytesOf2(part);
        this.changed.wakeAll();
        return part;
      }
      if (this.#end === "complete")
        return null;
      if (this.#end !== null)
        throw this.#end.error;
    }
  }
}
function bytesOf2({ messages }) {
  return batchBytesOf(messages) + PART_BYTES;
}

// src/client/streams/stream-side.ts
var MAX_UNREAD_BYTES = { sender: 16 * 1024 * 1024, handler: 1024 * 1024 };
var KEPT_CODES = [
  "not_supported",
  "unauthenticated",
  "forbidden",
  "too_large",
  "invalid_argument"
];
var ENDED = new HedgerowError("canceled", "the stream has ended");

class StreamSide {
  calls;
  role;
  what;
  #over = new AbortController;
  #unread;
  #stall;
  #outgoing = null;
  #iterator = null;
  #isSendBlocked = false;
  #isOver = false;
  constructor(calls, role, what) {
    this.calls = calls;
    this.role = role;
    this.what = what;
    this.#unread = new UnreadMessages(calls.clock, MAX_UNREAD_BYTES[role]);
    this.#stall = new StallTimer(calls.clock, () => this.fail(unreadRepliesError(what)));
  }
  get signal() {
    return this.#over.signal;
  }
  start(id, maxMessageBytes, batchBytes) {
    const access = { calls: this.calls, id, signal: this.signal };
    const onFailure = (error) => this.fail(this.#cutError(HedgerowError.from(error)));
    this.#outgoing = new OutgoingMessages({
      access,
      what: this.role === "sender" ? "message" : "reply",
      maxMessageBytes,
      batchBytes,
      onLateMessage: () => warnOfLateMessage(this.calls.warner, this.what),
      onFailure,
      onBlockedChange: (isBlocked) => {
        this.#isSendBlocked = isBlocked;
        this.#checkStall();
      }
    });
    this.#readAll(access).catch(onFailure);
    onAbort(this.signal, () => IdleStreams.of(this.calls).leave(id));
    return this.#outgoing;
  }
  read(itemsOf) {
    const done = { done: true, value: undefined };
    const iterator = new ItemIterator(this.calls.clock, {
      next: async () => {
        const part = await this.#unread.take();
        if (part === null)
          return done;
        this.#checkStall();
        const items = itemsOf(part);
        const at = (i) => {
          this.#stall.noteRead();
          return items.at(i);
        };
        return { done: false, value: { length: items.length, at } };
      },
      return: async () => {
        this.#unread.discard("complete");
        if (this.role === "sender")
          this.finish();
        return done;
      }
    });
    this.#iterator = iterator;
    return iterator;
  }
  fail(error) {
    if (this.#isOver)
      return;
    this.#isOver = true;
    this.#unread.end({ error });
    this.#stall.update(false);
    this.#outgoing?.stop();
    this.#over.abort(error);
  }
  abort(error) {
    this.#unread.discard({ error });
    this.#iterator?.skipBatch();
    this.fail(error);
  }
  finish() {
    this.fail(ENDED);
  }
  async #readAll({ calls, id: stream, signal }) {
    const idle = IdleStreams.of(calls);
    let spentMs = 0;
    for (let sequence = 1n;!this.#unread.hasEnded; ) {
      if (this.#unread.isFull) {
        const isKeepAliveDue = await this.#waitForReader();
        if (isKeepAliveDue)
          await calls.call("readStream", { stream, sequence: 0n }, { signal });
        continue;
      }
      const response = await calls.call("readStream", { stream, sequence }, { signal, spentMs });
      if (!response.idle)
        idle.leave(stream);
      if (this.#unread.hasEnded)
        return;
      for (const part of response.parts)
        this.#unread.add(partOf(part));
      this.#checkStall();
      if (response.end)
        this.#onEnd(response.failure);
      else if (response.wantsReceipt && this.#unread.isFull)
        await calls.call("readStream", { stream, received: sequence }, { signal });
      spentMs = response.idle ? await idle.wait(stream, signal) : 0;
      sequence++;
    }
  }
  async #waitForReader() {
    const { clock } = this.calls;
    const dueAt = this.role === "sender" ? clock.now() + STREAM_WAIT_MS : Infinity;
    while (this.#unread.isFull && !this.#unread.hasEnded) {
      const remainingMs = dueAt - clock.now();
      if (remainingMs <= 0)
        return true;
      await this.#unread.changed.wait(remainingMs);
    }
    return false;
  }
  #onEnd(failure) {
    if (failure !== undefined) {
      this.fail(failureFromWire(failure));
      return;
    }
    this.#unread.end("complete");
    if (this.role === "sender")
      this.finish();
  }
  #checkStall() {
    if (this.role === "sender" && !this.#isOver)
      this.#stall.update(this.#isSendBlocked && this.#unread.isFull);
  }
  #cutError(cause) {
    if (KEPT_CODES.includes(cause.code))
      return cause;
    const message = `${this.what}: the stream was cut (${cause.message}): check which messages took effect`;
    return new HedgerowError("outcome_unknown", message, { cause });
  }
}
function partOf({ node, messages, failure }) {
  try {
    return {
      node,
      messages: new BatchItems(messages),
      failure: failure ? failureFromWire(failure) : null
    };
  } catch (cause) {
    throw new HedgerowError("internal", "a response has invalid offsets", { cause });
  }
}
function unreadRepliesError(what) {
  const problem = `over ${MAX_UNREAD_BYTES.sender / 2 ** 20} MiB of replies are unread`;
  return new HedgerowError("too_large", `${what}: ${problem}: read them while you send`);
}

// src/client/streams/client-streams.ts
class ClientStreams {
  calls;
  inFlight;
  timeoutMs;
  waits;
  #closing = new AbortController;
  constructor(calls, inFlight, timeoutMs, waits) {
    this.calls = calls;
    this.inFlight = inFlight;
    this.timeoutMs = timeoutMs;
    this.waits = waits;
  }
  toLeader(input, options = {}) {
    const acceptTimeout = durationFromMs6(Math.min(this.timeoutMs, MAX_STREAM_TIMEOUT_MS));
    const opening = { metadata: { ...options.metadata }, acceptTimeout };
    return this.#open("streamToLeader", opening, input, options).read(({ messages }) => messages);
  }
  toAll(input, options = {}) {
    const { metadata, skipSelf = false, onlySendTo } = options;
    if (onlySendTo?.length === 0) {
      holdInput(input)();
      return noReplies();
    }
    const members = { skipSelf, onlySendTo: [...onlySendTo ?? []] };
    const opening = { metadata: { ...metadata }, members };
    return this.#open("streamBroadcast", opening, input, options).read(repliesOf);
  }
  cancelAll(reason) {
    this.#closing.abort(reason);
  }
  #open(what, opening, input, options) {
    const side = new StreamSide(this.calls, "sender", what);
    const lifetime = new Operation(this.calls.clock, what, options, Infinity, this.#closing.signal);
    onAbort(side.signal, () => lifetime[disposeSymbol]());
    onAbort(side.signal, holdInput(input));
    const { signal: ended } = this.waits;
    const cancel = () => lifetime.cancel(ended.reason);
    if (ended.aborted)
      cancel();
    else
      onAbort(side.signal, onAbort(ended, cancel));
    this.#send(side, lifetime, opening, input).catch((error) => side.fail(error));
    return side;
  }
  async #send(side, lifetime, opening, input) {
    const { signal } = side;
    let isOpen = false;
    lifetime.onEnd((reason) => side.fail(isOpen ? interruptedError(lifetime.what, reason) : reason));
    const { stream, maxMessageBytes, batchBytes } = await this.calls.call("openStream", opening, {
      signal
    });
    if (signal.aborted)
      return this.#free(stream);
    isOpen = true;
    onAbort(signal, () => this.#free(stream));
    const outgoing = side.start(stream, maxMessageBytes, batchBytes);
    await outgoing.sendAll(input);
    outgoing.end();
  }
  #free(stream) {
    const closing = this.inFlight.run(() => this.calls.call("closeStream", { stream }));
    closing.catch(() => {});
  }
}
function repliesOf({ node, messages, failure }) {
  return {
    length: messages.length + (failure === null ? 0 : 1),
    at: (i) => failure !== null && i === messages.length ? { node, error: failure } : { node, data: messages.at(i) }
  };
}
async function* noReplies() {}

// src/client/transport/feed/client-feed.ts
import { create as create14 } from "@bufbuild/protobuf";

// src/client/transport/stream-freshness.ts
import { durationMs as durationMs10 } from "@bufbuild/protobuf/wkt";

// src/concurrency/callback-queue.ts
class CallbackQueue {
  #last = null;
  run(call) {
    const ended = (this.#last?.then(call) ?? call()).then(() => {
      if (this.#last === ended)
        this.#last = null;
    });
    this.#last = ended;
    return ended;
  }
}

// src/portable/keys/mirror-callbacks.ts
class MirrorCallbacks {
  options;
  logError;
  closed;
  backOff;
  #waiting = new Map;
  #failedKeys = new Set;
  #isNotifying = false;
  #reports = new CallbackQueue;
  constructor(options, logError, closed, backOff) {
    this.options = options;
    this.logError = logError;
    this.closed = closed;
    this.backOff = backOff;
  }
  notify(changes) {
    if (this.options.onChange === undefined)
      return;
    this.#merge(changes);
    if (!this.#isNotifying)
      this.#notifyWaiting();
  }
  report(error) {
    if (error.code !== "stopped")
      this.logError(error);
    return this.#reports.run(async () => {
      try {
        await this.options.onError?.(error);
      } catch (thrown) {
        this.logError(callbackError("onError", thrown));
      }
    });
  }
  #merge(changes) {
    for (const change of changes) {
      const { key, previous } = this.#waiting.get(change.key) ?? change;
      if (previous !== undefined || change.entry !== undefined)
        this.#waiting.set(key, { key, entry: change.entry, previous });
      else if (this.#failedKeys.has(key))
        this.#waiting.set(key, change);
      else
        this.#waiting.delete(key);
    }
  }
  #takeWaiting() {
    const changes = [...this.#waiting.values()];
    this.#waiting.clear();
    return changes;
  }
  async #notifyWaiting() {
    this.#isNotifying = true;
    for (let failures = 0;this.#waiting.size > 0 && !this.closed.aborted; ) {
      const changes = this.#takeWaiting();
      try {
        await this.options.onChange?.([...changes]);
        this.#failedKeys.clear();
        failures = 0;
      } catch (error) {
        for (const { key } of changes)
          this.#failedKeys.add(key);
        this.#merge([...changes, ...this.#takeWaiting()]);
        await this.report(callbackError("onChange", error));
        if (!await this.backOff(failures++))
          break;
      }
    }
    this.#isNotifying = false;
  }
}
function callbackError(name, cause) {
  return new HedgerowError("handler_failed", `mirror: ${name} failed: ${messageOf(cause)}`, {
    cause
  });
}

// src/portable/keys/mirror.ts
var MAX_LAG_MS = 5000;
var SYNC_TIMEOUT_MS = 30000;
var PAUSE_MS5 = { first: 100, longest: 5000 };
async function openMirror(source, options = {}) {
  const { background, timeoutMs, signal } = options;
  if (background)
    refuseWait("mirror", { timeoutMs, signal });
  const mirror = new WatchMirror(source, options);
  return background ? mirror.openInBackground() : await mirror.open();
}
function logMirrorError(logger, prefix, error) {
  const { stack } = thrownFields(error.code === "handler_failed" ? error.cause : null);
  logger.warn("a mirror has failed", { prefix, ...errorFields(error), ...stack && { stack } });
}

class WatchMirror {
  source;
  options;
  #entries = new Map;
  #pending = new Map;
  #isSnapshot = true;
  #cursor;
  #freshUntil = Infinity;
  #lagTimer = null;
  #error = null;
  #failures = new Set;
  #opening = null;
  #closed = new AbortController;
  #callbacks;
  #following = Promise.resolve();
  constructor(source, options) {
    this.source = source;
    this.options = options;
    this.#callbacks = new MirrorCallbacks(options, source.logError, this.#closed.signal, (failures) => this.#backOff(failures));
  }
  async open() {
    let __stack = [];
    try {
      const { clock } = this.source.runtime;
      const operation = __using(__stack, new Operation(clock, "mirror", this.options, SYNC_TIMEOUT_MS), 0);
      this.#opening = Promise.withResolvers();
      this.#following = this.#follow();
      try {
        await operation.race(this.#opening.promise);
        return this;
      } catch (error) {
        const cause = this.#error;
        await this.close();
        if (cause === null || !HedgerowError.is(error, "timeout"))
          throw error;
        throw new HedgerowError("timeout", `${error.message} (${cause.message})`, { cause });
      }
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  openInBackground() {
    this.#error = new HedgerowError("unavailable", "mirror: no copy has arrived yet: wait until it is synced");
    this.#following = this.#follow();
    return this;
  }
  get synced() {
    return !this.#closed.signal.aborted && this.error === null;
  }
  get error() {
    if (this.#error !== null || this.#freshUntil === Infinity)
      return this.#error;
    return this.source.runtime.clock.now() < this.#freshUntil ? null : lagError();
  }
  close() {
    this.#closed.abort();
    this.#setFreshUntil(Infinity);
    this.#error = null;
    return this.#following;
  }
  [Symbol.asyncDispose]() {
    return this.close();
  }
  get size() {
    return this.#entries.size;
  }
  get(key) {
    return this.#entries.get(key);
  }
  has(key) {
    return this.#entries.has(key);
  }
  keys() {
    return this.#entries.keys();
  }
  values() {
    return this.#entries.values();
  }
  entries() {
    return this.#entries.entries();
  }
  [Symbol.iterator]() {
    return this.#entries.entries();
  }
  forEach(visit, self) {
    for (const [key, entry] of this.#entries)
      visit.call(self, entry, key, this);
  }
  async #follow() {
    const { signal } = this.#closed;
    const onOutage = (error) => this.#fail(error);
    for (let failures = 0;!signal.aborted; failures++) {
      try {
        for await (const batch of this.source.watch(this.#cursor, signal, onOutage)) {
          if (signal.aborted)
            return;
          this.#receive(batch);
          if (batch.synced)
            failures = 0;
        }
      } catch (error) {
        if (signal.aborted || !this.#recover(HedgerowError.from(error)))
          return;
      }
      await this.#backOff(failures);
    }
  }
  async #backOff(earlierFailures) {
    const { runtime, shutdown } = this.source;
    const ended = anySignal(this.#closed.signal, shutdown);
    await sleepWithBackoff(runtime, earlierFailures, PAUSE_MS5, ended.signal).catch(() => {});
    ended.leave();
    return !ended.signal.aborted;
  }
  #receive({ entries, cursor, synced, error, freshUntil = Infinity }) {
    for (const entry of entries) {
      if (entry.deleted && !this.#entries.has(entry.key))
        this.#pending.delete(entry.key);
      else
        this.#pending.set(entry.key, entry);
    }
    this.#cursor = cursor;
    if (error !== undefined)
      this.#fail(error);
    const now = this.source.runtime.clock.now();
    if (!synced) {
      if (this.#error === null && this.#opening === null && now + MAX_LAG_MS < this.#freshUntil)
        this.#setFreshUntil(now + MAX_LAG_MS);
      return;
    }
    const changes = this.#applyPending();
    if (this.#error === null || freshUntil - now >= MAX_LAG_MS / 2) {
      this.#error = null;
      this.#failures.clear();
      this.#setFreshUntil(freshUntil);
    }
    if (this.#opening !== null)
      this.#opening.resolve();
    else
      this.#callbacks.notify(changes);
    this.#opening = null;
  }
  #setFreshUntil(time) {
    const { clock } = this.source.runtime;
    this.#freshUntil = time;
    this.#lagTimer?.cancel();
    if (time === Infinity)
      return;
    this.#lagTimer = clock.schedule(Math.max(0, time - clock.now()), () => this.#fail(lagError()));
  }
  #applyPending() {
    const changes = [];
    const apply = (key, entry) => {
      const previous = this.#entries.get(key);
      if (entry?.timestamp === previous?.timestamp && entry?.id === previous?.id)
        return;
      if (entry === undefined)
        this.#entries.delete(key);
      else
        this.#entries.set(key, entry);
      changes.push({ key, entry, previous });
    };
    if (this.#isSnapshot) {
      for (const key of this.#entries.keys())
        if (!this.#pending.has(key))
          apply(key, undefined);
    }
    for (const [key, entry] of this.#pending)
      apply(key, entry.deleted ? undefined : entry);
    this.#pending.clear();
    this.#isSnapshot = false;
    return changes;
  }
  #recover(error) {
    this.#fail(error);
    if (error.code === "expired") {
      this.#cursor = undefined;
      this.#pending.clear();
      this.#isSnapshot = true;
      return true;
    }
    this.#opening?.reject(error);
    return this.#opening === null && error.code !== "stopped" && !this.source.shutdown.aborted;
  }
  #fail(error) {
    this.#setFreshUntil(Infinity);
    this.#error = error;
    if (this.#failures.has(error.code))
      return;
    this.#failures.add(error.code);
    if (this.#opening === null)
      this.#callbacks.report(error);
    else if (error.code === "overloaded")
      this.source.logError(error);
  }
}
function lagError() {
  const problem = `mirror: the copy may be more than ${MAX_LAG_MS / 1000} s old`;
  const fix = "check the node, the network and this process's event loop, or write less to the prefix";
  return new HedgerowError("unavailable", `${problem}: ${fix}`);
}

// src/client/transport/stream-freshness.ts
var MAX_CLOCK_RATE = 1.01;
var MAX_BASELINE_AGE_MS = 1e5;

class StreamFreshness {
  clock;
  backlogMs = 0;
  #last = null;
  constructor(clock) {
    this.clock = clock;
  }
  begin() {
    this.#last = { elapsedMs: 0, sentAt: this.clock.now() };
  }
  restart() {
    this.#last = null;
  }
  freshUntil(elapsed) {
    const now = this.clock.now();
    if (elapsed === undefined)
      return now + MAX_LAG_MS;
    const elapsedMs = durationMs10(elapsed);
    const last = this.#last;
    const sinceMs = last === null ? Infinity : elapsedMs - last.elapsedMs;
    const latest = sinceMs > MAX_BASELINE_AGE_MS ? now - this.backlogMs : now;
    const sentAt = Math.min(latest, (last?.sentAt ?? now) + sinceMs * MAX_CLOCK_RATE);
    this.#last = { elapsedMs, sentAt };
    return sentAt + MAX_LAG_MS;
  }
}

// src/client/transport/feed/feed-requests.ts
import { create as create13 } from "@bufbuild/protobuf";
var { watchFeed, changeFeed } = HedgerowService.method;

class FeedRequestFailure {
  kind;
  error;
  constructor(kind, error) {
    this.kind = kind;
    this.error = error;
  }
}
async function* readFeed(connection, clock, add, operation, onHeader) {
  const observer = new StatusObserver(withIdleTimeout(connection.http, clock));
  let received = "no stream";
  try {
    const request = create13(watchFeed.input, { add });
    const observed = { ...connection, http: observer.http };
    const { header, body } = await openPlainStream(observed, watchFeed, request, operation.signal);
    received = "stream";
    onHeader(header);
    for await (const frame of messagesOf(body, { parse: parseFrame })) {
      received = "responses";
      yield frame;
    }
  } catch (thrown) {
    const error = failureOf(thrown);
    if (received === "no stream")
      throw observer.failureWith(error);
    const isRefused = received === "stream" && isRefusalInStream(thrown, error);
    throw new FeedRequestFailure(isRefused ? "refused" : "failed", error);
  }
}
async function sendFeedChange(connection, change, attempt) {
  const observer = new StatusObserver(connection.http);
  try {
    const request = codecOf(changeFeed).request.serialize(create13(changeFeed.input, change));
    await plainCall({ ...connection, http: observer.http }, changeFeed, request, attempt);
  } catch (thrown) {
    throw observer.failureWith(failureOf(thrown));
  }
}
function parseFrame(bytes) {
  const own = bytes.length === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes);
  const response = codecOf(watchFeed).response.parse(own);
  return { response, encodedBytes: bytes.length };
}

class StatusObserver {
  send;
  #status = 0;
  #isFromNode = false;
  constructor(send) {
    this.send = send;
  }
  http = async (request, isStreamed) => {
    const response = await this.send(request, isStreamed);
    const { status, header } = response;
    this.#status = status;
    if (status === 200) {
      this.#isFromNode = header.get("content-type")?.startsWith("application/proto") === true;
      return response;
    }
    const body = await bytesOf(response.body);
    this.#isFromNode = nodeErrorFrom(header, body) !== null;
    return { ...response, body: onlyChunk(body) };
  };
  failureWith(error) {
    const status = this.#status;
    if (isRefusingStatus(status) && !(this.#isFromNode && error.code === "unauthenticated"))
      return new FeedRequestFailure("refused", error);
    const isPage = isPageStatus(status) && !this.#isFromNode;
    return new FeedRequestFailure(isPage ? "page" : "failed", error);
  }
}

// src/client/transport/feed/item-stream.ts
class ItemStream {
  feed;
  wire;
  maxUnreadBytes;
  operation;
  addedAt = null;
  #unread = [];
  #unreadBytes = 0;
  #consumer = null;
  #end = null;
  constructor(feed, wire, maxUnreadBytes, operation) {
    this.feed = feed;
    this.wire = wire;
    this.maxUnreadBytes = maxUnreadBytes;
    this.operation = operation;
  }
  get header() {
    return this.feed.header;
  }
  get freshness() {
    return this.feed.freshness;
  }
  get oldestUnread() {
    return this.#unread[0];
  }
  next() {
    const response = this.#unread.shift();
    if (response !== undefined) {
      this.#unreadBytes -= response.bytes;
      this.feed.unread.release(response);
      return response.message;
    }
    if (this.#end !== null)
      return this.#end === "reopen" ? "reopen" : Promise.reject(this.#end);
    this.#consumer = Promise.withResolvers();
    return this.#consumer.promise;
  }
  receive(response, isPartial) {
    const consumer = this.#consumer;
    if (consumer !== null) {
      this.#consumer = null;
      consumer.resolve(response.message);
      return;
    }
    this.#unread.push(response);
    this.#unreadBytes += response.bytes;
    this.feed.unread.hold(response, this);
    if (this.#unreadBytes > this.maxUnreadBytes && !isPartial)
      this.end("reopen");
  }
  end(end) {
    if (this.#end !== null)
      return;
    this.#end = end;
    this.feed.remove(this);
    if (end === "reopen")
      this.#consumer?.resolve(end);
    else
      this.#consumer?.reject(end);
    this.#consumer = null;
  }
  abort(end) {
    for (const response of this.#unread)
      this.feed.unread.release(response);
    this.#unread = [];
    this.#unreadBytes = 0;
    this.end(end);
    this.#end = end;
  }
  dropUnread() {
    this.abort("reopen");
  }
  avoidFeed() {
    this.feed.avoid();
  }
  close() {
    this.abort("reopen");
    this.operation[disposeSymbol]();
  }
}

// src/client/transport/feed/pending-changes.ts
var MAX_ADDS = 1000;
var MAX_REMOVALS = 1e4;
var MAX_CHANGE_BYTES = 256 * 1024;
var REQUEST_OVERHEAD_BYTES = 1024;
var ADD_OVERHEAD_BYTES = 16;
var REMOVAL_BYTES = 5;

class PendingChanges {
  #adds = new Map;
  #removals = [];
  get isEmpty() {
    return this.#adds.size === 0 && this.#removals.length === 0;
  }
  add(item, requestBytes) {
    this.#adds.set(item.id, { item, bytes: requestBytes + ADD_OVERHEAD_BYTES });
  }
  remove(id) {
    if (!this.#adds.delete(id))
      this.#removals.push(id);
  }
  take() {
    const remove = this.#removals.splice(0, MAX_REMOVALS);
    const add = [];
    let freeBytes = MAX_CHANGE_BYTES - REQUEST_OVERHEAD_BYTES - remove.length * REMOVAL_BYTES;
    for (const { item, bytes } of this.#adds.values()) {
      freeBytes -= bytes;
      if (add.length === MAX_ADDS || freeBytes < 0)
        break;
      add.push(item);
      this.#adds.delete(item.id);
    }
    return { add, remove };
  }
}

// src/client/transport/feed/unread-responses.ts
var READER_BYTES = 16;

class UnreadResponse {
  message;
  bytes;
  readers = [];
  waiting = 0;
  countedBytes = 0;
  older = null;
  newer = null;
  constructor(message, bytes) {
    this.message = message;
    this.bytes = bytes;
  }
}

class UnreadResponses {
  maxBytes;
  #oldest = null;
  #newest = null;
  #bytes = 0;
  constructor(maxBytes) {
    this.maxBytes = maxBytes;
  }
  hold(response, reader) {
    const isFirst = response.waiting++ === 0;
    if (isFirst)
      this.#append(response);
    const bytes = READER_BYTES + (isFirst ? response.bytes : 0);
    response.readers.push(reader);
    response.countedBytes += bytes;
    this.#bytes += bytes;
  }
  release(response) {
    if (--response.waiting > 0)
      return;
    const { older, newer } = response;
    if (older === null)
      this.#oldest = newer;
    else
      older.newer = newer;
    if (newer === null)
      this.#newest = older;
    else
      newer.older = older;
    this.#bytes -= response.countedBytes;
  }
  dropOldest() {
    while (this.#bytes > this.maxBytes) {
      const oldest = this.#oldest;
      for (const reader of oldest.readers)
        if (reader.oldestUnread === oldest)
          reader.dropUnread();
    }
  }
  #append(response) {
    response.older = this.#newest;
    if (this.#newest === null)
      this.#oldest = response;
    else
      this.#newest.newer = response;
    this.#newest = response;
  }
}

// src/client/transport/feed/client-feed.ts
var RESPONSE_OVERHEAD_BYTES = 256;
var MESSAGE_OVERHEAD_BYTES = 64;
var TICK_BYTES = 256 * 1024;
var ITEMS_PER_TICK = 500;
var QUIET_ITEM_MS = 8000;
var MAX_UNOPENED_ITEMS = 1000;
var RESUME_TOKEN_WAIT_MS = 1000;
var MAX_ITEM_ID = 2 ** 32 - 1;

class ClientFeed {
  options;
  header = new Headers;
  unread;
  #state = { kind: "opening" };
  #lastId = 0;
  #lastOpenedId = 0;
  #items = new Map;
  #changes = new PendingChanges;
  #quiet = new Map;
  #heartbeatAt = Number.POSITIVE_INFINITY;
  #stream;
  #freshness;
  #hasJumped;
  constructor(options) {
    this.options = options;
    this.unread = options.unread;
    this.#stream = new Operation(options.clock, "WatchFeed", {}, Infinity);
    this.#freshness = new StreamFreshness(options.clock);
    this.#hasJumped = jumpDetector(options.clock);
    this.#read();
  }
  get freshness() {
    if (this.#hasJumped()) {
      this.#hasJumped = jumpDetector(this.options.clock);
      this.#freshness.restart();
    }
    return this.#freshness;
  }
  add(request, requestBytes, maxUnreadBytes, operation) {
    const wire = create14(FeedItemSchema, { id: ++this.#lastId, request });
    const item = new ItemStream(this, wire, maxUnreadBytes, operation);
    this.#items.set(wire.id, item);
    this.#changes.add(wire, requestBytes);
    operation.onEnd((reason) => item.abort(reason));
    if (wire.id === MAX_ITEM_ID)
      this.#end("reopen");
    else
      this.#changeSoon();
    return item;
  }
  remove(item) {
    if (!this.#forget(item) || this.#hasEnded)
      return;
    this.#changes.remove(item.wire.id);
    this.#changeSoon();
  }
  avoid() {
    this.options.onAvoided();
  }
  get #hasEnded() {
    return this.#state.kind === "ended";
  }
  #forget(item) {
    if (!this.#items.delete(item.wire.id))
      return false;
    this.#quiet.delete(item);
    if (this.#items.size === 0)
      this.#end("reopen");
    return true;
  }
  async #read() {
    const { clock, connection, delayMs } = this.options;
    await (delayMs > 0 ? sleep(clock, delayMs) : null);
    if (this.#hasEnded)
      return;
    const onHeader = (header) => {
      this.header = header;
    };
    const frames = readFeed(connection, clock, this.#changes.take().add, this.#stream, onHeader);
    try {
      let tickBytes = 0;
      for await (const frame of frames) {
        if (this.#hasEnded)
          return;
        tickBytes += this.#receive(frame);
        const { event, ids } = frame.response;
        const isHeartbeat = event.case === undefined && ids.length === 0;
        if (this.#quiet.size > 0) {
          const until = isHeartbeat ? Infinity : clock.now();
          if (until >= this.#heartbeatAt)
            await this.#passHeartbeats(until);
        }
        if (tickBytes < TICK_BYTES)
          continue;
        tickBytes = 0;
        await new Promise((resolve) => afterTick(resolve));
      }
      throw new FeedRequestFailure("failed", endedFeedError());
    } catch (thrown) {
      this.#fail(this.#state.kind === "opening" ? "opening" : "reading", thrown);
    }
  }
  #receive({ response: { ids, event }, encodedBytes }) {
    switch (event.case) {
      case undefined:
        return 0;
      case "feed":
        this.#open(event.value);
        return 0;
      case "opened":
        this.#measureBacklog(ids);
        this.#expectResponses(this.#itemsOf(ids));
        return 0;
      case "failure":
        this.#endItems(ids, itemError(event.value));
        return 0;
      default: {
        const bytes = encodedBytes - bytesOfIds(ids) + overheadOf(event);
        this.#deliver(ids, event, bytes);
        return bytes;
      }
    }
  }
  #open(id) {
    if (this.#state.kind !== "opening")
      return;
    this.#state = { kind: "idle", id };
    this.#freshness.begin();
    this.options.onSuccess("opening");
    this.#changeSoon();
  }
  #itemsOf(ids) {
    return ids.flatMap((id) => this.#items.get(id) ?? []);
  }
  #markAdded(add) {
    const now = this.options.clock.now();
    for (const { id } of add) {
      const item = this.#items.get(id);
      if (item !== undefined && id - this.#lastOpenedId <= MAX_UNOPENED_ITEMS)
        item.addedAt = now;
    }
  }
  #measureBacklog(openedIds) {
    const now = this.options.clock.now();
    for (const id of openedIds) {
      this.#lastOpenedId = Math.max(this.#lastOpenedId, id);
      const item = this.#items.get(id);
      if (item !== undefined)
        this.#freshness.backlogMs = now - (item.addedAt ?? now);
    }
  }
  #expectResponses(items) {
    const heartbeatAt = this.options.clock.now() + QUIET_ITEM_MS;
    if (this.#quiet.size === 0)
      this.#heartbeatAt = heartbeatAt;
    for (const item of items) {
      const { case: kind, value } = item.wire.request;
      if (kind === "log" || kind === "prefix" && !value.timed)
        this.#quiet.set(item, heartbeatAt);
    }
  }
  #deliver(ids, event, bytes) {
    const response = new UnreadResponse(event.value, bytes);
    const isPartial = event.case === "prefix" && event.value.partial;
    for (const id of ids) {
      const item = this.#items.get(id);
      if (item?.wire.request.case !== event.case)
        continue;
      this.#quiet.delete(item);
      item.receive(response, isPartial);
    }
    this.unread.dropOldest();
  }
  async #passHeartbeats(until) {
    let passed = 0;
    for (const [item, heartbeatAt] of this.#quiet) {
      this.#heartbeatAt = heartbeatAt;
      if (heartbeatAt > until)
        return;
      this.#quiet.delete(item);
      item.receive(new UnreadResponse(heartbeatOf(item.wire), RESPONSE_OVERHEAD_BYTES), false);
      if (++passed % ITEMS_PER_TICK === 0)
        await sleep(this.options.clock, 0);
    }
  }
  #endItems(ids, error) {
    const items = this.#itemsOf(ids);
    for (const item of items)
      this.#forget(item);
    if (items.length > 0 && error.code === "unavailable")
      this.avoid();
    this.#endInBatches(items, error);
  }
  #changeSoon() {
    const state = this.#state;
    if (state.kind !== "idle" || this.#changes.isEmpty)
      return;
    this.#state = { kind: "changing", id: state.id };
    this.#sendChanges(state.id);
  }
  async #sendChanges(id) {
    const { clock, connection, timeoutMs, onSuccess } = this.options;
    const { signal } = this.#stream;
    await null;
    while (!this.#hasEnded && !this.#changes.isEmpty) {
      var _hasErr = 0;
      let __stack = [];
      try {
        const attempt = __using(__stack, new Operation(clock, "ChangeFeed", { signal }, timeoutMs), 0);
        const change = { feed: id, ...this.#changes.take() };
        try {
          await sendFeedChange(connection, change, attempt);
        } catch (thrown) {
          if (this.#mayGetResumeTokens(thrown))
            await sleep(clock, RESUME_TOKEN_WAIT_MS, signal).catch(() => {});
          return this.#fail("changing", thrown);
        }
        this.#markAdded(change.add);
        onSuccess("changing");
      } catch (_catch) {
        var _err = _catch, _hasErr = 1;
      } finally {
        __callDispose(__stack, _err, _hasErr);
      }
    }
    if (!this.#hasEnded)
      this.#state = { kind: "idle", id };
  }
  #mayGetResumeTokens(thrown) {
    if (!(thrown instanceof FeedRequestFailure) || thrown.kind === "refused")
      return false;
    if (!mayRepeat(thrown.error, "read"))
      return false;
    return [...this.#items.values()].some(({ wire }) => wire.request.case === "topic" && wire.id <= this.#lastOpenedId);
  }
  #fail(step, thrown) {
    if (this.#hasEnded)
      return;
    const failure = thrown instanceof FeedRequestFailure ? thrown : new FeedRequestFailure("failed", HedgerowError.from(thrown));
    this.#end(this.options.onFailure(step, failure, this.#items.size));
  }
  async #end(end) {
    if (this.#hasEnded)
      return;
    this.#state = { kind: "ended" };
    this.#quiet.clear();
    this.#stream.abandon();
    this.options.onEnd();
    await this.#endInBatches([...this.#items.values()], end);
  }
  async #endInBatches(items, end) {
    for (const [index, item] of items.entries()) {
      if (index > 0 && index % ITEMS_PER_TICK === 0)
        await sleep(this.options.clock, 0);
      item.end(end);
    }
  }
}
function overheadOf({ case: kind, value }) {
  if (kind === "topic")
    return RESPONSE_OVERHEAD_BYTES + MESSAGE_OVERHEAD_BYTES * value.data.length;
  return RESPONSE_OVERHEAD_BYTES * (1 + (kind === "prefix" ? value.entries.length : 1));
}
function heartbeatOf({ request }) {
  return request.case === "prefix" ? create14(WatchPrefixResponseSchema, { cursor: request.value.cursor }) : create14(WatchLogResponseSchema);
}
function bytesOfIds(ids) {
  let bytes = 0;
  for (const id of ids)
    bytes += Math.ceil((32 - Math.clz32(id)) / 7);
  return bytes;
}
function itemError({ message, detail }) {
  const code = detail && isErrorCode(detail.code) ? detail.code : "outcome_unknown";
  return errorFromDetail({ status: ERROR_CODES[code].connect, message, detail });
}
function endedFeedError() {
  return new HedgerowError("outcome_unknown", "the feed has ended early: check the node");
}

// src/client/transport/feed/client-feeds.ts
var UNREAD_BYTES = {
  watch: 1024 * 1024,
  subscription: 4 * 1024 * 1024,
  client: 24 * 1024 * 1024
};
var MAX_ITEM_BYTES = 64 * 1024;
var FEED_REFUSED_MS = 60000;
var MAX_FAILED_CHANGES = 3;
var MANY_FAILED_ITEMS = 100;
var FEED_PAUSE_MS = 100;

class AddressFeeds {
  open = new Map;
  avoided = new Map;
  singleStreamsUntil = Number.NEGATIVE_INFINITY;
  hasServed = false;
  failedChanges = 0;
  failedItems = 0;
  failedAt = Number.NEGATIVE_INFINITY;
  avoid(authorization, feed) {
    if (this.open.get(authorization) !== feed)
      return;
    this.open.delete(authorization);
    if (!this.avoided.has(authorization))
      this.avoided.set(authorization, feed);
  }
  forget(authorization, feed) {
    for (const feeds of [this.open, this.avoided])
      if (feeds.get(authorization) === feed)
        feeds.delete(authorization);
  }
}

class ClientFeeds {
  options;
  #byUrl = new Map;
  #limits;
  #unread;
  constructor(options) {
    this.options = options;
    this.#limits = options.limits ?? UNREAD_BYTES;
    this.#unread = new UnreadResponses(this.#limits.client);
  }
  carries(url, requestBytes) {
    const { singleStreamsUntil } = this.#addressOf(url);
    return requestBytes <= MAX_ITEM_BYTES && this.options.clock.now() >= singleStreamsUntil;
  }
  add(connection, authorization, request, requestBytes, operation) {
    const { watch, subscription } = this.#limits;
    const isTopic = request.case === "topic";
    const avoided = isTopic ? this.#addressOf(connection.url).avoided.get(authorization) : null;
    const feed = avoided ?? this.#feedOf(connection, authorization);
    return feed.add(request, requestBytes, isTopic ? subscription : watch, operation);
  }
  #addressOf(url) {
    const address = this.#byUrl.get(url) ?? new AddressFeeds;
    this.#byUrl.set(url, address);
    return address;
  }
  #feedOf(connection, authorization) {
    const { clock, timeoutMs } = this.options;
    const address = this.#addressOf(connection.url);
    const open = address.open.get(authorization);
    if (open !== undefined)
      return open;
    const mustPause = address.failedItems >= MANY_FAILED_ITEMS;
    const feed = new ClientFeed({
      clock,
      connection: withAuthorization(connection, authorization),
      timeoutMs,
      delayMs: mustPause ? address.failedAt + FEED_PAUSE_MS - clock.now() : 0,
      unread: this.#unread,
      onSuccess(step) {
        address.hasServed = true;
        address.failedItems = 0;
        if (step === "changing")
          address.failedChanges = 0;
      },
      onFailure: (step, failure, items) => this.#handleFailure(connection.url, step, failure, items),
      onAvoided: () => address.avoid(authorization, feed),
      onEnd: () => address.forget(authorization, feed)
    });
    address.open.set(authorization, feed);
    return feed;
  }
  #handleFailure(url, step, failure, items) {
    const { clock, logger, addresses } = this.options;
    const address = this.#addressOf(url);
    const { error } = failure;
    const hasLostRoute = step === "opening" && address.hasServed && lacksRoute(error);
    const kind = hasLostRoute ? "failed" : failure.kind;
    const givesUp = step === "changing" && ++address.failedChanges >= MAX_FAILED_CHANGES;
    if (step === "changing" && error.code === "unauthenticated" && !givesUp)
      return "reopen";
    if (givesUp || kind !== "failed")
      this.#useSingleStreams(url, error);
    if (givesUp || kind === "refused")
      return "reopen";
    if (hasLostRoute || mayRepeat(error, "read"))
      addresses.leave(url, error);
    if (step === "opening") {
      address.failedItems += items;
      address.failedAt = clock.now();
    } else {
      const fields = { address: shownUrl(url), items, ...errorFields(error) };
      logger.info("the feed of watches and subscriptions has broken", fields);
    }
    return error;
  }
  #useSingleStreams(url, error) {
    const { clock, logger } = this.options;
    const address = this.#addressOf(url);
    address.singleStreamsUntil = clock.now() + FEED_REFUSED_MS;
    address.failedChanges = 0;
    const fields = { address: shownUrl(url), ...errorFields(error) };
    logger.warn("an address does not serve feeds: each watch gets its own stream", fields);
  }
}

// src/client/transport/topic-publisher.ts
var MAX_QUEUED_BYTES = 16 * 1024 * 1024;
var QUEUED_OVERHEAD_BYTES = 64;

class TopicPublisher {
  options;
  #id;
  #sequence = 1n;
  #queue = new Set;
  #queuedBytes = 0;
  #current = null;
  #deadlines;
  #sender = null;
  constructor(options) {
    this.options = options;
    this.#id = options.runtime.random.id();
    this.#deadlines = new Deadlines(options.runtime.clock);
  }
  publish(topic, data, options = {}) {
    const { runtime, timeoutMs, authorization } = this.options;
    const operation = new Operation(runtime.clock, "publish", options, timeoutMs);
    const bytes = utf8Length(topic) + data.length + QUEUED_OVERHEAD_BYTES;
    if (options.signal?.aborted)
      operation.check();
    if (this.#queuedBytes + bytes > MAX_QUEUED_BYTES)
      throw fullQueueError();
    const end = () => this.#end(call, this.#interruptionOf(call));
    const call = {
      message: { $typeName: "hedgerow.v1.TopicMessage", topic, data },
      bytes,
      operation,
      result: Promise.withResolvers(),
      deadline: operation.deadline,
      expire: end,
      unfollow: options.signal && onAbort(options.signal, end),
      token: null
    };
    this.#queue.add(call);
    this.#queuedBytes += bytes;
    this.#deadlines.add(call);
    authorization().then((authorization) => {
      call.token = { authorization };
      this.#sendIfFree();
    }, (error) => this.#end(call, HedgerowError.from(error)));
    return call.result.promise;
  }
  #sendIfFree() {
    if (this.#current !== null)
      return;
    this.#current = "collecting";
    const calls = this.#take();
    this.#current = null;
    if (calls.size === 0)
      return;
    this.#current = { calls, sent: [], state: "unsent" };
    this.#send(this.#current);
  }
  #take() {
    const now = this.options.runtime.clock.now();
    const calls = new Set;
    let bytes = 0;
    let first = null;
    for (const call of this.#queue) {
      if (call.deadline <= now) {
        call.expire();
        continue;
      }
      const { token } = call;
      first ??= token;
      bytes += call.bytes;
      if (token === null || token.authorization !== first?.authorization)
        break;
      if (calls.size === MAX_PUBLISH_MESSAGES || bytes > MAX_PUBLISH_BYTES)
        break;
      this.#dequeue(call);
      calls.add(call);
    }
    return calls;
  }
  async #send(request) {
    const calls = [...request.calls];
    const deadline = Math.max(...calls.map((call) => call.deadline));
    const sender = this.#senderWith(calls[0]?.token?.authorization);
    let failure;
    do {
      try {
        await sender.publish(() => this.#beginAttempt(request), deadline);
        failure = null;
      } catch (error) {
        failure = HedgerowError.from(error);
      }
    } while (failure !== null && this.#endForbidden(request, failure));
    if (request.state === "in flight" && (failure === null || mayBeDone(failure)))
      this.#sequence++;
    for (const call of request.calls)
      this.#end(call, failure);
    this.#current = "collecting";
    const sendNext = () => {
      this.#current = null;
      this.#sendIfFree();
    };
    if (calls.length > 1)
      afterTick(sendNext);
    else
      sendNext();
  }
  #endForbidden(request, failure) {
    if (failure.code !== "forbidden")
      return false;
    if (!request.sent.some(({ topic }) => topic === failure.key))
      return false;
    for (const call of request.calls) {
      if (call.message.topic === failure.key)
        this.#end(call, failure);
    }
    request.state = "unsent";
    return request.calls.size > 0;
  }
  #beginAttempt(request) {
    if (request.calls.size === 0)
      throw new NotSent(new HedgerowError("canceled", "publish: no caller waits any more"));
    request.state = "in flight";
    const messages = Array.from(request.calls, ({ message }) => message);
    request.sent = messages;
    const $typeName = "hedgerow.v1.PublishRequest";
    return { $typeName, publisher: this.#id, sequence: this.#sequence, messages };
  }
  #senderWith(authorization) {
    if (this.#sender !== null && this.#sender.authorization === authorization)
      return this.#sender.calls;
    const calls = this.options.calls.with({
      graceMs: 0,
      headers: async () => headersWith(authorization),
      onRetry: (error) => {
        this.#current.state = error;
      }
    });
    this.#sender = { authorization, calls };
    return calls;
  }
  #interruptionOf(call) {
    const { operation } = call;
    const reason = operation.ended;
    const request = this.#queue.has(call) ? null : this.#current;
    if (request?.state === "in flight")
      return interruptedError("publish", reason);
    return operation.callerSignal?.aborted ? reason : unsentError2(request, operation.timeoutMs);
  }
  #end(call, failure) {
    this.#deadlines.delete(call);
    call.unfollow?.();
    if (failure === null)
      call.result.resolve();
    else
      call.result.reject(failure);
    if (this.#dequeue(call))
      this.#sendIfFree();
    else if (typeof this.#current === "object")
      this.#current?.calls.delete(call);
  }
  #dequeue(call) {
    const wasQueued = this.#queue.delete(call);
    if (wasQueued)
      this.#queuedBytes -= call.bytes;
    return wasQueued;
  }
}
function mayBeDone(error) {
  return isOutcomeUnknownToClient(error) || error.code === "internal";
}
function unsentError2(request, timeoutMs) {
  if (typeof request?.state === "object")
    return request.state;
  const problem = `publish: not sent within ${Math.round(timeoutMs)} ms`;
  return new HedgerowError("overloaded", `${problem}: check the node, or publish less at once`);
}
function fullQueueError() {
  const problem = `publish: ${MAX_QUEUED_BYTES / 2 ** 20} MiB of messages are waiting to be sent`;
  return new HedgerowError("overloaded", `${problem}: await earlier calls, or publish less`);
}

// src/client/transport/transfer-calls.ts
var RECORDS_TIMEOUT_MS = 30000;
var CLOSE_STREAM_TIMEOUT_MS = 2000;
var MIN_READ_TIMEOUT_MS = 1000;
var TIMEOUTS = {
  spillOpen: (ms) => ms,
  spillFind: (ms) => ms,
  spillAppend: (ms, isDefault) => isDefault ? RECORDS_TIMEOUT_MS : ms,
  spillFetch: (ms, isDefault) => isDefault ? RECORDS_TIMEOUT_MS : ms,
  spillFree: (ms) => ms,
  openStream: (ms) => ms,
  writeStream: (ms) => ms + STREAM_WAIT_MS,
  readStream: (ms) => ms + STREAM_WAIT_MS,
  awaitStreams: (ms) => ms + STREAM_WAIT_MS,
  closeStream: (ms) => Math.min(ms, CLOSE_STREAM_TIMEOUT_MS)
};
function transferCallsOf(options) {
  const { calls, warner, shutdown, hasDefaultTimeout } = options;
  const { clock, random } = calls.runtime;
  const recordCalls = calls.with({ retriesOverloaded: false });
  const callBy = async (by, name, request, { spentMs = 0, ...given } = {}) => {
    if (shutdown.aborted)
      return await rejectAfterTick(clock, shutdown.reason);
    const method = HedgerowService.method[name];
    const minMs = Math.min(options.timeoutMs, MIN_READ_TIMEOUT_MS);
    const leftMs = Math.max(minMs, Math.ceil(options.timeoutMs - spentMs));
    const timeoutMs = TIMEOUTS[name](leftMs, hasDefaultTimeout);
    try {
      return await by.unary(method, request, { timeoutMs, ...given });
    } catch (error) {
      throw withFix(error);
    }
  };
  const moveRecords = async (name, request, given) => {
    for (let refusals = 0;; refusals++) {
      try {
        return await callBy(recordCalls, name, request, given);
      } catch (error) {
        if (!HedgerowError.is(error, "overloaded"))
          throw error;
        await callBy(calls, "spillFind", { store: request.handle }, given).catch(() => {});
        const { signal, leave } = anySignal(given?.signal ?? shutdown, shutdown);
        const pauseMs = retryPauseMs(random, options.nodes, refusals, error);
        await sleep(clock, pauseMs, signal).catch(() => {});
        leave();
      }
    }
  };
  return {
    clock,
    warner,
    shutdown,
    call: (name, request, given) => name === "spillAppend" || name === "spillFetch" ? moveRecords(name, request, given) : callBy(calls, name, request, given)
  };
}

// src/client/cluster/client-messages.ts
import { durationFromMs as durationFromMs7 } from "@bufbuild/protobuf/wkt";
var utf84 = new TextEncoder;

class ClientMessages {
  options;
  constructor(options) {
    this.options = options;
  }
  async send(data, options) {
    return (await this.options.client.send({ data: bytesOf3(data) }, callOf(options))).data;
  }
  async sendToOwner(key, data, options) {
    const request = { key, data: bytesOf3(data), callers: this.options.callers() };
    const { client } = this.options;
    const callId = callIdOf(options);
    if (callId === undefined)
      return (await client.sendToOwner(request, callOf(options))).data;
    const once = { ...request, id: callId.id, idTtl: durationFromMs7(callId.ttlMs) };
    return (await client.sendToOwnerOnce(once, callOf(options))).data;
  }
  async broadcast(data, options) {
    const replies = [];
    for await (const reply of this.broadcastStream(data, options))
      replies.push(reply);
    return replies;
  }
  async* broadcastStream(data, options = {}) {
    const { skipSelf = false, onlySendTo, signal, timeoutMs = this.options.timeoutMs } = options;
    if (onlySendTo?.length === 0)
      return;
    const request = { data: bytesOf3(data), skipSelf, onlySendTo: [...onlySendTo ?? []] };
    const call = callOf({ signal, timeoutMs });
    let hasReply = false;
    try {
      for await (const reply of this.options.client.broadcast(request, call)) {
        hasReply = true;
        yield replyFromWire(reply);
      }
    } catch (error) {
      throw hasReply ? interruptedError("broadcast", HedgerowError.from(error)) : error;
    }
  }
}
function bytesOf3(data) {
  return typeof data === "string" ? utf84.encode(data) : data;
}

// src/client/cluster/client-schedule-admin.ts
class ClientScheduleAdmin {
  client;
  declared;
  constructor(client, declared) {
    this.client = client;
    this.declared = declared;
  }
  async list(options) {
    await this.declared();
    return (await this.client.schedules({}, callOf(options))).schedules.map(scheduleFromWire);
  }
  async runs(name, options) {
    await this.declared();
    return (await this.client.scheduleRuns({ name }, callOf(options))).runs.map(runFromWire);
  }
  async runNow(name, options) {
    await this.declared();
    const { run } = await this.client.runSchedule({ name }, callOf(options));
    if (run !== undefined)
      return runFromWire(run);
    throw new HedgerowError("outcome_unknown", "the response has no run: check the address");
  }
  async changePause(method, name, options) {
    await this.declared();
    const { schedule } = await this.client[method]({ name }, callOf(options));
    if (schedule !== undefined)
      return scheduleFromWire(schedule);
    throw new HedgerowError("outcome_unknown", "the response has no schedule: check the address");
  }
  async delete(name, options) {
    await this.client.deleteSchedule({ name }, callOf(options));
  }
}

// src/client/cluster/client-topics.ts
class ClientTopics {
  options;
  #calls;
  #logged = new Set;
  constructor(options) {
    this.options = options;
    this.#calls = options.calls.with({ onRetry: (error) => this.#logRefusal(error) });
  }
  async subscribe(topic, options = {}, ended) {
    ended?.throwIfAborted();
    const { signal, timeoutMs = this.options.timeoutMs } = options;
    const subscription = new ClientSubscription(signal, ended, (closed) => {
      const call = { signal: closed, onHeader: () => this.#logged.clear() };
      const onOutage = (error, ms) => this.#logOutage(error, ms);
      return subscribe(this.#calls, this.options.clock, { topic }, call, timeoutMs, onOutage);
    });
    await subscription.awaitConfirmation();
    return subscription;
  }
  #logOutage(error, outageMs) {
    if (outageMs < this.options.timeoutMs || this.#logged.has("outage"))
      return;
    this.#logged.add("outage");
    const message = "subscriptions have no node, and miss messages: trying again";
    this.options.logger.warn(message, errorFields(error));
  }
  #logRefusal(error) {
    if (error.code !== "overloaded" || this.#logged.has(error.code))
      return;
    this.#logged.add(error.code);
    const message = "a node has refused a subscription: trying again";
    this.options.logger.warn(message, errorFields(error));
  }
}
var DONE2 = { done: true, value: undefined };
var NO_DATA = [];

class ClientSubscription {
  signal;
  #closed = new AbortController;
  #unfollows;
  #responses;
  #state = "open";
  #hasGap = false;
  #data = NO_DATA;
  #taken = 0;
  #reading = null;
  constructor(signal, ended, open) {
    this.signal = signal;
    this.#responses = open(this.#closed.signal);
    this.#unfollows = [
      signal && onAbort(signal, () => this.#end(signal.reason)),
      ended && onAbort(ended, () => this.#closed.abort(ended.reason))
    ];
    if (signal?.aborted)
      this.#closed.abort(signal.reason);
  }
  async awaitConfirmation() {
    try {
      this.#keep(await this.#responses.next());
    } catch (error) {
      this.#end();
      if (!isBareTimeout(error))
        throw error;
      const message = `${messageOf(error)}: ${SILENT_STREAM_FIX}`;
      throw new HedgerowError("timeout", message, { cause: error });
    }
  }
  [Symbol.asyncIterator]() {
    checkLoopStart(this.#state === "closed", this.signal);
    return this;
  }
  async next() {
    while (this.#state === "open") {
      if (this.#hasGap) {
        this.#hasGap = false;
        return { done: false, value: { gap: true, data: new Uint8Array } };
      }
      const shared = this.#data[this.#taken];
      if (shared !== undefined) {
        this.#taken++;
        return { done: false, value: { gap: false, data: new Uint8Array(shared) } };
      }
      this.#reading ??= this.#read();
      await this.#reading;
    }
    return DONE2;
  }
  async return() {
    this.#end();
    return DONE2;
  }
  async close() {
    this.#end();
  }
  [Symbol.asyncDispose]() {
    return this.close();
  }
  async #read() {
    this.#data = NO_DATA;
    try {
      this.#keep(await this.#responses.next());
    } catch (error) {
      if (this.#state === "closed")
        return;
      this.#end();
      throw withFix(error);
    } finally {
      this.#reading = null;
    }
  }
  #keep({ done, value }) {
    if (done)
      this.#end();
    if (done || this.#state === "closed")
      return;
    this.#hasGap = value.gap;
    this.#data = value.data;
    this.#taken = 0;
  }
  #end(reason) {
    this.#state = "closed";
    this.#data = NO_DATA;
    for (const unfollow of this.#unfollows)
      unfollow?.();
    this.#closed.abort(reason);
  }
}

// src/client/cluster/client-watches.ts
var RESTART_PAUSE_MS2 = 1000;
var LOGGED_PROBLEMS = {
  overloaded: "a node has refused a watch",
  timeout: "a watch has no response"
};

class ClientWatches {
  options;
  #calls;
  #client;
  #loggedCodes = new Set;
  #isOutageLogged = false;
  #addressCheck = null;
  constructor(options) {
    this.options = options;
    this.#calls = options.calls.with({ onRetry: (error) => this.#logRetry(error) });
    this.#client = watchingClient(this.#calls);
  }
  watch(key, { fromId, initial, signal } = {}) {
    return withLeaveSignal((left) => {
      const start = fromId === undefined ? this.#readStart(key, initial === true, signal, left) : undefined;
      const open = (ended) => {
        const readAgain = () => this.#readNewest(key, "erased", ended);
        const call = { ...this.#callOf(ended), initial, start, readAgain };
        return this.#client.watchLog({ key, fromId }, call);
      };
      const convert = ({ entry }) => entryFromWire(entry);
      return this.#responsesOf(open, signal, left, convert, this.options.waits);
    });
  }
  watchPrefix({ prefix, cursor = "", signal }) {
    const follow = (from, left) => {
      const open = (ended) => this.#client.watchPrefix({ prefix, cursor: from }, this.#callOf(ended));
      return this.#responsesOf(open, signal, left, batchFromWire, this.options.waits);
    };
    return cursor === "" ? startPrefixWatch(this.#calls.watchStarts, { prefix, signal }, follow) : withLeaveSignal((left) => follow(cursor, left));
  }
  mirror(prefix, options) {
    const { runtime, logger, shutdown } = this.options;
    if (options?.background && prefix !== "")
      checkKey(prefix);
    const source = {
      runtime,
      watch: (cursor, signal, onOutage) => this.#watchForMirror({ prefix, cursor, signal }, onOutage),
      logError: (error) => logMirrorError(logger, prefix, error),
      shutdown
    };
    return openMirror(source, options);
  }
  async* #watchForMirror({ prefix, cursor = "", signal }, onOutage) {
    const { runtime, shutdown, calls } = this.options;
    const { clock } = runtime;
    const client = watchingClient(calls.with({ onRetry: (cause) => onOutage(mirrorOutageError(cause)) }));
    let freshness = new StreamFreshness(clock);
    const hasJumped = jumpDetector(clock);
    const call = {
      ...callOf({ signal }),
      onStream: (stream) => freshness = stream.freshness ?? new StreamFreshness(clock)
    };
    const open = () => client.watchPrefix({ prefix, cursor, timed: true }, call);
    try {
      for await (const response of this.#responsesOf(open, undefined, signal, (each) => each)) {
        if (hasJumped())
          return;
        yield { ...batchFromWire(response), freshUntil: freshness.freshUntil(response.elapsed) };
      }
    } catch (error) {
      const isNodeStop = HedgerowError.is(error, "stopped") && !shutdown.aborted;
      throw isNodeStop ? mirrorOutageError(error) : error;
    }
  }
  async* #responsesOf(open, caller, left, convert, waits) {
    for (let hasResponse = false;; ) {
      const byCaller = joinSignals(caller, left);
      const { signal, leave } = joinSignals(waits?.signal, byCaller.signal);
      try {
        for await (const response of open(signal)) {
          hasResponse = true;
          yield convert(response);
        }
        return;
      } catch (error) {
        if (byCaller.signal.aborted)
          return;
        if (signal.aborted)
          throw HedgerowError.is(error, "stopped") ? error : signal.reason;
        const isBusy = HedgerowError.is(error, "overloaded") && error.retryDelayMs !== NEVER_MS;
        if (hasResponse || !isBusy)
          throw withFix(error);
        await sleep(this.options.runtime.clock, RESTART_PAUSE_MS2, signal).catch(() => {});
      } finally {
        leave();
        byCaller.leave();
      }
    }
  }
  #readStart(key, initial, caller, left) {
    const byCaller = joinSignals(caller, left);
    const { signal, leave } = joinSignals(this.options.waits.signal, byCaller.signal);
    const read = this.#readNewest(key, initial ? "initial" : "new versions", signal).finally(() => {
      leave();
      byCaller.leave();
    });
    this.#calls.watchStarts.addKey(key, read, initial);
    return read;
  }
  async #readNewest(key, reason, signal) {
    for (;; ) {
      try {
        return await this.#calls.positionReads.readNewest(key, () => ({ signal }));
      } catch (error) {
        const isAddressRight = reason === "erased" || HedgerowError.is(error, "overloaded");
        if (reason === "new versions" && !isAddressRight)
          throw error;
        await this.#awaitRetry(error, isAddressRight, signal);
      }
    }
  }
  async #awaitRetry(error, isAddressRight, signal) {
    let __stack = [];
    try {
      const { runtime, logger, shutdown } = this.options;
      if (!HedgerowError.is(error) || !mayRepeat(asOutage(error), "read") || error.retryDelayMs === NEVER_MS)
        throw error;
      const wait = __using(__stack, new Operation(runtime.clock, "watch", { signal }, Infinity, shutdown), 0);
      wait.check();
      if (!isAddressRight && !await wait.race(this.#checkAddress()))
        throw error;
      if (!this.#isOutageLogged && error.code !== "overloaded") {
        this.#isOutageLogged = true;
        logger.warn("a watch cannot read its key from the database: trying again", errorFields(error));
      }
      await sleep(runtime.clock, RESTART_PAUSE_MS2, wait.signal);
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  #checkAddress() {
    this.#addressCheck ??= this.#client.status({}).then(() => true, () => {
      this.#addressCheck = null;
      return false;
    });
    return this.#addressCheck;
  }
  #callOf(signal) {
    return { ...callOf({ signal }), onHeader: this.#onOpened };
  }
  #onOpened = () => {
    this.#loggedCodes.clear();
    this.#isOutageLogged = false;
  };
  #logRetry(error) {
    const problem = LOGGED_PROBLEMS[error.code];
    if (problem === undefined || this.#loggedCodes.has(error.code))
      return;
    this.#loggedCodes.add(error.code);
    this.options.logger.warn(`${problem}: trying again`, errorFields(error));
  }
}
function watchingClient(calls) {
  return clientOf(calls, calls.runtime.clock);
}
function mirrorOutageError(cause) {
  if (cause.code === "overloaded")
    return cause;
  const message = `mirror: cannot reach a node: ${messageOf(withFix(cause))}`;
  return new HedgerowError("unavailable", message, { cause });
}

// src/client/cluster/remote-parts.ts
var GRACE_MS = 250;
function createRemoteParts({ tls, logger: givenLogger, onEphemeralLost, ...options }, platform, { shutdown, inFlight, isClosing, attached }) {
  const logger = givenLogger ? guardedLogger(givenLogger, stderrLogger) : stderrLogger;
  const runtime = leaseRuntime();
  const { clock, random } = runtime;
  const warner = new RateLimitedWarner(clock, logger);
  const checked = checkClientOptions({ ...options, graceMs: GRACE_MS });
  const { urls, timeoutMs, authorization } = checked;
  if (urls.some(hasCredentials))
    logger.warn("an address has a user or password, which no node reads: give the option token");
  const http = options.fetch === undefined ? platform.openHttp(clock, tls && withCertificateCheck(tls)) : null;
  const send = withAttachmentHeader(http?.send ?? checked.http, attached);
  const addresses = new NodeAddresses(urls, http?.reconnect);
  const feeds = new ClientFeeds({ clock, logger, addresses, timeoutMs });
  const calls = new Calls({ ...checked, http: send }, runtime, shutdown, { addresses, feeds });
  const client = clientOf(calls, clock);
  const clientWith = (changed) => clientOf(calls.with(changed), clock);
  const holding = clientWith({ graceMs: 0 });
  const renewer = new Renewer(clock, random, addresses);
  const sharedRenewals = checked.shareRequests ? claimRenewals(calls) : undefined;
  const { worker, processZone } = platform;
  const waits = new ProgramWaits(clock, shutdown, "the client is closed");
  const claims = new ClientClaims({
    waits,
    runtime,
    logger,
    warner,
    timeoutMs,
    holding,
    renewer,
    sharedRenewals,
    trying: client,
    acquiring: clientWith({ retries: urls.length - 1 }),
    newOwner: () => `${worker.replace(/\s/g, "") || "client"}/${random.id()}`,
    label: worker,
    onRetry(error) {
      if (error.code === "stopped")
        return;
      const fields = errorFields(withFix(error));
      warner.warn("claim", "a wait for a lock or permit failed: trying again", fields);
    }
  });
  const ephemeralLock = new EphemeralLock({
    runtime,
    logger,
    shutdown,
    self: "client",
    acquire: async (name) => (await claims.lock(name).acquire({ timeoutMs })).withoutWork(),
    isStopping: isClosing,
    onLost: onEphemeralLost
  });
  const keys = new ClientKeys({
    client,
    ephemeralFence: (what, call) => ephemeralLock.held(what, call),
    onFenced(fence) {
      claims.invalidate(fence);
      attached()?.invalidate(fence);
    }
  });
  const work = new ProgramWork;
  const schedules = new ClientSchedules({
    waits,
    work,
    clock,
    random,
    calls,
    client,
    holding,
    renewer,
    logger,
    warner,
    worker,
    processZone
  });
  const hasDefaultTimeout = options.timeoutMs === undefined;
  const transfers = transferCallsOf({
    calls,
    nodes: urls.length,
    timeoutMs,
    hasDefaultTimeout,
    shutdown,
    warner
  });
  const spillWriters = new OpenWriters(logger);
  return {
    runtime,
    logger,
    timeoutMs,
    http,
    calls,
    client,
    holding,
    renewer,
    sharedRenewals,
    waits,
    work,
    keys,
    watches: new ClientWatches({
      runtime,
      logger,
      shutdown,
      waits,
      calls
    }),
    messages: new ClientMessages({ client, timeoutMs, callers: () => attached()?.callers }),
    transfers,
    streams: new ClientStreams(transfers, inFlight, timeoutMs, waits),
    spills: new ClientSpills({ calls: transfers, writers: spillWriters, inFlight }),
    spillWriters,
    publisher: new TopicPublisher({ runtime, calls, timeoutMs, authorization }),
    topics: new ClientTopics({ clock, logger, calls, timeoutMs }),
    claims,
    tasks: new LockedTasks({
      runtime,
      logger,
      onFailure: () => attached()?.countTaskFailure("lock")
    }),
    schedules,
    scheduleAdmin: new ClientScheduleAdmin(client, () => schedules.declared())
  };
}
function withAttachmentHeader(send, attached) {
  return (request, isStreamed) => {
    const id = attached()?.attachmentId;
    if (id)
      request.header.set("hedgerow-attachment", id);
    return send(request, isStreamed);
  };
}

// src/client/cluster/remote-cluster.ts
var DRAIN_MS = 2000;

class RemoteCluster {
  attached = null;
  parts;
  #updater;
  #inFlight = new CallGate;
  #shutdown = new AbortController;
  #state = "open";
  #closed = null;
  constructor({ closeOnSignal, ...options }, platform) {
    const shutdown = this.#shutdown.signal;
    this.parts = createRemoteParts(options, platform, {
      shutdown,
      inFlight: this.#inFlight,
      isClosing: () => this.#state !== "open",
      attached: () => this.attached
    });
    const { runtime, timeoutMs, schedules } = this.parts;
    this.#updater = new KeyUpdater({ cluster: this, runtime, timeoutMs });
    const graceMs = () => Math.max(schedules.graceMs, this.attached?.graceMs ?? 0);
    if (closeOnSignal === true)
      closeAtSignals({ close: this.close, graceMs }, shutdown);
  }
  put = (key, value, options) => this.call(() => {
    checkArguments("put", { key, value }, options, OPTIONS_OF.put);
    return this.parts.keys.put(key, value, options);
  });
  update = (key, change, options) => this.#updater.update(key, change, options);
  delete = this.#removal("delete");
  purge = this.#removal("purge");
  transaction = (transaction, options) => this.call(() => {
    checkTransaction(transaction, options);
    return this.parts.keys.transact(transaction, options);
  });
  get = (key, options) => this.call(() => {
    checkArguments("get", { key }, options, OPTIONS_OF.get);
    return this.parts.keys.get(key, options);
  });
  getEntry = (key, options) => this.call(async () => {
    checkArguments("getEntry", { key }, options, OPTIONS_OF.call);
    return (await this.parts.keys.get(key, options))[0];
  });
  scan = (prefix, options) => scan(this, prefix, options);
  scanKeys = (prefix, options) => scanKeys(this, prefix, options);
  history = (key, options) => scanHistory(this, key, options);
  getPage = (key, options) => this.call(() => {
    checkArguments("getPage", { key }, options, OPTIONS_OF.getPage);
    return this.parts.keys.getPage(key, options);
  });
  keys = (options) => this.call(() => {
    checkArguments("keys", {}, options, OPTIONS_OF.keys);
    return this.parts.keys.keys(options);
  });
  list = (options) => this.call(() => {
    checkArguments("list", {}, options, OPTIONS_OF.keys);
    return this.parts.keys.list(options);
  });
  watch = (target, options) => {
    checkWatch(target, options);
    const { watches } = this.parts;
    return typeof target === "string" ? watches.watch(target, options) : watches.watchPrefix(target);
  };
  mirror = (prefix, options) => this.call(() => {
    checkArguments("mirror", { prefix }, options, OPTIONS_OF.mirror);
    return this.parts.watches.mirror(prefix, options);
  });
  send = (data, options) => this.call(() => {
    checkArguments("send", { data }, options, OPTIONS_OF.call);
    return this.parts.messages.send(data, options);
  });
  sendToOwner = (key, data, options) => this.call(() => {
    checkOwnerCall("sendToOwner", { key, data }, options);
    return this.parts.messages.sendToOwner(key, data, options);
  });
  actor = (declaration, id) => actorHandle(this, { clock: this.parts.runtime.clock, logger: this.parts.logger }, declaration, id);
  listActors = (declaration, options) => listActors(this, this.parts.logger, declaration, options);
  eraseActor = (key, options) => this.call(async () => {
    checkArguments("eraseActor", { key }, options, OPTIONS_OF.call);
    const request = { key, callers: this.attached?.callers };
    return erasedActorOf(await this.parts.client.eraseActor(request, callOf(options)));
  });
  inspectActor = (key, options) => this.call(async () => {
    checkArguments("inspectActor", { key }, options, OPTIONS_OF.call);
    const { client, runtime, timeoutMs } = this.parts;
    const deadline = runtime.clock.now() + (options?.timeoutMs ?? timeoutMs);
    const actor = await client.getActor({ key }, callOf(options));
    const rest = callOf({ ...options, timeoutMs: Math.max(1, deadline - runtime.clock.now()) });
    const queued = await client.listQueuedCalls({ key, limit: MAX_INSPECTED_CALLS }, rest);
    return actorInfoOf(key, actor, queued);
  });
  retryAlarm = (key, name = "", options) => this.call(async () => {
    checkArguments("retryAlarm", { key, name }, options, OPTIONS_OF.call);
    const change = { case: "retry", value: true };
    return (await this.parts.client.changeAlarm({ key, name, change }, callOf(options))).changed;
  });
  retryActivity = this.#activityChange("retryActivity", 1 /* RETRY */);
  cancelActivity = this.#activityChange("cancelActivity", 2 /* CANCEL */);
  retryQueuedCall = (key, id, options) => this.call(async () => {
    checkArguments("retryQueuedCall", { key, id }, options, OPTIONS_OF.call);
    checkQueuedCallId(id);
    return (await this.parts.client.retryQueuedCalls({ key, id }, callOf(options))).retried > 0;
  });
  broadcast = (data, options) => this.call(() => {
    checkArguments("broadcast", { data }, options, OPTIONS_OF.broadcast);
    return this.parts.messages.broadcast(data, options);
  });
  broadcastStream = (data, options) => withLeaveSignal((left) => this.#broadcastReplies(left, data, options));
  streamToLeader = (input, options) => {
    this.#checkNotClosed();
    checkArguments("streamToLeader", { input }, options, OPTIONS_OF.streamToLeader);
    return this.parts.streams.toLeader(input, options);
  };
  streamBroadcast = (input, options) => {
    this.#checkNotClosed();
    checkArguments("streamBroadcast", { input }, options, OPTIONS_OF.streamBroadcast);
    return this.parts.streams.toAll(input, options);
  };
  spill = (name, limits) => this.call(() => {
    checkClientSpill(name, limits);
    return this.parts.spills.open(name, limits);
  });
  findSpill = (name, options) => this.call(() => {
    checkArguments("findSpill", { name }, options, OPTIONS_OF.call);
    return this.parts.spills.find(name, options);
  });
  publish = (topic, data, options) => this.call(() => this.parts.publisher.publish(topic, checkPublish(topic, data, options), options));
  subscribe = (topic, options) => this.call(() => {
    checkSubscribe(topic, options);
    return this.parts.topics.subscribe(topic, options, this.parts.waits.signal);
  });
  listMembers = (options) => this.call(async () => {
    checkArguments("listMembers", {}, options, OPTIONS_OF.call);
    return (await this.parts.client.status({}, callOf(options))).members.map(memberFromWire);
  });
  lock = (name, options) => {
    checkArguments("lock", { name }, options, OPTIONS_OF.lock);
    return this.parts.claims.lock(name, options);
  };
  semaphore = (name, limit) => {
    checkArguments("semaphore", { name, limit });
    return this.parts.claims.semaphore(name, limit);
  };
  withLock = async (name, work, options) => {
    checkArguments("withLock", { name, work }, options, OPTIONS_OF.withLock);
    const { timeoutMs, signal, ...terms } = options ?? {};
    return await withClaim(this.parts.claims.lock(name, terms).acquire({ timeoutMs, signal }), work);
  };
  whileLocked = (name, task, options) => {
    this.checkOpen();
    checkArguments("whileLocked", { name, task }, options, OPTIONS_OF.lock);
    const { tasks, claims, work } = this.parts;
    return tasks.add(claims.lock(name, options), work.wrap(task));
  };
  schedule = (name, cron, job, options) => {
    this.checkOpen();
    checkArguments("schedule", { name, cron, job }, options, OPTIONS_OF.schedule);
    return this.parts.schedules.add(name, cron, this.parts.work.wrapJob(job), options);
  };
  schedules = (options) => this.call(() => {
    checkArguments("schedules", {}, options, OPTIONS_OF.call);
    return this.parts.scheduleAdmin.list(options);
  });
  runs = (name, options) => this.call(() => {
    checkArguments("runs", { name }, options, OPTIONS_OF.call);
    return this.parts.scheduleAdmin.runs(name, options);
  });
  runSchedule = (name, options) => this.call(() => {
    checkArguments("runSchedule", { name }, options, OPTIONS_OF.call);
    return this.parts.scheduleAdmin.runNow(name, options);
  });
  pauseSchedule = (name, options) => this.call(() => {
    checkArguments("pauseSchedule", { name }, options, OPTIONS_OF.call);
    return this.parts.scheduleAdmin.changePause("pauseSchedule", name, options);
  });
  resumeSchedule = (name, options) => this.call(() => {
    checkArguments("resumeSchedule", { name }, options, OPTIONS_OF.call);
    return this.parts.scheduleAdmin.changePause("resumeSchedule", name, options);
  });
  deleteSchedule = (name, options) => this.call(() => {
    checkArguments("deleteSchedule", { name }, options, OPTIONS_OF.call);
    return this.parts.scheduleAdmin.delete(name, options);
  });
  close = () => {
    this.#closed ??= this.#close();
    return this.parts.work.awaitStop(this.#closed);
  };
  [Symbol.asyncDispose]() {
    return this.close();
  }
  async #close() {
    const { runtime, tasks, schedules, claims, streams, spillWriters, http, waits } = this.parts;
    const reason = closedError();
    this.#state = "closing";
    const jobsEnded = schedules.stop(reason);
    if (this.attached !== null)
      await this.attached.close(waits);
    tasks.stop();
    await jobsEnded;
    await claims.endWork(reason);
    this.#state = "closed";
    streams.cancelAll(reason);
    this.#inFlight.run(() => spillWriters.closeAll(reason));
    await claims.releaseAll(reason);
    await this.#inFlight.drained(runtime.clock, DRAIN_MS);
    spillWriters.dropAll(reason);
    this.#shutdown.abort(reason);
    http?.close();
  }
  async* #broadcastReplies(left, data, options) {
    if (this.#state === "closed")
      await rejectAfterTick(this.parts.runtime.clock, closedError());
    checkArguments("broadcastStream", { data }, options, OPTIONS_OF.broadcast);
    const open = (signal) => this.parts.messages.broadcastStream(data, { ...options, signal });
    try {
      yield* this.#inFlight.runAll(() => untilLeft(left, options?.signal, open));
    } catch (error) {
      throw withFix(error);
    }
  }
  #removal(method) {
    const remove = (target, options) => this.call(() => {
      checkRemoval(method, target, options);
      return typeof target === "string" ? this.parts.keys.remove(method, target, options) : this.parts.keys.removePrefix(method, target, options);
    });
    return remove;
  }
  #activityChange(method, action) {
    return (key, id, options) => this.call(async () => {
      checkArguments(method, { key, id }, options, OPTIONS_OF.call);
      return (await this.parts.client.changeActivity({ key, id, action }, callOf(options))).changed;
    });
  }
  #checkNotClosed() {
    if (this.#state === "closed")
      throw closedError();
  }
  checkOpen() {
    if (this.#state !== "open")
      throw closedError();
  }
  async call(call) {
    if (this.#state === "closed")
      return await rejectAfterTick(this.parts.runtime.clock, closedError());
    const leave = this.#inFlight.enter();
    try {
      return await call();
    } catch (error) {
      throw withFix(error);
    } finally {
      leave();
    }
  }
}
function closedError() {
  return new HedgerowError("stopped", "the client is closed");
}

// src/hashing/xxh64.ts
var PRIME_1 = 0x9e3779b185ebca87n;
var PRIME_2 = 0xc2b2ae3d27d4eb4fn;
var PRIME_3 = 0x165667b19e3779f9n;
var PRIME_4 = 0x85ebca77c2b2ae63n;
var PRIME_5 = 0x27d4eb2f165667c5n;
function xxh64(bytes) {
  const { length } = bytes;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  let at = length - length % 32;
  let hash = wrap((at > 0 ? hashStripes(view, at) : PRIME_5) + BigInt(length));
  for (;at + 8 <= length; at += 8) {
    hash = wrap(rotate(hash ^ round(0n, view.getBigUint64(at, true)), 27n) * PRIME_1 + PRIME_4);
  }
  for (;at + 4 <= length; at += 4) {
    hash = wrap(rotate(hash ^ BigInt(view.getUint32(at, true)) * PRIME_1, 23n) * PRIME_2 + PRIME_3);
  }
  for (;at < length; at++) {
    hash = wrap(rotate(hash ^ BigInt(view.getUint8(at)) * PRIME_5, 11n) * PRIME_1);
  }
  hash = wrap((hash ^ hash >> 33n) * PRIME_2);
  hash = wrap((hash ^ hash >> 29n) * PRIME_3);
  return hash ^ hash >> 32n;
}
function hashStripes(view, end) {
  let [a, b, c, d] = [PRIME_1 + PRIME_2, PRIME_2, 0n, -PRIME_1];
  for (let at = 0;at < end; at += 32) {
    a = round(a, view.getBigUint64(at, true));
    b = round(b, view.getBigUint64(at + 8, true));
    c = round(c, view.getBigUint64(at + 16, true));
    d = round(d, view.getBigUint64(at + 24, true));
  }
  const sum = rotate(a, 1n) + rotate(b, 7n) + rotate(c, 12n) + rotate(d, 18n);
  return [a, b, c, d].reduce((hash, lane) => wrap((hash ^ round(0n, lane)) * PRIME_1 + PRIME_4), sum);
}
function round(lane, input) {
  return wrap(rotate(lane + input * PRIME_2, 31n) * PRIME_1);
}
function rotate(value, bits) {
  const word = wrap(value);
  return wrap(word << bits) | word >> 64n - bits;
}
function wrap(value) {
  return BigInt.asUintN(64, value);
}

// src/observe/call-counts.ts
var DURATION_BOUNDS = [
  0.0005,
  0.001,
  0.0025,
  0.005,
  0.01,
  0.025,
  0.05,
  0.1,
  0.25,
  0.5,
  1,
  2.5,
  5,
  10,
  30
];
class Histogram {
  bounds;
  sum = 0;
  counts;
  exemplars = new Map;
  constructor(bounds) {
    this.bounds = bounds;
    this.counts = new Float64Array(bounds.length + 1);
  }
  observe(value, trace) {
    let index = 0;
    while (value > (this.bounds[index] ?? Infinity))
      index++;
    this.counts[index]++;
    this.sum += value;
    if (trace !== undefined)
      this.exemplars.set(index, { ...trace, value });
  }
}

// src/portable/members/member-observers.ts
class MemberObservers {
  clock;
  onError;
  isParticipant;
  durations = new Histogram(DURATION_BOUNDS);
  #registrations = new Set;
  #members = [];
  #due = false;
  constructor(clock, onError, isParticipant) {
    this.clock = clock;
    this.onError = onError;
    this.isParticipant = isParticipant;
  }
  get size() {
    return this.#registrations.size;
  }
  get busy() {
    return [...this.#registrations].some(({ busy }) => busy);
  }
  observe(callback, participantsOnly, present) {
    const participants = present === undefined ? this.#participants() : null;
    const registration = { callback, participantsOnly, participants, busy: false, behind: false };
    this.#registrations.add(registration);
    if (present !== undefined && present.length > 0) {
      this.#members = present;
      if (!this.#due)
        Promise.resolve().then(() => this.#call(registration));
    }
    return () => this.#registrations.delete(registration);
  }
  notify(members) {
    this.#members = members;
    if (this.#due)
      return;
    this.#due = true;
    Promise.resolve().then(() => {
      this.#due = false;
      for (const registration of this.#registrations)
        this.#call(registration);
    });
  }
  async #call(registration) {
    registration.behind = true;
    if (registration.busy)
      return;
    while (registration.behind && this.#registrations.has(registration)) {
      registration.behind = false;
      if (!this.#concerns(registration))
        return;
      registration.busy = true;
      const startedAt = this.clock.now();
      try {
        if (await registration.callback(this.#members) === false)
          this.#registrations.delete(registration);
      } catch (error) {
        this.onError(error);
      }
      registration.busy = false;
      this.durations.observe((this.clock.now() - startedAt) / 1000);
    }
  }
  #concerns(registration) {
    if (!registration.participantsOnly)
      return true;
    const participants = this.#participants();
    if (participants === registration.participants)
      return false;
    registration.participants = participants;
    return true;
  }
  #participants() {
    return this.#members.filter(this.isParticipant).map(({ name, address }) => `${name} ${address}`).join(`
`);
  }
}

// src/portable/actors/needs-sidecar.ts
function noFenceError() {
  const problem = "owned: a worker owns no key, so its step has no fence";
  const fix = "keep the value in the actor's state, or take a lock and fence the write with that";
  return new HedgerowError("not_supported", `${problem}: ${fix}`);
}
function needsSidecarError(what) {
  const problem = `${what} needs a sidecar, but the nodes have --workers`;
  const fix = "use actors, whileLocked or topics, or attach to a node beside this process";
  return new HedgerowError("not_supported", `${problem}: ${fix}`);
}

// src/portable/members/owned-observers.ts
class OwnedObservers {
  logger;
  shardOf;
  #observers = new Set;
  constructor(logger, shardOf) {
    this.logger = logger;
    this.shardOf = shardOf;
  }
  observe(observer, held) {
    let isRemoved = false;
    if (held === undefined)
      this.#observers.add(observer);
    else {
      Promise.resolve().then(() => {
        const gained = held();
        if (isRemoved)
          return;
        this.#observers.add(observer);
        if (gained.length > 0)
          this.#call(observer, this.#changeOf(gained, []));
      });
    }
    return () => {
      isRemoved = true;
      this.#observers.delete(observer);
    };
  }
  notify(gained, lost) {
    const change = this.#changeOf(gained, lost);
    for (const observer of this.#observers)
      this.#call(observer, change);
  }
  #call(observer, change) {
    (async () => observer(change))().catch((error) => {
      this.logger.error("callback failed", { name: "observeOwned", ...thrownFields(error) });
    });
  }
  #changeOf(gained, lost) {
    return { gained: this.#keySet(gained), lost: this.#keySet(lost) };
  }
  #keySet(changed) {
    const shards = new Set(changed.map(({ shard }) => shard));
    return { has: (key) => shards.has(this.shardOf(key)) };
  }
}

// src/client/attach/retry-pause.ts
var PAUSE_MS6 = { first: 50, longest: 1000 };
var REFUSAL_PAUSE_MS = { first: 1000, longest: 1e4 };
function retryPause(runtime, failures, signal, pauseMs = PAUSE_MS6) {
  return sleepWithBackoff(runtime, failures, pauseMs, signal).catch(() => {});
}

// src/client/attach/worker-retries.ts
var SLOW_RESULT_MS = 250;
var SLOW_OPENING_MS = 500;
var ATTEMPTS_PER_DOUBLING = 3;
var WORKER_IDLE_MS = 2000;
var UNRENEWED_LEASES = 2;
var BUSY_MS = 50;
var PATIENCE_MS = 3000;
var MISROUTED_RECONNECT_MS = 100;

class WorkerRetries {
  clock;
  addresses;
  #failing = new Map;
  constructor(clock, addresses) {
    this.clock = clock;
    this.addresses = addresses;
  }
  tolerates(method, error) {
    const misrouted = isMisrouted(error);
    if (!misrouted && !mayRepeat(error, "read") && error.code !== "claim_lost")
      return false;
    const since = this.#failing.get(method)?.since ?? this.clock.now();
    this.#failing.set(method, { since, isMisrouted: misrouted });
    const { addresses } = this;
    addresses.reconnect(addresses.current, misrouted ? MISROUTED_RECONNECT_MS : undefined);
    if (misrouted)
      addresses.leave(addresses.current);
    return this.#isRecent(since);
  }
  isSearching(method) {
    const failure = this.#failing.get(method);
    return failure?.isMisrouted === true && this.#isRecent(failure.since);
  }
  onSuccess(method) {
    this.#failing.delete(method);
  }
  onAttached() {
    for (const method of this.#failing.keys())
      if (method !== "attach")
        this.onSuccess(method);
  }
  afterSilence(ms, onSilence) {
    const { clock, addresses } = this;
    const url = addresses.current;
    const wait = () => {
      const lateAt = clock.now() + ms + BUSY_MS;
      return clock.schedule(ms, () => {
        if (clock.now() > lateAt) {
          timer = wait();
          return;
        }
        addresses.reconnect(url);
        addresses.leave(url);
        onSilence?.();
      });
    };
    let timer = wait();
    return { cancel: () => timer.cancel() };
  }
  race(delayMs, send, onUnused) {
    return new Promise((resolve, reject) => {
      let timer;
      let hasEnded = false;
      const end = (settle, value) => {
        hasEnded = true;
        timer.cancel();
        settle(value);
      };
      const attempt = (earlier) => {
        timer = this.afterSilence(slowMs(delayMs, earlier), () => attempt(earlier + 1));
        send().then((response) => hasEnded ? onUnused?.(response) : end(resolve, response), (error) => end(reject, error));
      };
      attempt(0);
    });
  }
  #isRecent(since) {
    return this.clock.now() - since < PATIENCE_MS;
  }
}
function slowMs(firstMs, earlier) {
  return firstMs * 2 ** Math.floor(earlier / ATTEMPTS_PER_DOUBLING);
}
function isMisrouted(error) {
  return HedgerowError.is(error, "not_supported", "wrong_node");
}

// src/client/attach/attach-loop.ts
var WAIT_MS = 60000;
var ATTACH_MS = 5000;

class AttachLoop {
  options;
  #program = "awaiting";
  #opened = Promise.withResolvers();
  #lastFailure = null;
  #isAskedToWait = false;
  #isWorker = false;
  constructor(options) {
    this.options = options;
  }
  get isProgramRunning() {
    return this.#program === "running";
  }
  get #needsWorkers() {
    return this.#isWorker || this.options.retries.addresses.urls.length > 1;
  }
  async start(wait) {
    const { runtime, closing } = this.options;
    this.#stayAttached();
    for (;; ) {
      var _hasErr = 0;
      let __stack = [];
      try {
        const waiting = __using(__stack, new Operation(runtime.clock, "attach", wait, WAIT_MS, closing), 0);
        try {
          return await waiting.race(this.#opened.promise);
        } catch (error) {
          if (!HedgerowError.is(error, "timeout"))
            throw error;
          if (wait.timeoutMs !== undefined || !this.#isAskedToWait)
            throw this.#noNodeError(waiting.timeoutMs);
          this.#isAskedToWait = false;
        }
      } catch (_catch) {
        var _err = _catch, _hasErr = 1;
      } finally {
        __callDispose(__stack, _err, _hasErr);
      }
    }
  }
  startInBackground() {
    this.#program = "running";
    this.#stayAttached();
  }
  onStreamOpened() {
    this.#program = "running";
    this.#opened.resolve();
    this.options.retries.onSuccess("attach");
  }
  onUnsupported(problem, error) {
    if (this.isProgramRunning)
      this.options.logger.error(problem, errorFields(error));
    else
      this.#opened.reject(error);
  }
  onFailure(method, thrown) {
    const { closing, logger } = this.options;
    const error = HedgerowError.from(thrown);
    this.#lastFailure = { method, error };
    this.#isAskedToWait ||= asksToWait(error);
    if (closing.aborted || !this.#tolerates(method, error))
      this.#report(method, error);
    else if (error.code === "claim_lost")
      logger.info("the worker's attachment has ended: attaching again", errorFields(error));
    else
      logger.debug("a call has failed: trying again", { method, ...errorFields(error) });
  }
  #tolerates(method, error) {
    const { retries, mayBeWorker } = this.options;
    if (this.#needsWorkers)
      return retries.tolerates(error.code === "claim_lost" ? "attach" : method, error);
    const isStarting = method === "attach" || !this.isProgramRunning;
    return mayBeWorker && isStarting && isMisrouted(error) && retries.tolerates("attach", error);
  }
  #report(method, error) {
    const { closing, logger, outages } = this.options;
    if (closing.aborted)
      logger.debug("a call has failed while closing", { method, ...errorFields(error) });
    else if (this.isProgramRunning || isTemporary2(error))
      outages.failed(method, error);
    else
      this.#opened.reject(error);
  }
  async #stayAttached() {
    const { runtime, closing: signal, outages, retries, serve } = this.options;
    for (let failures = 0;!signal.aborted; failures++) {
      const began = runtime.clock.now();
      let isRefused = false;
      try {
        const node = await this.#attach();
        if (!signal.aborted)
          await serve(node);
        if (runtime.clock.now() - began > ATTACH_MS)
          failures = 0;
      } catch (error) {
        this.onFailure("attach", error);
        if (retries.isSearching("attach"))
          failures = 0;
        else
          isRefused = !isTemporary2(HedgerowError.from(error));
      }
      outages.awaitStream();
      await retryPause(runtime, failures, signal, isRefused ? REFUSAL_PAUSE_MS : undefined);
    }
  }
  async #attach() {
    const { calls, process: process2, steps, retries, logger, closing: signal } = this.options;
    const call = { timeoutMs: ATTACH_MS, signal };
    const partial = this.isProgramRunning && { allowsUnserved: true };
    const states = steps && { stateHandlers: stateHandlersOf(steps), ...partial };
    const again = this.#isWorker && { wasWorker: true };
    const send = () => calls.attach({ process: process2, knowsWorkers: true, ...states, ...again }, call);
    const detach = ({ attachment }) => calls.detach({ attachment }, call).catch((error) => {
      logger.debug("an unused attachment is left to expire", errorFields(error));
    });
    const node = await (this.#needsWorkers ? retries.race(SLOW_OPENING_MS, send, detach) : send());
    if (this.#needsWorkers && node.isWorker !== true) {
      await detach(node);
      throw sidecarError(node.name, retries.addresses.urls.length > 1);
    }
    this.#isWorker = node.isWorker === true;
    retries.onAttached();
    return node;
  }
  #noNodeError(waitMs) {
    const { method, error: cause } = this.#lastFailure ?? {};
    if (cause !== undefined && isMisrouted(cause))
      return cause;
    if (cause !== undefined && (asksToWait(cause) || method === "watchAttachment"))
      return new HedgerowError("unavailable", `attach: not done within ${waitMs} ms: ${cause.message}`, { cause });
    const problem = `no node has responded within ${waitMs} ms${cause ? ` (${cause.message})` : ""}`;
    const fix = "start one with --attach, or with --state-prefix for actors, or correct the address";
    return new HedgerowError("unavailable", `attach: ${problem}: ${fix}`, { cause });
  }
}
function stateHandlersOf(steps) {
  const handlers = steps.prefixes.map((prefix) => {
    const version = steps.versionOf(prefix) ?? 1;
    const timeoutMs = steps.alarmTimeoutMs(prefix);
    const named = Array.from(steps.namedAlarms(prefix) ?? [], ([name, policy]) => policyToWire(name, policy));
    const activities = Array.from(steps.activities?.(prefix) ?? [], ([name, { hasDone, hasFailed }]) => ({ name, hasDone, hasFailed }));
    const methods = steps.methodsOf?.(prefix);
    return {
      prefix,
      handlesAlarm: timeoutMs !== null,
      alarmTimeoutMs: timeoutMs ?? 0,
      version: version === 1 ? 0 : version,
      maxConcurrentAlarms: steps.maxConcurrentAlarms(prefix) ?? 0,
      ...named.length > 0 && { namedAlarms: { handlers: named } },
      ...activities.length > 0 && { activities },
      ...methods && { methods: { names: [...methods] } }
    };
  });
  return { handlers };
}
function sidecarError(node, hasSeveralAddresses) {
  const [subject, otherFix] = hasSeveralAddresses ? ["a process with several addresses", "give only the URL of the node beside this process"] : ["this process", "restart the process"];
  const problem = `${subject} is a worker, but ${node} takes none`;
  const fix = `give all nodes --workers, or ${otherFix}`;
  return new HedgerowError("not_supported", `attach: ${problem}: ${fix}`);
}
function asksToWait({ code, retryDelayMs = 0 }) {
  return code === "unavailable" && retryDelayMs > 0;
}
function isTemporary2(error) {
  return mayRepeat(error, "read") || error.code === "claim_lost";
}

// src/client/attach/grant-table.ts
import { durationMs as durationMs11 } from "@bufbuild/protobuf/wkt";

// src/client/attach/client-grant.ts
var LEADERSHIP = -1;

class ClientGrant {
  shard;
  name;
  token;
  remainingMs;
  work = new CallGate;
  lossCause;
  #end = new AbortController;
  #isAborted = false;
  constructor(shard, name, token, remainingMs) {
    this.shard = shard;
    this.name = name;
    this.token = token;
    this.remainingMs = remainingMs;
    checkOnRead(this.#end.signal, () => this.heldForMs > 0 || this.abort());
  }
  get heldForMs() {
    return this.remainingMs(this);
  }
  get signal() {
    return this.#end.signal;
  }
  ownedKey(key, signal) {
    const grant = this;
    return {
      key,
      name: grant.name,
      token: grant.token,
      get signal() {
        return signal();
      },
      get heldForMs() {
        return grant.heldForMs;
      }
    };
  }
  abort() {
    if (this.#isAborted)
      return;
    this.#isAborted = true;
    this.#end.abort(grantLostError(this.shard, this.lossCause));
  }
}
function grantLostError(shard, cause) {
  const since = cause === undefined ? "" : `, since ${cause}`;
  return shard === LEADERSHIP ? new HedgerowError("not_leader", `this process no longer leads${since}`) : new HedgerowError("moved", `this process no longer owns the key${since}`);
}

// src/client/attach/grant-table.ts
var LOST_WORK_MS = 1000;
var CHECK_EVERY_MS2 = 1000;

class GrantTable {
  options;
  #held = new Map;
  #draining = new Map;
  #applied = 0n;
  #listed = new Map;
  #sentAt = Number.NEGATIVE_INFINITY;
  #leaderDeadline = Number.NEGATIVE_INFINITY;
  #shardsDeadline = Number.NEGATIVE_INFINITY;
  #nextDeadline = Number.POSITIVE_INFINITY;
  #timer = null;
  #isClosed = false;
  constructor(options) {
    this.options = options;
  }
  held(shard) {
    this.#loseExpired();
    return this.#held.get(shard) ?? null;
  }
  heldShards() {
    this.#loseExpired();
    return [...this.#held.values()].filter(({ shard }) => shard !== LEADERSHIP);
  }
  report() {
    this.#loseExpired();
    const inUse = { leaderToken: "", shardTokens: {} };
    for (const { shard, token } of [...this.#draining.keys(), ...this.#held.values()]) {
      if (shard === LEADERSHIP)
        inUse.leaderToken = token;
      else
        inUse.shardTokens[shard] = token;
    }
    return { applied: this.#applied, inUse };
  }
  apply(sequence, sentAt, response) {
    if (sequence <= this.#applied)
      return false;
    const listed = tokensOf(response.held);
    this.#loseExpired();
    this.#loseWhere(({ shard, token }) => listed.get(shard) !== token);
    const added = [...listed].filter(([shard, token]) => this.#listed.get(shard) !== token);
    this.#applied = sequence;
    this.#listed = listed;
    this.#sentAt = sentAt;
    this.#leaderDeadline = sentAt + leaseMsOf(response.leaderLease);
    this.#shardsDeadline = sentAt + leaseMsOf(response.shardsLease);
    if (added.length > 0)
      this.#gain(added);
    this.#watchDeadlines();
    return true;
  }
  invalidate(fence) {
    this.#loseWhere(({ name, token }) => name === fence.name && token === fence.token);
  }
  async close() {
    this.#isClosed = true;
    this.#loseExpired();
    this.#loseWhere(() => true);
    this.#watchDeadlines();
    await Promise.all(this.#draining.values());
  }
  #gain(added) {
    const { clock, lockNames, onGained, onUseChanged } = this.options;
    const now = clock.now();
    const gained = added.filter(([shard]) => !this.#isClosed && now < this.#deadlineOf(shard)).map(([shard, token]) => {
      const name = shard === LEADERSHIP ? lockNames.leaderLock : lockNames.shardLockPrefix + shard;
      return new ClientGrant(shard, name, token, this.#remainingMs);
    });
    for (const grant of gained)
      this.#held.set(grant.shard, grant);
    this.#watchDeadlines();
    onUseChanged();
    if (gained.length > 0)
      onGained(gained);
  }
  #remainingMs = (grant) => {
    if (this.held(grant.shard) !== grant)
      return 0;
    return Math.max(0, this.#deadlineOf(grant.shard) - this.options.clock.now());
  };
  #deadlineOf(shard) {
    return shard === LEADERSHIP ? this.#leaderDeadline : this.#shardsDeadline;
  }
  #loseExpired() {
    const now = this.options.clock.now();
    if (now < this.#nextDeadline)
      return;
    const blockedMs = this.options.blocks.blockedMsOfLease(this.#sentAt, this.#nextDeadline);
    const cause = blockedMs > 0 ? blockedText(blockedMs) : undefined;
    const expired = this.#loseWhere(({ shard }) => this.#deadlineOf(shard) <= now, cause);
    this.#watchDeadlines();
    if (expired.length > 0)
      this.options.onExpired(expired, blockedMs);
  }
  #loseWhere(isLost, cause) {
    const lost = [...this.#held.values()].filter(isLost);
    if (lost.length === 0)
      return lost;
    for (const grant of lost) {
      grant.lossCause = cause;
      this.#held.delete(grant.shard);
      this.#draining.set(grant, this.#drain(grant));
    }
    for (const grant of lost)
      grant.abort();
    this.options.onLost(lost);
    return lost;
  }
  async #drain(grant) {
    await grant.work.drained(this.options.clock, LOST_WORK_MS);
    this.#draining.delete(grant);
    this.options.onUseChanged();
  }
  #watchDeadlines() {
    const { clock } = this.options;
    this.#nextDeadline = Math.min(...[...this.#held.keys()].map((shard) => this.#deadlineOf(shard)));
    this.#timer?.cancel();
    if (this.#held.size === 0)
      return;
    this.#timer = clock.schedule(Math.min(this.#nextDeadline - clock.now(), CHECK_EVERY_MS2), () => {
      this.#loseExpired();
      this.#watchDeadlines();
    });
  }
}
function tokensOf(grants) {
  const shards = Object.entries(grants?.shardTokens ?? {});
  const tokens = new Map(shards.map(([shard, token]) => [Number(shard), token]));
  return grants?.leaderToken ? tokens.set(LEADERSHIP, grants.leaderToken) : tokens;
}
function leaseMsOf(duration) {
  return duration === undefined ? 0 : durationMs11(duration);
}

// src/client/attach/attachment-renewer.ts
var MIN_RENEW_AFTER_MS = 10;

class AttachmentRenewer {
  options;
  #sequence = 0n;
  #needed = 0n;
  #isWaiting = false;
  #renewAfterMs;
  #timer = null;
  #leader = "";
  #renewedAt;
  #applied = 0n;
  constructor(options) {
    this.options = options;
    this.#renewAfterMs = options.link.leaseMs / 4;
    this.#renewedAt = options.clock.now();
    onAbort(options.link.signal, () => this.#timer?.cancel());
  }
  get leader() {
    const { clock, link } = this.options;
    return clock.now() < this.#renewedAt + link.leaseMs && !link.signal.aborted ? this.#leader || null : null;
  }
  renewSoon() {
    if (this.#needed > this.#sequence)
      return;
    this.#needed = this.#sequence + 1n;
    if (!this.#isWaiting)
      this.#renewIn(0);
  }
  #renewIn(ms) {
    const { clock, link, blocks } = this.options;
    this.#timer?.cancel();
    blocks.expectTimer(ms);
    if (!link.signal.aborted)
      this.#timer = clock.schedule(ms, () => void this.#renew());
  }
  async #renew() {
    const { clock, link, grants, roles, taskFailures, onCanceled, onRenewed } = this.options;
    const { id: attachment, leaseMs, signal, worker } = link;
    if (worker !== null && clock.now() >= this.#renewedAt + UNRENEWED_LEASES * leaseMs)
      return link.onFailure("renewAttachment", notRenewedError());
    const slow = worker?.afterSilence(SLOW_RESULT_MS);
    const state = { ...grants.report(), roles: roles(), taskFailures: taskFailures() };
    const sequence = ++this.#sequence;
    const sentAt = clock.now();
    this.#isWaiting = true;
    this.#renewIn(this.#renewAfterMs / 4);
    try {
      const request = { attachment, sequence, ...state };
      const response = await link.calls.renewAttachment(request, {
        timeoutMs: leaseMs / 2,
        signal
      });
      if (signal.aborted || sequence <= this.#applied)
        return;
      onCanceled(response.canceled);
      grants.apply(sequence, sentAt, response);
      this.#applied = sequence;
      this.#leader = response.leader;
      this.#renewedAt = sentAt;
      this.#renewAfterMs = Math.max(MIN_RENEW_AFTER_MS, leaseMsOf(response.renewAfter));
      if (sequence >= this.#needed)
        this.#renewIn(sentAt + this.#renewAfterMs - clock.now());
      link.onSuccess("renewAttachment");
      onRenewed(response.unserved ?? "");
    } catch (error) {
      const isOvertaken = worker !== null && sequence < this.#applied;
      if (isOvertaken || HedgerowError.is(error, "conflict"))
        return;
      link.onFailure("renewAttachment", error);
      if (sequence === this.#sequence && worker?.isSearching("renewAttachment"))
        this.#renewIn(PAUSE_MS6.first);
    } finally {
      slow?.cancel();
      if (sequence === this.#sequence)
        this.#isWaiting = false;
      if (this.#needed > this.#sequence)
        this.#renewIn(0);
    }
  }
}
function notRenewedError() {
  const problem = "no renewal has succeeded for two leases";
  return new HedgerowError("claim_lost", `${problem}: check the nodes and the network`);
}

// src/client/attach/result-sender.ts
var MAX_IN_FLIGHT2 = 2;
var MAX_RESULTS = 256;
var MAX_BYTES3 = 262144;
var CHAINED_RESULT_BYTES = 32;

class ResultSender {
  runtime;
  link;
  #waiting = [];
  #senders = new CallGate;
  #isStarting = false;
  constructor(runtime, link) {
    this.runtime = runtime;
    this.link = link;
  }
  add(result) {
    if (this.link.signal.aborted)
      return;
    this.#waiting.push(result);
    if (this.#isStarting || this.#senders.count >= MAX_IN_FLIGHT2)
      return;
    this.#sendWaiting();
  }
  flushed(limitMs) {
    return this.#senders.drained(this.runtime.clock, limitMs);
  }
  async #sendWaiting() {
    const leave = this.#senders.enter();
    this.#isStarting = true;
    await null;
    this.#isStarting = false;
    while (this.#waiting.length > 0)
      await this.#send(this.#takeBatch());
    leave();
  }
  #takeBatch() {
    let bytes = 0;
    const end = this.#waiting.findIndex((result, index) => {
      bytes += bytesOf4(result);
      return index === MAX_RESULTS || index > 0 && bytes > MAX_BYTES3;
    });
    return this.#waiting.splice(0, end === -1 ? MAX_RESULTS : end);
  }
  async #send(batch) {
    const { link } = this;
    const { id: attachment, leaseMs: timeoutMs, signal, worker } = link;
    for (let failures = 0, results = batch;!signal.aborted; failures++) {
      try {
        const send = () => link.calls.finishDeliveries({ attachment, results }, { timeoutMs, signal });
        await (worker?.race(SLOW_RESULT_MS, send) ?? send());
        return link.onSuccess("finishDeliveries");
      } catch (error) {
        const isTooLarge = HedgerowError.is(error, "too_large");
        if (isTooLarge && results.length > 1)
          return await this.#sendHalves(results);
        link.onFailure("finishDeliveries", error);
        if (isTooLarge)
          results = results.map(withoutReply);
      }
      if (worker?.isSearching("finishDeliveries"))
        failures = 0;
      await retryPause(this.runtime, failures, signal);
    }
  }
  async #sendHalves(results) {
    const half = Math.floor(results.length / 2);
    await this.#send(results.slice(0, half));
    await this.#send(results.slice(half));
  }
}
function bytesOf4(of) {
  const { result, rejection, changeWithActivities, change = changeWithActivities, chain } = of;
  let bytes = 0;
  if (result.case === "reply")
    bytes += result.value.length;
  if (result.case === "failure")
    bytes += utf8Length(result.value);
  if (rejection !== undefined)
    bytes += utf8Length(rejection.code + rejection.text);
  if (change?.state !== undefined)
    bytes += utf8Length(change.state);
  for (const { input } of change?.startedActivities ?? [])
    bytes += utf8Length(input);
  for (const each of chain ?? [])
    bytes += CHAINED_RESULT_BYTES + bytesOf4(each);
  return bytes;
}
function withoutReply(refused) {
  const { number, result, changeWithActivities, change = changeWithActivities } = refused;
  if (refused.firstAlone)
    return { number, ...refused.firstAlone() };
  if (result.case !== "reply")
    return refused;
  const what = change === undefined ? "the reply" : "the step's result";
  const value = `${what} is too large for a proxy before the node: attach without the proxy`;
  return { number, result: { case: "failure", value } };
}

// src/client/attach/client-attachment.ts
var DETACH_MS = 2000;

class ClientAttachment {
  options;
  node;
  grants;
  renewer;
  #link;
  #results;
  #blocks;
  #end = new AbortController;
  #streamEnd = new AbortController;
  #open = new Map;
  #canceled = new Set;
  #received = 0n;
  #isWatching = false;
  constructor(options) {
    this.options = options;
    const { runtime, calls, node, roles, taskFailures, onGained, onLost, onExpired, onSuccess } = options;
    const { clock } = runtime;
    const link = {
      calls,
      id: node.attachment,
      leaseMs: leaseMsOf(node.lease),
      worker: options.worker,
      onSuccess,
      signal: this.#end.signal,
      onFailure: (method, error) => this.#fail(method, error)
    };
    const onUseChanged = () => this.renewer.renewSoon();
    const blocks = new BlockMeter(clock);
    const grants = new GrantTable({
      clock,
      blocks,
      lockNames: node,
      onGained,
      onLost,
      onExpired,
      onUseChanged
    });
    const onRenewed = (unserved) => {
      options.onRenewed(unserved);
      if (!this.#isWatching)
        this.#watch();
    };
    this.node = node;
    this.grants = grants;
    this.renewer = new AttachmentRenewer({
      clock,
      link,
      grants,
      blocks,
      roles,
      taskFailures,
      onRenewed,
      onCanceled: (numbers) => {
        this.#canceled = new Set(numbers);
        this.#cancel(numbers);
      }
    });
    this.#blocks = blocks;
    this.#link = link;
    this.#results = new ResultSender(runtime, link);
    this.renewer.renewSoon();
  }
  get signal() {
    return this.#end.signal;
  }
  cancelDeliveries(reason) {
    for (const operation of this.#open.values())
      operation.cancel(reason);
  }
  async detach(reason) {
    let __stack = [];
    try {
      const { runtime, onFailure } = this.options;
      const { calls, id: attachment, signal, worker } = this.#link;
      const operation = __using(__stack, new Operation(runtime.clock, "detach", {}, DETACH_MS), 0);
      this.#streamEnd.abort(reason);
      await this.#results.flushed(DETACH_MS / 2);
      if (signal.aborted)
        return;
      const request = { attachment, received: this.#received };
      const send = () => calls.detach(request, { timeoutMs: operation.remainingMs(), signal: operation.signal });
      while (operation.ended === null) {
        try {
          await (worker?.race(SLOW_RESULT_MS, send) ?? send());
          break;
        } catch (error) {
          onFailure("detach", error);
          const isOver = HedgerowError.is(error, "claim_lost");
          if (isOver || !worker?.tolerates("detach", HedgerowError.from(error)))
            break;
        }
        await retryPause(runtime, 0, operation.signal);
      }
      operation.abandon();
      this.#end.abort(reason);
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  #fail(method, error) {
    if (this.signal.aborted)
      return;
    const blockedMs = this.#blockedMsBefore(error);
    if (blockedMs > 0)
      this.options.onBlocked(HedgerowError.from(error), blockedMs);
    else
      this.options.onFailure(method, error);
    if (!HedgerowError.is(error, "claim_lost", "wrong_node"))
      return;
    if (error.code === "wrong_node" && this.#link.worker !== null)
      return;
    const cause = blockedMs > 0 ? blockedText(blockedMs) : error.message;
    const reason = new HedgerowError("claim_lost", `the attachment is lost: ${cause}`);
    this.#end.abort(reason);
    this.#streamEnd.abort(reason);
    this.grants.close();
    this.cancelDeliveries(reason);
  }
  #blockedMsBefore(error) {
    if (!HedgerowError.is(error, "timeout", "outcome_unknown", "claim_lost"))
      return 0;
    const quarterMs = this.#link.leaseMs / 4;
    const blockedMs = this.#blocks.blockedMsSince(this.options.runtime.clock.now() - quarterMs);
    return blockedMs >= quarterMs ? blockedMs : 0;
  }
  async #watch() {
    const { runtime, ready, onMembers, onStreamOpened, onGap } = this.options;
    const { calls, id: attachment, leaseMs, worker, onSuccess } = this.#link;
    const { signal } = this.#streamEnd;
    const idleMs = worker === null ? leaseMs : WORKER_IDLE_MS;
    let unopened = 0;
    this.#isWatching = true;
    for (let sequence = 1n, failures = 0;!signal.aborted; sequence++, failures++) {
      var _hasErr = 0;
      let __stack = [];
      try {
        let isOpen = false;
        const stream = __using(__stack, new Operation(runtime.clock, "stream", { signal }, Infinity), 0);
        const openingMs = Math.min(slowMs(SLOW_OPENING_MS, unopened), idleMs);
        const opening = worker?.afterSilence(openingMs, () => stream.cancel(slowOpeningError()));
        try {
          const request = { attachment, received: this.#received, sequence };
          const call = { idleMs, signal: stream.signal };
          for await (const response of calls.watchAttachment(request, call)) {
            if (signal.aborted)
              break;
            if (response.members.length > 0)
              onMembers(response.members);
            if (!isOpen) {
              [isOpen, failures] = [true, 0];
              opening?.cancel();
              onSuccess("watchAttachment");
              onStreamOpened();
              await ready;
            }
            if (!signal.aborted)
              this.#accept(response);
          }
        } catch (error) {
          if (!signal.aborted)
            this.#fail("watchAttachment", error);
        }
        opening?.cancel();
        unopened = isOpen ? 0 : unopened + 1;
        if (isOpen)
          onGap();
        if (worker?.isSearching("watchAttachment"))
          failures = 0;
        await retryPause(runtime, failures, signal);
      } catch (_catch) {
        var _err = _catch, _hasErr = 1;
      } finally {
        __callDispose(__stack, _err, _hasErr);
      }
    }
  }
  #accept({ deliveries, canceled, renewNow, gap }) {
    if (renewNow)
      this.renewer.renewSoon();
    if (gap)
      this.options.onGap();
    for (const delivery of deliveries) {
      if (delivery.number > this.#received)
        this.#deliver(delivery);
    }
    this.#cancel(canceled);
  }
  #cancel(numbers) {
    for (const number of numbers) {
      this.#open.get(number)?.cancel(new HedgerowError("canceled", "the sender no longer waits"));
    }
  }
  async #deliver(delivery) {
    let __stack = [];
    try {
      const { runtime, handle } = this.options;
      const { number, kind, shard, token } = delivery;
      const timeoutMs = delivery.stream === undefined ? delivery.timeoutMs : Infinity;
      const held = this.grants.held(kind === 3 /* KEY */ ? shard : LEADERSHIP);
      const grant = held?.token === token && !this.#canceled.has(number) ? held : null;
      const operation = __using(__stack, new Operation(runtime.clock, "handler", {}, timeoutMs, grant?.signal), 0);
      this.#received = number;
      this.#open.set(number, operation);
      const result = await handle({
        delivery,
        grant,
        operation,
        maxReplyBytes: this.node.maxMessageBytes
      });
      this.#open.delete(number);
      const hasFailed = this.#link.worker !== null && result.result.case === "failure";
      const cause = hasFailed && { wasInterrupted: grant?.signal.aborted === true };
      this.#results.add({ number, ...result, ...cause });
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
}
function slowOpeningError() {
  const problem = "the attachment's stream has not opened in time";
  return new HedgerowError("timeout", `${problem}: ${SILENT_STREAM_FIX}`);
}

// src/client/attach/delivery-runner.ts
import { timestampMs } from "@bufbuild/protobuf/wkt";

// src/portable/messages/handler-pacer.ts
var SLICE_MS = 10;
var PAUSE2 = { share: 0.1, maxMs: 50 };
var ALARM_WAIT = { share: 0.1, minMs: 50 };
function hasAlarmWaitedTooLong(waitedMs, timeoutMs) {
  return waitedMs > Math.max(ALARM_WAIT.minMs, ALARM_WAIT.share * timeoutMs);
}

class HandlerPacer {
  clock;
  #queues = new Map;
  #spentMs = 0;
  #isQueuing = false;
  constructor(clock) {
    this.clock = clock;
  }
  get isQueuing() {
    return this.#isQueuing;
  }
  run(alarmPrefix, begin) {
    if (this.#isQueuing)
      return this.#runLater(alarmPrefix, begin);
    try {
      return this.#measure(begin);
    } finally {
      if (this.#spentMs >= SLICE_MS && !this.#isQueuing)
        this.#pause();
    }
  }
  async #runLater(alarmPrefix, begin) {
    const queue = this.#queues.get(alarmPrefix) ?? new Set;
    this.#queues.set(alarmPrefix, queue);
    await new Promise((resolve) => void queue.add(resolve));
    let running;
    try {
      running = this.#measure(begin);
    } finally {
      if (this.#spentMs < SLICE_MS)
        this.#resumeNext();
      else
        this.#pause();
    }
    return await running;
  }
  #measure(begin) {
    const startedAt = this.clock.now();
    try {
      return begin();
    } finally {
      this.#spentMs += this.clock.now() - startedAt;
    }
  }
  #pause() {
    const pauseMs = Math.floor(Math.min(PAUSE2.maxMs, PAUSE2.share * (this.#spentMs - SLICE_MS)));
    const [first] = this.#queues;
    this.#isQueuing = true;
    const resume = () => {
      this.#spentMs = 0;
      if (first !== undefined && this.#queues.delete(first[0]))
        this.#queues.set(...first);
      this.#resumeNext();
    };
    this.clock.schedule(pauseMs, pauseMs === 0 ? resume : () => this.clock.schedule(0, resume));
  }
  #resumeNext() {
    for (const [name, queue] of this.#queues) {
      for (const resume of queue) {
        queue.delete(resume);
        resume();
        return;
      }
      this.#queues.delete(name);
    }
    this.#isQueuing = false;
  }
}

// src/client/attach/handler-results.ts
import { create as create15 } from "@bufbuild/protobuf";
var MAX_FAILURE_CHARACTERS = 500;
function replyResult(value, maxBytes) {
  checkBytes("reply", value, maxBytes);
  return { result: { case: "reply", value } };
}
function rejectionResult({ message, code, text }) {
  return { result: { case: "failure", value: message }, rejection: { code, text } };
}
function failureResult(thrown) {
  const value = truncate(messageOf(thrown), MAX_FAILURE_CHARACTERS);
  return { result: { case: "failure", value } };
}
function stepResult(outcome, maxReplyBytes) {
  const result = replyResult(outcome.reply, maxReplyBytes);
  const change = wireChangeOf(outcome);
  const hasActivities = change.startedActivities.length + change.canceledActivities.length > 0;
  return hasActivities ? { ...result, changeWithActivities: change } : { ...result, change };
}
function chainResult(steps) {
  const lastState = steps.findLastIndex(({ outcome }) => outcome?.state !== undefined);
  const chain = steps.map(({ durationMs, outcome, error }, i) => {
    if (outcome === undefined)
      return { ...thrownResult(error), durationMs };
    const change = wireChangeOf(i < lastState ? { ...outcome, state: undefined } : outcome);
    return { result: { case: "reply", value: outcome.reply }, change, durationMs };
  });
  const { outcome, error } = steps[0];
  const firstAlone = () => outcome ? stepResult(outcome, Infinity) : thrownResult(error);
  return { result: { case: undefined }, chain, firstAlone };
}
function thrownResult(thrown) {
  return isRejected(thrown) ? rejectionResult(thrown) : failureResult(thrown);
}
function wireChangeOf(outcome) {
  const { state, alarmInMs, alarmAtMs, cancelAlarm = false, delete: deletes = false } = outcome;
  const changes = outcome.namedAlarms?.map((each) => ({
    ...each,
    cancelAlarm: each.cancelAlarm ?? false
  }));
  return {
    state,
    alarmInMs,
    alarmAtMs,
    cancelAlarm,
    namedAlarms: changes && create15(NamedAlarmChangesSchema, { changes }),
    startedActivities: outcome.startedActivities?.map((each) => create15(ActivityStartSchema, each)) ?? [],
    canceledActivities: [...outcome.canceledActivities ?? []],
    delete: deletes
  };
}

// src/client/attach/delivery-runner.ts
var RUNNING = new AsyncContext;
var HANDLER_NAMES = {
  [1 /* SEND */]: "onSend",
  [2 /* BROADCAST */]: "onBroadcast",
  [3 /* KEY */]: "onKey"
};
var STREAM_HANDLER_NAMES = {
  [1 /* SEND */]: "onStream",
  [2 /* BROADCAST */]: "onStreamBroadcast"
};
var REFUSED2 = { result: { case: "refused", value: true } };

class DeliveryRunner {
  handlers;
  work;
  logger;
  #keys = new KeyedMutex("keys");
  #handling = new CallGate;
  #pacer;
  #isStopped = false;
  constructor(clock, handlers, work, logger) {
    this.handlers = handlers;
    this.work = work;
    this.logger = logger;
    this.#pacer = new HandlerPacer(clock);
  }
  get callers() {
    const run = RUNNING.current;
    return run?.runner === this && !run.hasEnded ? run.open.delivery.callers : undefined;
  }
  drain(clock, boundMs) {
    this.#isStopped = true;
    return this.#handling.count === 0 ? null : this.#handling.drained(clock, boundMs);
  }
  async run(open) {
    let __stack = [];
    try {
      const { delivery, grant, operation, maxReplyBytes } = open;
      const { kind, key, callers, step, stream } = delivery;
      const run = { runner: this, open, hasEnded: false };
      const handle = this.#handlerOf(open, run);
      if (handle === undefined)
        return REFUSED2;
      const turn = __using(__stack, await this.#turnOf(kind === 3 /* KEY */ ? key : null, operation), 0);
      if (turn === null || this.#isStopped)
        return REFUSED2;
      const leaves = [this.#handling.enter(), this.work.enter(), grant?.work.enter()];
      try {
        const begin = () => inProgramTrace(delivery, handle);
        const returned = await this.#pacer.run(isAttempt(step) ? step.prefix : null, () => {
          if (this.#isStopped || !isWanted(open))
            return REFUSED2;
          return callers === "" ? begin() : RUNNING.run(run, begin);
        });
        if (returned === REFUSED2)
          return REFUSED2;
        if (step !== undefined)
          return this.#stepResult(open, returned);
        return replyResult(replyBytesOf(returned), maxReplyBytes);
      } catch (error) {
        const mayReject = kind !== 2 /* BROADCAST */ && stream === undefined;
        const rejection = mayReject ? rejectionIn(error) : null;
        if (rejection !== null)
          return rejectionResult(rejection);
        this.#logFailure(open, error);
        return failureResult(error);
      } finally {
        run.hasEnded = true;
        for (const leave of leaves)
          leave?.();
      }
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  #handlerOf(open, run) {
    const { delivery, grant, operation } = open;
    const { onSend, onBroadcast, onStream, onStreamBroadcast, onKey, steps } = this.handlers;
    const { kind, data, key, id, attempt, from, step, stream } = delivery;
    const signal = () => run.hasEnded && grant !== null && operation.ended === null ? grant.signal : checkOnRead(operation.signal, () => grant?.signal.aborted);
    const facts = () => ({ timeoutMs: operation.remainingMs(), id, attempt, from });
    const context = () => ({
      ...facts(),
      get signal() {
        return signal();
      }
    });
    if (kind === 2 /* BROADCAST */) {
      if (stream !== undefined)
        return onStreamBroadcast && (() => onStreamBroadcast(open));
      return onBroadcast && (() => onBroadcast(data, context()));
    }
    if (grant === null)
      return;
    const fence = () => ({ name: grant.name, token: grant.token });
    if (kind === 1 /* SEND */) {
      if (stream !== undefined)
        return onStream && (() => onStream(open, fence()));
      return onSend && (() => onSend(data, Object.assign(context(), fence())));
    }
    if (kind !== 3 /* KEY */)
      return;
    const keyContext = () => Object.assign(grant.ownedKey(key, signal), facts());
    if (step === undefined)
      return onKey && (() => onKey(data, keyContext()));
    if (steps === undefined)
      return () => Promise.reject(noStepHandlerError(step.prefix, "handlers"));
    return () => steps.run(stepRequestOf(step, open), keyContext());
  }
  #stepResult(open, outcome) {
    const { delivery, grant, operation, maxReplyBytes } = open;
    const { chain } = outcome;
    for (const [i, step] of chain?.entries() ?? []) {
      if (step.outcome === undefined && !isRejected(step.error))
        this.#logFailure(open, step.error, delivery.followers[i - 1]?.id);
    }
    const reason = grant?.signal.aborted ? grant.signal.reason : operation.ended;
    if (reason !== null)
      return failureResult(`the step was aborted, and nothing was stored: ${messageOf(reason)}`);
    return chain === undefined ? stepResult(outcome, maxReplyBytes) : chainResult(chain);
  }
  #logFailure({ delivery, operation }, thrown, id = delivery.id) {
    if (operation.signal.aborted && isAbortError(operation.signal, thrown))
      return;
    const { kind, key, step, stream } = delivery;
    const names = stream === undefined ? HANDLER_NAMES : STREAM_HANDLER_NAMES;
    const fields = {
      handler: step === undefined ? names[kind] : stepHandlerOf(step),
      ...key && { key },
      ...step?.alarmName && { alarm: step.alarmName },
      ...step?.activityEnd && { activity: step.activityEnd.name },
      id
    };
    this.logger.warn("a handler has failed", { ...fields, ...thrownFields(thrown) });
  }
  async #turnOf(key, operation) {
    try {
      return key === null ? undefined : await this.#keys.take(key, operation);
    } catch {
      return null;
    }
  }
}
function stepHandlerOf({ isAlarm, activityEnd }) {
  if (activityEnd !== undefined)
    return activityEnd.outcome.case === "result" ? "done" : "failed";
  return isAlarm ? "onAlarm" : "onMessage";
}
function isAttempt(step) {
  return step?.isAlarm === true || step?.isQueued === true;
}
function isWanted({ delivery: { kind, step, stream }, operation }) {
  if (kind === 2 /* BROADCAST */ && stream === undefined)
    return true;
  if (operation.ended !== null)
    return false;
  const { timeoutMs } = operation;
  return !isAttempt(step) || !hasAlarmWaitedTooLong(timeoutMs - operation.remainingMs(), timeoutMs);
}
function stepRequestOf({
  prefix,
  state,
  isAlarm,
  isQueued,
  alarmName,
  alarmTime,
  namedAlarms,
  timeMs,
  activityEnd
}, open) {
  const alarmAt = alarmTime === undefined ? null : timestampMs(alarmTime);
  const namedAlarmTimes = namedAlarms && new Map(namedAlarms.times.map(({ name, atMs }) => [name, atMs]));
  return {
    prefix,
    state: state ?? null,
    data: isAlarm ? null : open.delivery.data,
    followers: followersOf(open),
    maxReplyBytes: open.maxReplyBytes,
    isQueued,
    endedActivity: activityEnd && endedActivityOf(activityEnd),
    alarmName,
    alarmAt,
    namedAlarmTimes,
    timeMs
  };
}
function endedActivityOf({ id, name, input, outcome }) {
  if (outcome.case !== "failure")
    return { id, name, input, result: outcome.value ?? "null" };
  const { reason, message, code, hasBegun, attempts } = outcome.value;
  const failure = { reason, message, code, hasBegun, attempts };
  return { id, name, input, failure };
}
function followersOf({ delivery: { followers }, operation }) {
  return followers.map(({ data, id, attempt, from, traceparent, tracestate, timeoutMs }) => {
    const remainingMs = () => Math.max(0, timeoutMs - operation.timeoutMs + operation.remainingMs());
    return { data, id, attempt, from, traceparent, tracestate, remainingMs };
  });
}

// src/portable/messages/abandoned-handlers.ts
var STUCK_AFTER_MS = 5000;
var MAX_NAMED = 32;
var STUCK = `a handler still runs ${STUCK_AFTER_MS} ms after its signal aborted: end it when the signal aborts`;

class AbandonedHandlers {
  options;
  #warner;
  #count = 0;
  #stuck = 0;
  constructor(options) {
    this.options = options;
    this.#warner = new RateLimitedWarner(options.runtime.clock, options.logger);
  }
  get count() {
    return this.#count;
  }
  async track(work, fields, observer) {
    const { shutdown } = this.options;
    const ended = work.catch(() => {});
    this.#count++;
    let hasEnded = await this.#endsSoon(ended);
    while (!hasEnded && !shutdown.aborted) {
      const isLost = observer?.awaitsLostWorker?.();
      if (isLost === undefined || !await Promise.race([isLost, ended.then(() => true)]))
        break;
      hasEnded = await this.#endsSoon(ended);
    }
    if (!hasEnded) {
      if (!shutdown.aborted) {
        this.#warn(fields);
        observer?.markStuck();
      }
      this.#stuck++;
      await ended;
      this.#stuck--;
    }
    this.#count--;
  }
  async #endsSoon(ended) {
    let __stack = [];
    try {
      const { runtime, shutdown } = this.options;
      const grace = __using(__stack, new Operation(runtime.clock, "handler", {}, STUCK_AFTER_MS, shutdown), 0);
      try {
        await grace.race(ended);
        return true;
      } catch {
        return false;
      }
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  #warn(fields) {
    if (this.#stuck < MAX_NAMED)
      this.options.logger.warn(STUCK, fields);
    else
      this.#warner.warn("stuck", STUCK, fields);
  }
}
async function runTask(abandoned, name, signal, task) {
  const work = (async () => task())();
  const unfollow = onAbort(signal, () => void abandoned.track(work, { handler: name }));
  return await work.finally(unfollow);
}

// src/client/attach/granted-tasks.ts
class GrantedTasks {
  options;
  #tasks = new Map;
  #leaderTasks = new Set;
  #abandoned;
  constructor(options) {
    this.options = options;
    this.#abandoned = new AbandonedHandlers(options);
  }
  get leaderKeepsFailing() {
    return [...this.#leaderTasks].some((task) => task.keepsFailing);
  }
  whileLeader(task) {
    const run = ({ name, token }, signal) => task({ name, token, signal });
    return this.#add("leader", "whileLeader", () => LEADERSHIP, run);
  }
  whileOwner(key, task) {
    const run = (grant, signal) => task(grant.ownedKey(key, () => signal));
    return this.#add("owner", `whileOwner ${key}`, () => this.options.shardOf(key), run);
  }
  begin(gained) {
    const byShard = new Map(gained.map((grant) => [grant.shard, grant]));
    for (const [task, shard] of this.#tasks) {
      const grant = byShard.get(shard());
      if (grant !== undefined)
        task.begin(grant.signal);
    }
  }
  #add(kind, name, shard, run) {
    const { runtime, logger, work, held } = this.options;
    const onFailure = () => this.options.onFailure(kind);
    const task = new HeldTask(name, { runtime, logger, onFailure }, (signal) => {
      const grant = held(shard());
      if (grant === null)
        throw grantLostError(shard());
      const start = () => runTask(this.#abandoned, name, signal, () => run(grant, signal));
      return work.run(() => grant.work.run(start));
    });
    this.#tasks.set(task, shard);
    if (kind === "leader")
      this.#leaderTasks.add(task);
    const grant = held(shard());
    if (grant !== null)
      task.begin(grant.signal);
    return () => {
      this.#tasks.delete(task);
      this.#leaderTasks.delete(task);
      task.end();
    };
  }
}

// src/client/attach/offered-roles.ts
var WITHOUT_ROLE = {
  leads: "isLeader stays false in a process without work for the leader: add whileLeader or onSend",
  owns: "owned stays null in a process without work for keys: add observeOwned, whileOwner or onKey"
};
var UNSUPPORTED2 = {
  leads: "a node without a store never leads: start it with --store",
  owns: "keys have no owners: start the nodes with --shards, such as 251"
};
var SIDECAR_HANDLERS = [
  "onSend",
  "onBroadcast",
  "onKey",
  "onStream",
  "onStreamBroadcast"
];

class OfferedRoles {
  handlers;
  logger;
  onChange;
  #users;
  #warned = new Set;
  #isWithdrawn = false;
  constructor(handlers, logger, onChange) {
    this.handlers = handlers;
    this.logger = logger;
    this.onChange = onChange;
    const { onKey, steps } = handlers;
    this.#users = { leads: leaderHandlersOf(handlers), owns: onKey || steps ? 1 : 0 };
  }
  offerTo(node) {
    const { onSend, onBroadcast, onStream, onStreamBroadcast, onKey } = this.handlers;
    if (node.isWorker) {
      const owns = !this.#isWithdrawn && this.handlers.steps !== undefined;
      return { leads: false, handlesSend: false, owns, handlesKey: false, handlesBroadcast: false };
    }
    const offers = (role) => !this.#isWithdrawn && this.#users[role] > 0 && supports(node, role);
    const [leads, owns] = [offers("leads"), offers("owns")];
    const leaderTasks = this.#users.leads - leaderHandlersOf(this.handlers);
    return {
      leads,
      handlesSend: leads && onSend !== undefined,
      owns,
      handlesKey: owns && onKey !== undefined,
      ...leads && leaderTasks > 0 && { hasLeaderTask: true },
      handlesBroadcast: !this.#isWithdrawn && onBroadcast !== undefined,
      ...leads && onStream && { handlesStream: true },
      ...!this.#isWithdrawn && onStreamBroadcast && { handlesStreamBroadcast: true }
    };
  }
  unsupportedError(node) {
    if (node.isWorker) {
      const work = sidecarHandlerOf(this.handlers) ?? this.#sidecarTask;
      return work === undefined ? null : needsSidecarError(`attach: ${work}`);
    }
    const roles = ["leads", "owns"];
    const role = roles.find((each) => this.#users[each] > 0 && !supports(node, each));
    return role === undefined ? null : unsupportedRoleError("attach", role);
  }
  get #sidecarTask() {
    if (this.#users.leads > 0)
      return "whileLeader";
    const hasTask = this.#users.owns > (this.handlers.steps ? 1 : 0);
    return hasTask ? "whileOwner or observeOwned" : undefined;
  }
  add(role, end) {
    let isAdded = true;
    if (++this.#users[role] === 1)
      this.onChange();
    return () => {
      if (!isAdded)
        return;
      isAdded = false;
      end();
      if (--this.#users[role] === 0)
        this.onChange();
    };
  }
  warnUnlessOffered(role, warning = WITHOUT_ROLE[role]) {
    if (this.#users[role] > 0 || this.#warned.has(role))
      return;
    this.#warned.add(role);
    this.logger.warn(warning);
  }
  withdrawAll() {
    this.#isWithdrawn = true;
    this.onChange();
  }
}
function roleError(what, node, role) {
  if (node.isWorker)
    return needsSidecarError(what);
  return supports(node, role) ? null : unsupportedRoleError(what, role);
}
function sidecarHandlerOf(handlers) {
  return SIDECAR_HANDLERS.find((name) => handlers[name] !== undefined);
}
function leaderHandlersOf({ onSend, onStream }) {
  return (onSend ? 1 : 0) + (onStream ? 1 : 0);
}
function supports({ leaderLock, shards }, role) {
  return role === "leads" ? leaderLock !== "" : shards > 0;
}
function unsupportedRoleError(what, role) {
  return new HedgerowError("not_supported", `${what}: ${UNSUPPORTED2[role]}`);
}

// src/client/attach/outage-log.ts
class OutageLog {
  logger;
  #failing = new Set;
  #logged = new Set;
  constructor(logger) {
    this.logger = logger;
  }
  failed(method, error) {
    const isOutage = mayRepeat(error, "read");
    const kind = isOutage ? "outage" : error.code;
    this.#failing.add(method);
    if (this.#logged.has(kind))
      return;
    this.#logged.add(kind);
    const problem = isOutage ? "the node is unavailable" : "the node has refused the attachment";
    this.logger.warn(`${problem}: trying again`, { method, ...errorFields(error) });
  }
  failedByBlock(error, blockedMs) {
    const fields = { blockedMs: Math.round(blockedMs) };
    if (error.code === "claim_lost") {
      const problem = "the attachment has expired while this process was blocked";
      this.logger.warn(`${problem}: ${BLOCKED_FIX}`, fields);
    } else {
      const message = "a call has failed while this process was blocked";
      this.logger.debug(message, { ...fields, ...errorFields(error) });
    }
  }
  expired(grants, blockedMs) {
    const shards = grants.filter(({ shard }) => shard !== LEADERSHIP).length;
    const fields = { leadership: shards < grants.length, shards };
    if (blockedMs > 0) {
      const problem = "grants have expired while this process was blocked";
      this.logger.warn(`${problem}: ${BLOCKED_FIX}`, {
        ...fields,
        blockedMs: Math.round(blockedMs)
      });
    } else {
      const fix = "check the node, its database and the network";
      this.logger.warn(`grants were not renewed in time: ${fix}`, fields);
    }
  }
  workerExpired(blockedMs) {
    const problem = "the worker's lease was not renewed in time";
    if (blockedMs > 0) {
      const fields = { blockedMs: Math.round(blockedMs) };
      this.logger.warn(`${problem}, since this process was blocked: ${BLOCKED_FIX}`, fields);
    } else {
      this.logger.warn(`${problem}: check the nodes, their database and the network`);
    }
  }
  succeeded(method) {
    if (!this.#failing.delete(method) || this.#failing.size > 0)
      return;
    this.#logged.clear();
    this.logger.info("the node serves this process again");
  }
  awaitStream() {
    this.#failing.clear();
    this.#failing.add("watchAttachment");
  }
}

// src/client/attach/process-readiness.ts
class ProcessReadiness {
  logger;
  #hasStreamed = false;
  #wasComplete = false;
  #unserved = "";
  constructor(logger) {
    this.logger = logger;
  }
  get isReady() {
    return this.#hasStreamed && this.#wasComplete;
  }
  onStreamOpened() {
    this.#hasStreamed = true;
  }
  onRenewed(unserved, hasRoles) {
    this.#wasComplete ||= unserved === "" && hasRoles;
    if (unserved === this.#unserved)
      return;
    this.#unserved = unserved;
    if (unserved === "")
      this.logger.info("all actors and keyStates are served now");
    else
      this.logger.error("some actors or keyStates are not served", { error: unserved });
  }
}

// src/client/attach/attached-member.ts
var CLOSE_WORK_MS = 5000;
var DRAIN_MS2 = 500;
var WORKER_PROBLEM = "a worker runs only actors and keyStates";

class AttachedMember {
  options;
  #roles;
  #deliveries;
  #tasks;
  #ownedObservers;
  #memberObservers;
  #outages;
  #readiness;
  #retries;
  #loop;
  #work = new CallGate;
  #utf8 = new TextEncoder;
  #closing = new AbortController;
  #closed = new AbortController;
  #ready = Promise.withResolvers();
  #attachment = null;
  #members = [];
  #isInBackground = false;
  #isCloseCalled = false;
  #loggedRoles = new Set;
  #taskFailures = noFailures();
  constructor(options) {
    this.options = options;
    const { runtime, logger, calls, handlers, process: process2 } = options;
    const shardOf = (key) => this.#shardOf(key);
    this.#roles = new OfferedRoles(handlers, logger, () => this.#attachment?.renewer.renewSoon());
    this.#deliveries = new DeliveryRunner(runtime.clock, handlers, this.#work, logger);
    this.#tasks = new GrantedTasks({
      runtime,
      logger,
      shardOf,
      work: this.#work,
      shutdown: this.#closed.signal,
      held: (shard) => this.#held(shard),
      onFailure: (kind) => this.countTaskFailure(kind)
    });
    this.#ownedObservers = new OwnedObservers(logger, shardOf);
    this.#memberObservers = new MemberObservers(runtime.clock, (error) => this.#logCallback("observer", error), ({ state }) => state === "participant");
    this.#outages = new OutageLog(logger);
    this.#readiness = new ProcessReadiness(logger);
    this.#retries = new WorkerRetries(runtime.clock, options.addresses ?? new NodeAddresses([""]));
    this.#loop = new AttachLoop({
      runtime,
      logger,
      outages: this.#outages,
      calls,
      process: process2,
      steps: handlers.steps,
      mayBeWorker: handlers.steps !== undefined && sidecarHandlerOf(handlers) === undefined,
      retries: this.#retries,
      closing: this.#closing.signal,
      serve: (node) => this.#serve(node)
    });
  }
  async start(wait = {}) {
    await this.#loop.start(wait);
    this.#allowHandlersSoon();
  }
  startInBackground() {
    this.#isInBackground = true;
    this.#loop.startInBackground();
    this.#allowHandlersSoon();
  }
  #allowHandlersSoon() {
    sleep(this.options.runtime.clock, 0).then(this.#ready.resolve);
  }
  get node() {
    return this.#attachment?.node ?? null;
  }
  get attachmentId() {
    return this.#attachment?.signal.aborted === false ? this.#attachment.node.attachment : null;
  }
  get callers() {
    return this.#deliveries.callers;
  }
  get graceMs() {
    return this.options.activities?.maxCloseMs ?? 0;
  }
  get isReady() {
    return this.#readiness.isReady;
  }
  get leader() {
    return this.#attachment?.renewer.leader ?? null;
  }
  get isLeader() {
    const warning = this.node?.isWorker ? needsSidecarError("isLeader").message : undefined;
    this.#roles.warnUnlessOffered("leads", warning);
    return this.#held(LEADERSHIP) !== null;
  }
  owned(key) {
    checkKey(key);
    if (this.node?.isWorker)
      throw noFenceError();
    this.#checkRole("owned", "owns");
    this.#roles.warnUnlessOffered("owns");
    const grant = this.#held(this.#shardOf(key));
    return grant?.ownedKey(key, () => grant.signal) ?? null;
  }
  whileLeader(task) {
    this.#checkRole("whileLeader", "leads");
    return this.#roles.add("leads", this.#tasks.whileLeader(task));
  }
  whileOwner(key, task) {
    checkKey(key);
    this.#checkRole("whileOwner", "owns");
    return this.#roles.add("owns", this.#tasks.whileOwner(key, task));
  }
  observeOwned(observer, { initial = false } = {}) {
    this.#checkRole("observeOwned", "owns");
    const held = initial ? () => this.#attachment?.grants.heldShards() ?? [] : undefined;
    return this.#roles.add("owns", this.#ownedObservers.observe(observer, held));
  }
  members() {
    return [...this.#members];
  }
  observe(observer, { participantsOnly = false, initial = false } = {}) {
    const present = initial ? this.members() : undefined;
    return this.#memberObservers.observe(observer, participantsOnly, present);
  }
  invalidate(fence) {
    this.#attachment?.grants.invalidate(fence);
  }
  countTaskFailure(kind) {
    this.#taskFailures[kind]++;
  }
  async close(waits) {
    if (!this.#isCloseCalled)
      this.#close(waits);
    if (this.#closed.signal.aborted)
      return;
    await new Promise((resolve) => onAbort(this.#closed.signal, resolve));
  }
  async #close(waits) {
    this.#isCloseCalled = true;
    if (this.options.activities !== undefined)
      await this.options.activities.close();
    const reason = new HedgerowError("stopped", "the client is closed");
    const { clock } = this.options.runtime;
    const attachment = this.#attachment;
    this.#closing.abort(reason);
    this.#ready.resolve();
    const drained = this.#deliveries.drain(clock, DRAIN_MS2);
    if (drained !== null)
      await drained;
    this.#roles.withdrawAll();
    attachment?.grants.close();
    attachment?.cancelDeliveries(reason);
    const onWorkEnded = waits?.endIfStuck();
    await this.#work.drained(clock, CLOSE_WORK_MS);
    onWorkEnded?.();
    await sleep(clock, 0);
    await attachment?.detach(reason);
    this.#closed.abort(reason);
  }
  async #serve(node) {
    const { runtime, calls, work } = this.options;
    const unsupported = this.#roles.unsupportedError(node);
    if (unsupported !== null) {
      const problem = this.node ? "the node has other flags now" : "the node lacks a flag";
      this.#loop.onUnsupported(node.isWorker ? WORKER_PROBLEM : problem, unsupported);
    }
    this.#taskFailures = noFailures();
    const attachment = new ClientAttachment({
      runtime,
      calls,
      node,
      worker: node.isWorker ? this.#retries : null,
      ready: this.#ready.promise,
      roles: () => this.#roles.offerTo(node),
      taskFailures: () => ({
        ...this.#taskFailures,
        leaderKeepsFailing: this.#tasks.leaderKeepsFailing
      }),
      handle: (open) => work?.run(() => this.#deliveries.run(open)) ?? this.#deliveries.run(open),
      onGained: (grants) => {
        this.#tasks.begin(grants);
        this.#notifyOwned(grants, []);
      },
      onLost: (grants) => this.#notifyOwned([], grants),
      onExpired: (grants, blockedMs) => node.isWorker ? this.#outages.workerExpired(blockedMs) : this.#outages.expired(grants, blockedMs),
      onBlocked: (error, blockedMs) => this.#outages.failedByBlock(error, blockedMs),
      onRenewed: (unserved) => this.#readiness.onRenewed(unserved, this.#roles.unsupportedError(node) === null),
      onMembers: (members) => this.#setMembers(members),
      onStreamOpened: () => {
        if (this.#loop.isProgramRunning)
          this.#notifyGap();
        this.#readiness.onStreamOpened();
        this.#loop.onStreamOpened();
        this.#ready.promise.then(() => this.options.activities?.start());
      },
      onGap: () => this.#notifyGap(),
      onSuccess: (method) => {
        this.#retries.onSuccess(method);
        this.#outages.succeeded(method);
      },
      onFailure: (method, error) => this.#loop.onFailure(method, error)
    });
    this.#attachment = attachment;
    await new Promise((resolve) => onAbort(attachment.signal, resolve));
    await attachment.grants.close();
  }
  #checkRole(what, role) {
    if (this.node === null || this.#loggedRoles.has(role))
      return;
    const error = roleError(what, this.node, role);
    if (error === null)
      return;
    if (!this.#isInBackground)
      throw error;
    this.#loggedRoles.add(role);
    const problem = this.node.isWorker ? WORKER_PROBLEM : "the node lacks a flag";
    this.options.logger.error(problem, errorFields(error));
  }
  #held(shard) {
    return this.#attachment?.grants.held(shard) ?? null;
  }
  #shardOf(key) {
    return Number(xxh64(this.#utf8.encode(key)) % BigInt(this.node?.shards || 1));
  }
  #setMembers(listed) {
    const members = listed.map(memberFromWire);
    if (JSON.stringify(members) === JSON.stringify(this.#members))
      return;
    this.#members = members;
    this.#memberObservers.notify(this.members());
  }
  #notifyOwned(gained, lost) {
    const isShard = ({ shard }) => shard !== LEADERSHIP;
    if (!gained.some(isShard) && !lost.some(isShard))
      return;
    this.#ownedObservers.notify(gained, lost);
  }
  #notifyGap() {
    const { onGap } = this.options.handlers;
    if (onGap === undefined || this.#closing.signal.aborted)
      return;
    (async () => onGap())().catch((error) => this.#logCallback("onGap", error));
  }
  #logCallback(name, error) {
    this.options.logger.error("callback failed", { name, ...thrownFields(error) });
  }
}
function noFailures() {
  return { leader: 0n, owner: 0n, lock: 0n };
}

// src/client/attach/attachment-calls.ts
function attachmentCallsOf(repeating) {
  const calls = repeating.with({ retries: 0, graceMs: 0 });
  const { addresses } = calls;
  const { attach, renewAttachment, finishDeliveries, detach, watchAttachment } = HedgerowService.method;
  const unary = (method) => {
    return (request, options) => {
      const url = addresses.current;
      return calls.unary(method, request, options).catch((error) => {
        if (mayRepeat(HedgerowError.from(error), "read"))
          addresses.leave(url);
        throw error;
      });
    };
  };
  return {
    attach: unary(attach),
    renewAttachment: unary(renewAttachment),
    finishDeliveries: unary(finishDeliveries),
    detach: unary(detach),
    watchAttachment: (request, options) => calls.stream(watchAttachment, [request], options)
  };
}

// src/portable/activities/activity-worker.ts
import { create as create18 } from "@bufbuild/protobuf";
import { durationFromMs as durationFromMs8, durationMs as durationMs12 } from "@bufbuild/protobuf/wkt";

// src/portable/activities/call-failures.ts
var PAUSE_MS7 = { first: 25, longest: 1000 };
var PATIENCE_MS2 = 15000;

class CallFailures {
  runtime;
  logger;
  problem;
  #count = 0;
  #since = 0;
  #hasWarned = false;
  constructor(runtime, logger, problem) {
    this.runtime = runtime;
    this.logger = logger;
    this.problem = problem;
  }
  onSuccess() {
    if (this.#hasWarned)
      this.logger.info("the nodes serve this process's activities again");
    this.#count = 0;
    this.#hasWarned = false;
  }
  async pauseAfter(thrown, signal) {
    const now = this.runtime.clock.now();
    const error = HedgerowError.from(thrown);
    if (this.#count === 0)
      this.#since = now;
    const isDue = now - this.#since >= PATIENCE_MS2 || error.code === "forbidden";
    const level = isDue && !this.#hasWarned ? "warn" : "debug";
    this.#hasWarned ||= isDue;
    this.logger[level](`${this.problem}: trying again`, errorFields(error));
    await sleepWithBackoff(this.runtime, this.#count++, PAUSE_MS7, signal).catch(() => {});
  }
}

// src/portable/activities/outcome-sender.ts
import { create as create16 } from "@bufbuild/protobuf";
var MAX_IN_FLIGHT3 = 4;
var MAX_CHARACTERS = 512 * 1024;
var TIMEOUT_MS = { first: 2000, longest: 16000 };
var CLOSING_TIMEOUT_MS = 500;

class OutcomeSender {
  runtime;
  logger;
  calls;
  #waiting = new Set;
  #senders = new CallGate;
  #closed = new AbortController;
  #failures;
  #unsent = 0;
  #firstTimeoutMs = TIMEOUT_MS.first;
  #isStarting = false;
  constructor(runtime, logger, calls) {
    this.runtime = runtime;
    this.logger = logger;
    this.calls = calls;
    this.#failures = new CallFailures(runtime, logger, "the ends of activities cannot be stored");
  }
  add({ prefix, key, id, fence }, outcome, lock) {
    this.#waiting.add({ attempt: { prefix, key, id, token: fence?.token ?? "", outcome }, lock });
    this.#unsent++;
    if (!this.#isStarting && this.#senders.count < MAX_IN_FLIGHT3)
      this.#sendWaiting();
  }
  hurry() {
    this.#firstTimeoutMs = CLOSING_TIMEOUT_MS;
  }
  async close(limitMs) {
    await this.#senders.drained(this.runtime.clock, limitMs);
    if (this.#unsent > 0) {
      const problem = "the ends of activities were not stored before the close, so they may run again";
      this.logger.warn(`${problem}: check the nodes and their database`, {
        activities: this.#unsent
      });
    }
    this.#closed.abort(new HedgerowError("stopped", "the process has closed"));
  }
  async #sendWaiting() {
    const leave = this.#senders.enter();
    this.#isStarting = true;
    await null;
    this.#isStarting = false;
    while (this.#waiting.size > 0) {
      const batch = this.#takeBatch();
      await this.#send(batch.map(({ attempt }) => attempt));
      for (const { lock } of batch)
        lock?.drop();
      this.#unsent -= batch.length;
    }
    leave();
  }
  #takeBatch() {
    const batch = [];
    let characters = 0;
    for (const unsent of this.#waiting) {
      characters += charactersOf(unsent.attempt);
      if (batch.length === MAX_ATTEMPTS_PER_CALL || characters > MAX_CHARACTERS)
        break;
      batch.push(unsent);
      this.#waiting.delete(unsent);
    }
    return batch;
  }
  async #send(batch) {
    const { signal } = this.#closed;
    let attempts = batch;
    let timeoutMs = this.#firstTimeoutMs;
    while (!signal.aborted) {
      try {
        await this.calls.finish(create16(FinishActivitiesRequestSchema, { attempts }), {
          timeoutMs,
          signal
        });
        return this.#failures.onSuccess();
      } catch (error) {
        if (HedgerowError.is(error, "too_large")) {
          if (attempts.length > 1)
            return await this.#sendHalves(attempts);
          attempts = attempts.map(withoutResult);
        }
        if (HedgerowError.is(error, "timeout", "outcome_unknown"))
          timeoutMs = Math.min(2 * timeoutMs, TIMEOUT_MS.longest);
        if (!signal.aborted)
          await this.#failures.pauseAfter(error, signal);
      }
    }
  }
  async #sendHalves(attempts) {
    const half = Math.floor(attempts.length / 2);
    await this.#send(attempts.slice(0, half));
    await this.#send(attempts.slice(half));
  }
}
function charactersOf({ prefix, key, outcome }) {
  const text = outcome.case === "rejection" ? outcome.value.text : outcome.value;
  return prefix.length + key.length + (typeof text === "string" ? text.length : 0);
}
function withoutResult(attempt) {
  if (attempt.outcome.case !== "result")
    return attempt;
  const text = "the result is too large for a proxy before the node: raise the proxy's limit";
  const value = create16(RejectionSchema, { code: RESULT_TOO_LARGE, text });
  return { ...attempt, outcome: { case: "rejection", value } };
}

// src/portable/activities/worker-attempt.ts
import { create as create17 } from "@bufbuild/protobuf";
var LINGER_MS2 = 5000;
var CLOSE_LINGER_MS = 1000;
var MAX_FAILURE_CHARACTERS2 = 500;
var ATTEMPT_ENDED = new HedgerowError("canceled", "the attempt has ended");
var REFUSED3 = { case: "refused", value: true };
var INTERRUPTED = { case: "interrupted", value: true };
var CRASHED = { case: "crashed", value: true };

class WorkerAttempt {
  context;
  offered;
  attempt;
  onEnded;
  lock;
  #fence;
  #controller = new AbortController;
  #timers = [];
  #phase = "waiting";
  #decided = null;
  constructor(context, offered, attempt, granted, onEnded) {
    this.context = context;
    this.offered = offered;
    this.attempt = attempt;
    this.onEnded = onEnded;
    this.#fence = granted.fence;
    this.lock = context.keepLock({
      ...granted,
      onLost: (reason, blockedMs) => this.#onLockLost(reason, blockedMs)
    });
  }
  async run() {
    const { declared, warnings } = this.offered;
    const { key } = this.attempt;
    try {
      const input = await declared.decode("input", this.attempt.input, { key, warnings });
      const returned = await this.context.pacer.run(null, () => this.#begin(input));
      if (this.#phase === "ended")
        return;
      this.#end(this.#decided ?? {
        case: "result",
        value: await declared.encodeResult(returned, { key, warnings })
      });
    } catch (thrown) {
      this.lock.check();
      this.#end(this.#outcomeOfThrow(thrown));
    }
  }
  cancel() {
    if (this.#phase === "waiting")
      this.#end(REFUSED3);
    else if (!this.#controller.signal.aborted)
      this.#controller.abort(new HedgerowError("canceled", "the activity was canceled"));
  }
  refuseUnlessBegun() {
    if (this.#phase === "waiting")
      this.#end(REFUSED3);
  }
  interrupt(reason) {
    this.#signal(reason, INTERRUPTED, CLOSE_LINGER_MS);
  }
  #begin(input) {
    this.lock.check();
    if (this.#phase === "ended")
      return;
    const { clock, node, runHandler } = this.context;
    const { declared } = this.offered;
    const { id, key, name, attempt, traceparent } = this.attempt;
    const signal = checkOnRead(this.#controller.signal, () => this.lock.check());
    const activity = addNode({ id, key, name, attempt, signal, fence: this.#fence }, node());
    this.#phase = "running";
    this.#timers.push(clock.schedule(declared.policy.timeoutMs, () => this.#onTimeout()));
    return runHandler(traceparent, () => declared.run(activity, input));
  }
  #outcomeOfThrow(thrown) {
    const { signal } = this.#controller;
    const rejection = rejectionIn(thrown);
    const isFailure = rejection === null || rejection.code === RESULT_TOO_LARGE;
    if (isFailure && !(signal.aborted && isAbortError(signal, thrown)))
      this.#warn("an activity has failed", thrownFields(thrown));
    if (this.#decided !== null)
      return this.#decided;
    if (rejection === null)
      return failureOf2(thrown);
    const { code, text } = rejection;
    return { case: "rejection", value: create17(RejectionSchema, { code, text }) };
  }
  #onTimeout() {
    const problem = `not done within ${this.offered.declared.policy.timeoutMs} ms`;
    const reason = new HedgerowError("timeout", `${problem}: shorten the activity, or raise its timeoutMs`);
    if (!this.#controller.signal.aborted)
      this.#warn("an activity has failed", { error: reason.message });
    this.#signal(reason, failureOf2(reason), LINGER_MS2);
  }
  #onLockLost(reason, blockedMs) {
    if (this.#phase === "running" && !this.#controller.signal.aborted) {
      const fix = blockedMs > 0 ? BLOCKED_FIX : "if it happens again, check the nodes, their database and the network";
      this.#warn(`an activity has lost its lock: ${fix}`, { error: reason.message });
    }
    this.#signal(reason, blockedMs > 0 ? CRASHED : INTERRUPTED, LINGER_MS2);
  }
  #signal(reason, outcome, lingerMs) {
    this.refuseUnlessBegun();
    if (this.#phase === "ended")
      return;
    const giveUp = () => {
      this.#warn("an activity still runs after its signal has aborted: end it when the signal aborts", {});
      this.#end(this.#decided ?? outcome);
    };
    this.#timers.push(this.context.clock.schedule(lingerMs, giveUp));
    if (this.#controller.signal.aborted)
      return;
    this.#decided = outcome;
    this.#controller.abort(reason);
  }
  #end(outcome) {
    if (this.#phase === "ended")
      return;
    const hasBegun = this.#phase === "running";
    this.#phase = "ended";
    for (const timer of this.#timers)
      timer.cancel();
    if (hasBegun)
      this.#controller.abort(ATTEMPT_ENDED);
    this.onEnded(outcome);
  }
  #warn(message, fields) {
    const { prefix, key, name, id, attempt } = this.attempt;
    this.context.warner.warn(`${prefix} ${name} ${message}`, message, {
      key,
      activity: name,
      id,
      attempt,
      ...fields
    });
  }
}
function failureOf2(thrown) {
  return { case: "failure", value: truncate(messageOf(thrown), MAX_FAILURE_CHARACTERS2) };
}

// src/portable/activities/activity-worker.ts
var RESPONSE_MS2 = 3000;
var FAILED_FOR_MS = 60000;
var MIN_IDLE_MS = 20;
var WITHDRAW_MS = 500;
var FLUSH_MS = 2000;
var MAX_PROCESS_CHARACTERS = 80;

class ActivityWorker {
  options;
  #id;
  #offers = new Map;
  #attempts = new Map;
  #unended = new CallGate;
  #context;
  #outcomes;
  #failures;
  #phase = "new";
  #interruption = new AbortController;
  #sequence = 0;
  #failed = [];
  #knownCanceled = [];
  #withdrawn = Promise.withResolvers();
  #hasWithdrawn = false;
  #closed = null;
  constructor(options) {
    this.options = options;
    const { runtime, logger, calls, keepLock, node, runHandler } = options;
    const { clock } = runtime;
    this.#id = runtime.random.id();
    for (const offered of options.activities)
      this.#offers.set(offerNameOf(offered.prefix, offered.declared.name), {
        ...offered,
        running: 0
      });
    const warner = new RateLimitedWarner(clock, logger);
    this.#context = { clock, warner, pacer: new HandlerPacer(clock), keepLock, node, runHandler };
    this.#outcomes = new OutcomeSender(runtime, logger, calls);
    this.#failures = new CallFailures(runtime, logger, "activities cannot begin");
  }
  get maxCloseMs() {
    return Math.max(WITHDRAW_MS, this.#graceMs + CLOSE_LINGER_MS) + FLUSH_MS;
  }
  get #graceMs() {
    return this.options.graceMs ?? DEFAULT_ACTIVITY_GRACE_MS;
  }
  start() {
    if (this.#phase !== "new")
      return;
    this.#phase = "open";
    this.#poll();
  }
  close() {
    this.#closed ??= this.#close();
    return this.#closed;
  }
  async #close() {
    const {
      runtime: { clock },
      waits
    } = this.options;
    if (this.#phase === "new")
      this.#withdrawn.resolve();
    this.#phase = "closing";
    const reason = new HedgerowError("stopped", "the process is stopping");
    const grace = new AbortController;
    const graceEndsAt = clock.now() + this.#graceMs;
    waits?.spareJob(grace.signal);
    this.#outcomes.hurry();
    this.#interruption.abort(reason);
    const withdrawn = untilEnded(clock, [this.#withdrawn.promise], WITHDRAW_MS);
    for (const attempt of this.#attempts.values())
      attempt.refuseUnlessBegun();
    await this.#unended.drained(clock, this.#graceMs);
    grace.abort(reason);
    for (const attempt of this.#attempts.values())
      attempt.interrupt(reason);
    await this.#unended.drained(clock, 2 * CLOSE_LINGER_MS);
    await withdrawn;
    this.#phase = "closed";
    this.#interruption.abort(reason);
    await this.#outcomes.close(Math.max(0, graceEndsAt - clock.now()) + FLUSH_MS);
  }
  async #poll() {
    const {
      runtime: { clock },
      calls
    } = this.options;
    let wasIdle = false;
    while (this.#phase !== "closed") {
      if (this.#interruption.signal.aborted)
        this.#interruption = new AbortController;
      const { signal } = this.#interruption;
      const isClosing = this.#phase === "closing";
      const request = this.#nextRequest(isClosing);
      const sentAt = clock.now();
      let response;
      try {
        response = await calls.acquire(request, {
          timeoutMs: MAX_ACTIVITY_WAIT_MS + RESPONSE_MS2,
          signal
        });
      } catch (error) {
        this.#failed.push({ sequence: request.sequence, at: clock.now() });
        if (!signal.aborted)
          await this.#failures.pauseAfter(error, signal);
        continue;
      }
      this.#failures.onSuccess();
      this.#accept(response, sentAt);
      this.#hasWithdrawn = isClosing;
      if (isClosing)
        this.#withdrawn.resolve();
      const isIdle = response.attempts.length === 0;
      const pauseMs = isIdle && wasIdle ? sentAt + MIN_IDLE_MS - clock.now() : 0;
      wasIdle = isIdle;
      if (pauseMs > 0)
        await sleep(clock, pauseMs, signal).catch(() => {});
    }
  }
  #nextRequest(isClosing) {
    const listedSince = this.options.runtime.clock.now() - FAILED_FOR_MS;
    this.#failed = this.#failed.filter(({ at }) => at > listedSince).slice(-MAX_FAILED_SEQUENCES);
    const isUrgent = isClosing && !this.#hasWithdrawn;
    return create18(AcquireActivitiesRequestSchema, {
      worker: this.#id,
      process: truncate(this.options.process, MAX_PROCESS_CHARACTERS),
      sequence: ++this.#sequence,
      failedSequences: this.#failed.map(({ sequence }) => sequence),
      offers: Array.from(this.#offers.values(), ({ prefix, declared, running }) => ({
        prefix,
        handler: policyToWire(declared.name, declared.policy),
        capacity: isClosing ? 0 : Math.max(0, declared.maxConcurrent - running)
      })),
      knownCanceled: this.#knownCanceled,
      wait: durationFromMs8(isUrgent ? 0 : MAX_ACTIVITY_WAIT_MS)
    });
  }
  #accept({ attempts, canceled, lease, heldFor }, sentAt) {
    const leaseMs = lease === undefined ? 0 : durationMs12(lease);
    const deadline = sentAt + (heldFor === undefined ? 0 : durationMs12(heldFor));
    for (const attempt of attempts)
      this.#begin(attempt, leaseMs, deadline);
    this.#knownCanceled = canceled;
    for (const name of canceled)
      this.#attempts.get(name)?.cancel();
  }
  #begin(attempt, leaseMs, deadline) {
    const offer = this.#offers.get(offerNameOf(attempt.prefix, attempt.name));
    const remainingMs = Math.floor(deadline - this.options.runtime.clock.now());
    if (this.#phase !== "open" || !offer || !attempt.fence || remainingMs <= leaseMs / 2) {
      this.#outcomes.add(attempt, REFUSED3, null);
      return;
    }
    const fence = { name: attempt.fence.name, token: attempt.fence.token };
    const name = attemptNameOf(fence.token, attempt.id);
    const leave = this.#unended.enter();
    const granted = { fence, leaseMs, remainingMs };
    const running = new WorkerAttempt(this.#context, offer, attempt, granted, (outcome) => {
      this.#attempts.delete(name);
      this.#outcomes.add(attempt, outcome, running.lock);
      leave();
    });
    this.#attempts.set(name, running);
    offer.running++;
    running.run().then(() => offer.running--);
  }
}
function offerNameOf(prefix, name) {
  return `${name} ${prefix}`;
}

// src/client/lease/attempt-locks.ts
import { durationFromMs as durationFromMs9 } from "@bufbuild/protobuf/wkt";
function attemptLocks(renewer, renewalsOf) {
  const { clock } = renewer;
  return ({ fence, leaseMs, remainingMs, onLost }) => {
    const lose = (error) => {
      if (lease.hasEnded)
        return;
      const { group, renewedAt, deadline, failure } = lease;
      const hasExpired = lease.remainingMs <= 0;
      const blockedMs = hasExpired ? group?.blocks.blockedMsOfLease(renewedAt, deadline) ?? 0 : 0;
      const cause = blockedMs > 0 ? blockedText(blockedMs) : failure?.message;
      const expired = `not renewed in time${cause === undefined ? "" : `: ${cause}`}`;
      lease.end();
      const why = error === undefined || blockedMs > 0 ? expired : error.facts?.why ?? error.message;
      onLost(claimLostError("the lock of the activity's attempt", why), blockedMs);
    };
    const grant = { lease: durationFromMs9(remainingMs), sentAt: clock.now(), wantedMs: leaseMs };
    const lease = new ClaimLease(clock, { ...grant, ...renewalsOf({ ...fence, leaseMs }) }, lose);
    renewer.keep(lease);
    return {
      check: () => lease.remainingMs > 0 ? undefined : lose(),
      drop: () => lease.end()
    };
  };
}

// src/client/attach/client-activities.ts
function clientActivityWorker({ runtime, logger, calls, waits, work, holding, renewer, sharedRenewals }, options) {
  if (options.activities.length === 0)
    return;
  return new ActivityWorker({
    ...options,
    runtime,
    logger,
    waits,
    calls: activityCallsOf(calls),
    keepLock: attemptLocks(renewer, ({ name, leaseMs, token }) => {
      const lock = lockCalls({ name, leaseMs, label: "" });
      const claim = { id: token, hold: "" };
      return {
        renew: (call) => lock.renew(holding, claim, call),
        shared: sharedRenewals && {
          kind: lock.kind,
          renewals: sharedRenewals,
          item: lock.renewalOf(claim)
        }
      };
    }),
    runHandler: (traceparent, handler) => inProgramTrace({ traceparent }, () => work.run(handler))
  });
}
function activityCallsOf(calls) {
  const { acquireActivities, finishActivities } = ActorService.method;
  const { addresses } = calls;
  const attempt = async (call, send) => {
    const url = addresses.current;
    try {
      return await send(url);
    } catch (error) {
      if (!call.signal.aborted && !HedgerowError.is(error, "forbidden", "too_large")) {
        addresses.leave(url);
        addresses.reconnect(url);
      }
      throw withFix(error);
    }
  };
  return {
    acquire: (request, call) => attempt(call, (onlyAt) => calls.unary(acquireActivities, request, { ...call, onlyAt })),
    finish: (request, call) => attempt(call, (onlyAt) => calls.unary(finishActivities, request, { ...call, onlyAt }))
  };
}

// src/client/attach/serve-stream.ts
async function serveStream(calls, { delivery: { stream, from }, grant, operation, maxReplyBytes }, handler) {
  const { id = "", metadata = {}, batchBytes = 0 } = stream ?? {};
  const side = new StreamSide(calls, "handler", "the handler's stream");
  const signal = checkOnRead(side.signal, () => grant?.signal.aborted);
  const context = { id: metadata.id ?? "", metadata, from, signal };
  const messages = side.read((part) => part.messages);
  const outgoing = side.start(id, maxReplyBytes, batchBytes);
  operation.onEnd((reason) => side.abort(reason));
  const flush = async () => {
    if (!await outgoing.flush())
      operation.cancel(signal.aborted ? signal.reason : closedError2());
    side.finish();
  };
  try {
    const replies = await handler(messages, context);
    if (replies !== undefined && replies !== null) {
      checkStreamReplies(replies);
      await outgoing.sendAll(replies);
    }
  } finally {
    await flush();
  }
  operation.check();
}
function closedError2() {
  return new HedgerowError("canceled", "the sender takes no more replies");
}

// src/client/attach/attached-cluster.ts
class AttachedCluster extends RemoteCluster {
  attached;
  static async open(address, given, platform) {
    const options = attachOptionsOf(address, given);
    const cluster = new AttachedCluster(options, platform);
    try {
      if (options.wait === null)
        cluster.attached.startInBackground();
      else
        await cluster.attached.start(options.wait);
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }
  constructor({ client, handlers, activityGraceMs }, platform) {
    super(client, platform);
    const { runtime, logger, calls, work } = this.parts;
    const process2 = platform.worker || "client";
    const node = () => this;
    const steps = new KeyStateRunner(checkedPrefixes("attach: ", handlers), {
      ...runtime,
      node,
      logger,
      inTraceOf: onlyInProgramTrace
    });
    this.attached = new AttachedMember({
      runtime,
      logger,
      work,
      handlers: handlersWithNode(handlers, this, this.parts, steps),
      activities: clientActivityWorker(this.parts, {
        activities: steps.offeredActivities(),
        graceMs: activityGraceMs,
        process: process2,
        node
      }),
      process: process2,
      calls: attachmentCallsOf(calls),
      addresses: calls.addresses
    });
  }
  get name() {
    return this.attached.node?.name ?? "";
  }
  get address() {
    return this.attached.node?.node ?? "";
  }
  get isReady() {
    return this.attached.isReady;
  }
  get isLeader() {
    return this.attached.isLeader;
  }
  get leader() {
    return this.attached.leader;
  }
  whileLeader = (task) => {
    this.checkOpen();
    checkArguments("whileLeader", { task });
    return this.attached.whileLeader(this.parts.work.wrap(task));
  };
  whileOwner = (key, task) => {
    this.checkOpen();
    checkArguments("whileOwner", { key, task });
    return this.attached.whileOwner(key, this.parts.work.wrap(task));
  };
  owned = (key) => {
    checkArguments("owned", { key });
    return this.attached.owned(key);
  };
  observeOwned = (observer, options) => {
    checkArguments("observeOwned", { observer }, options, OPTIONS_OF.observeOwned);
    return this.attached.observeOwned(observer, options);
  };
  members = () => this.attached.members();
  observe = (observer, options) => {
    this.checkOpen();
    checkArguments("observe", { observer }, options, OPTIONS_OF.observe);
    return this.attached.observe(observer, options);
  };
  ownerOf = (key, options) => this.call(async () => {
    checkArguments("ownerOf", { key }, options, OPTIONS_OF.call);
    const { owner } = await this.parts.client.owner({ key }, callOf(options));
    const isOwner = ({ address }) => address === owner;
    if (owner === "")
      return null;
    return this.members().find(isOwner) ?? (await this.listMembers(options)).find(isOwner) ?? null;
  });
  sharder = {
    owner: async (key, view, options) => (await this.sharder.lookup(key, 1, view, options))[0],
    lookup: (key, count, view = "readWrite", options = {}) => this.call(async () => {
      checkArguments("sharder", { key }, options, OPTIONS_OF.call);
      if (!Number.isInteger(count) || count < 0)
        throw usageError(`sharder: count ${count}: give a whole number, minimum 0`);
      if (view !== "read" && view !== "readWrite")
        throw usageError('sharder: no such view: give "read" or "readWrite"');
      if (count === 0)
        return [];
      const request = { key, count, forReading: view === "read" };
      const { members } = await this.parts.client.lookUpSharder(request, callOf(options));
      return members.map(memberFromWire);
    })
  };
}
function handlersWithNode(handlers, node, { transfers }, steps) {
  const { onSend, onBroadcast, onStream, onStreamBroadcast, onKey, onGap } = handlers;
  return {
    onSend: onSend && ((data, context) => onSend(data, addNode(context, node))),
    onBroadcast: onBroadcast && ((data, context) => onBroadcast(data, addNode(context, node))),
    onStream: onStream && ((open, fence) => serveStream(transfers, open, (messages, context) => onStream(messages, addNode({ ...context, ...fence }, node)))),
    onStreamBroadcast: onStreamBroadcast && ((open) => serveStream(transfers, open, (messages, context) => onStreamBroadcast(messages, addNode(context, node)))),
    onKey: onKey && ((data, context) => onKey(data, addNode(context, node))),
    steps: steps.prefixes.length > 0 ? steps : undefined,
    onGap
  };
}

// src/client/transport/node-http.ts
import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { ConnectError as ConnectError7 } from "@connectrpc/connect";
import { createNodeHttpClient } from "@connectrpc/connect-node";

// src/client/transport/node-http2-connection.ts
import {
  connect,
  constants
} from "node:http2";
var MAX_CALLS = 100;
var QUIET_MS = 5000;
var RESPONSE_MS3 = 5000;
var IDLE_MS = 15 * 60000;
var MAX_SESSION_MEMORY = 1000;
var WINDOW_BYTES = { stream: 256 * 1024, connection: 1024 * 1024 };

class FailedHandshake extends Error {
}

class NodeHttp2Connection {
  clock;
  origin;
  events;
  #session;
  #calls = 0;
  #hasConnected = false;
  #lastStreamId = Infinity;
  #isRetired = false;
  #hasEnded = false;
  #aliveAt = 0;
  #isChecking = false;
  #timer = null;
  constructor(clock, origin, tls, events) {
    this.clock = clock;
    this.origin = origin;
    this.events = events;
    const settings = { initialWindowSize: WINDOW_BYTES.stream };
    const session = connect(origin, { ...tls, settings, maxSessionMemory: MAX_SESSION_MEMORY });
    this.#session = session;
    session.on("error", (error) => this.destroy(error));
    session.on("close", () => this.destroy(new Error("the server has closed it")));
    session.once("remoteSettings", () => {
      this.#hasConnected = this.#isOpen;
      if (this.#hasConnected)
        session.setLocalWindowSize(WINDOW_BYTES.connection);
      this.noteAlive();
    });
    session.on("goaway", (_code, lastStreamId) => {
      this.#lastStreamId = lastStreamId;
      this.#isRetired = true;
      this.#closeIfUnused();
      this.noteAlive();
    });
    session.on("timeout", () => this.#closeIfUnused()).setTimeout(IDLE_MS);
    this.#beginCheck();
  }
  get hasCapacity() {
    return this.#calls < MAX_CALLS && !this.#isRetired && this.#isOpen;
  }
  get isReady() {
    return !this.#isChecking && this.hasCapacity && this.#quietMs < QUIET_MS;
  }
  pingIfQuiet() {
    if (!this.#isChecking && this.#quietMs >= QUIET_MS)
      this.#ping();
  }
  openStream(headers) {
    const stream = this.#session.request(headers);
    if (++this.#calls === 1)
      this.#watchCalls();
    stream.on("error", () => {});
    stream.on("response", () => this.noteAlive());
    return stream.on("close", () => {
      if (--this.#calls > 0)
        return;
      if (this.#isRetired)
        this.#closeIfUnused();
      else
        this.#watchCalls();
    });
  }
  hasRefused({ id = 0 }) {
    return id > this.#lastStreamId;
  }
  noteAlive() {
    this.#aliveAt = this.clock.now();
    if (!this.#isChecking || !this.#hasConnected)
      return;
    this.#isChecking = false;
    this.#watchCalls();
    this.events.onResponse();
  }
  retire() {
    if (!this.#hasConnected)
      return;
    this.#isRetired = true;
    this.#closeIfUnused();
  }
  destroy(error) {
    if (this.#hasEnded)
      return;
    this.#hasEnded = true;
    this.#isChecking = false;
    this.#timer?.cancel();
    if (!this.#session.destroyed) {
      this.#session.unref();
      this.#session.destroy(error, constants.NGHTTP2_CANCEL);
    }
    this.events.onEnd(this.#hasConnected ? null : connectError(this.origin, error));
  }
  get #isOpen() {
    const { closed, destroyed } = this.#session;
    return this.#lastStreamId === Infinity && !closed && !destroyed;
  }
  get #quietMs() {
    return this.clock.now() - this.#aliveAt;
  }
  #closeIfUnused() {
    if (this.#calls === 0)
      this.destroy(new Error("it has no calls"));
  }
  #watchCalls() {
    if (this.#isChecking || this.#hasEnded)
      return;
    if (this.#calls === 0) {
      this.#session.unref();
      this.#timer?.cancel();
      return;
    }
    this.#session.ref();
    this.#setTimer(QUIET_MS - this.#quietMs, () => {
      if (this.#quietMs >= QUIET_MS)
        this.#ping();
      else
        this.#watchCalls();
    });
  }
  #ping() {
    if (!this.#isOpen)
      return;
    this.#beginCheck();
    this.#session.ping((error) => {
      if (!error)
        this.noteAlive();
    });
  }
  #beginCheck() {
    this.#isChecking = true;
    this.#session.ref();
    const fail = () => {
      if (!this.#isChecking)
        return;
      const silence = `no response to a ping within ${RESPONSE_MS3 / 1000} s`;
      this.destroy(this.#hasConnected ? new Error(silence) : silentServerError(this.origin));
    };
    this.#setTimer(RESPONSE_MS3, () => afterTick(fail));
  }
  #setTimer(ms, run) {
    this.#timer?.cancel();
    this.#timer = this.clock.schedule(ms, run);
  }
}
function silentServerError(origin) {
  const problem = `${origin} does not respond to a connection`;
  return new HedgerowError("unavailable", `${problem}: check the address and the network`);
}
function connectError(origin, reason) {
  if (errorFromFetch(reason, origin).code === "unavailable")
    return reason;
  const message = `${origin} has closed a new connection: check the node, or the proxy there`;
  return new HedgerowError("unavailable", message, { cause: new FailedHandshake(reason.message) });
}

// src/client/transport/node-http2-pool.ts
var NEXT_CONNECTION_MS = 500;
var MAX_UNCONFIRMED = 4;

class NodeHttp2Pool {
  clock;
  origin;
  tls;
  #connections = new Set;
  #waiting = new Set;
  #timer = null;
  #isClosed = false;
  constructor(clock, origin, tls) {
    this.clock = clock;
    this.origin = origin;
    this.tls = tls;
  }
  async withConnection(signal, use) {
    if (signal?.aborted)
      throw signal.reason;
    if (this.#isClosed)
      throw closedClientError();
    for (const connection of this.#connections)
      if (connection.isReady)
        return use(connection);
    const { promise, resolve, reject } = Promise.withResolvers();
    const call = {
      take: (connection) => {
        this.#remove(call);
        try {
          resolve(use(connection));
        } catch (error) {
          reject(error);
        }
      },
      fail: (error) => {
        this.#remove(call);
        reject(error);
      }
    };
    this.#waiting.add(call);
    const unfollow = signal && onAbort(signal, () => call.fail(signal.reason));
    this.#serveWaiting();
    return await promise.finally(unfollow);
  }
  retire() {
    for (const connection of [...this.#connections])
      connection.retire();
    this.#serveWaiting();
  }
  close() {
    this.#isClosed = true;
    this.#failWaiting(closedClientError());
    for (const connection of this.#connections)
      connection.destroy(closedClientError());
  }
  #serveWaiting() {
    for (const connection of this.#connections) {
      for (const call of this.#waiting) {
        if (!connection.isReady)
          break;
        call.take(connection);
      }
    }
    if (this.#waiting.size === 0)
      return;
    for (const connection of this.#connections)
      connection.pingIfQuiet();
    if (this.#unconfirmed * MAX_CALLS < this.#waiting.size)
      this.#connect();
    const lateAt = this.clock.now() + NEXT_CONNECTION_MS + BLOCKED_AFTER_MS;
    this.#timer ??= this.clock.schedule(NEXT_CONNECTION_MS, () => {
      this.#timer = null;
      if (this.#unconfirmed < MAX_UNCONFIRMED && this.clock.now() <= lateAt)
        this.#connect();
      this.#serveWaiting();
    });
  }
  get #unconfirmed() {
    return [...this.#connections].filter(({ hasCapacity }) => hasCapacity).length;
  }
  #connect() {
    try {
      const added = new NodeHttp2Connection(this.clock, this.origin, this.tls, {
        onResponse: () => this.#serveWaiting(),
        onEnd: (connectError) => {
          this.#connections.delete(added);
          if (connectError === null)
            this.#serveWaiting();
          else
            this.#failWaiting(connectError);
        }
      });
      this.#connections.add(added);
    } catch (error) {
      this.#failWaiting(error);
    }
  }
  #failWaiting(error) {
    for (const call of this.#waiting)
      call.fail(error);
  }
  #remove(call) {
    this.#waiting.delete(call);
    if (this.#waiting.size > 0)
      return;
    this.#timer?.cancel();
    this.#timer = null;
  }
}
function closedClientError() {
  return new Error("the client is closed");
}

// src/client/transport/node-http2-request.ts
import { constants as constants2 } from "node:http2";
class NodeHttp2Request {
  stream;
  options;
  #response = Promise.withResolvers();
  #chunks = [];
  #reader = null;
  #unfollow;
  #hasResponse = false;
  #missing = Number.NaN;
  #end = null;
  constructor(stream, options) {
    this.stream = stream;
    this.options = options;
  }
  send(body) {
    const { stream } = this;
    const { signal } = this.options;
    stream.on("error", (error) => this.#break(error));
    stream.on("response", (headers) => this.#begin(headers));
    stream.on("data", (chunk) => this.#push(chunk));
    stream.on("end", () => this.#complete());
    stream.on("close", () => {
      if (this.#end === null)
        this.#break(closedError3(stream));
    });
    this.#unfollow = signal && onAbort(signal, () => this.#abort());
    if (signal?.aborted)
      this.#abort();
    else
      stream.end(body);
    return this.#response.promise;
  }
  [Symbol.asyncIterator]() {
    return this;
  }
  next() {
    const value = this.#chunks.shift();
    if (value !== undefined) {
      if (this.#chunks.length === 0)
        this.stream.resume();
      return Promise.resolve({ done: false, value });
    }
    if (this.#end === "complete")
      return Promise.resolve({ done: true, value: undefined });
    if (this.#end !== null)
      return Promise.reject(this.#end.error);
    this.#reader = Promise.withResolvers();
    return this.#reader.promise;
  }
  throw(error) {
    this.#fail(error);
    return Promise.reject(error);
  }
  #begin(headers) {
    const header = new Headers;
    for (const [name, values] of Object.entries(headers)) {
      if (name.startsWith(":") || values === undefined)
        continue;
      if (Array.isArray(values))
        for (const value of values)
          header.append(name, value);
      else
        header.append(name, values);
    }
    this.#hasResponse = true;
    this.#missing = Number(headers["content-length"]);
    const status = Number(headers[":status"]);
    this.#response.resolve({ status, header, body: this, trailer: new Headers });
  }
  #push(chunk) {
    if (this.#end !== null)
      return;
    this.options.onChunk();
    this.#missing -= chunk.length;
    this.#chunks.push(chunk);
    if (this.#reader === null)
      this.stream.pause();
    else
      this.#wakeReader();
  }
  #complete() {
    const isWhole = this.#missing === 0 || Number.isNaN(this.#missing) && !this.stream.rstCode;
    if (this.#hasResponse && isWhole)
      this.#finish("complete");
    else
      this.#break(closedError3(this.stream));
  }
  #abort() {
    this.#chunks.length = 0;
    this.#fail(this.options.signal?.reason);
  }
  #break(reason) {
    if (this.#end === null)
      this.#fail(this.#hasResponse ? this.options.bodyError(reason) : reason);
  }
  #fail(error) {
    this.#response.reject(error);
    this.#finish({ error });
    if (!this.stream.closed)
      this.stream.close(constants2.NGHTTP2_CANCEL);
    this.stream.resume();
  }
  #finish(end) {
    this.#end ??= end;
    this.#unfollow?.();
    this.#wakeReader();
  }
  #wakeReader() {
    const reader = this.#reader;
    this.#reader = null;
    reader?.resolve(this.next());
  }
}
function closedError3({ rstCode }) {
  return new Error(rstCode ? `the stream was reset with HTTP/2 code ${rstCode}` : "the response is incomplete");
}

// src/client/transport/node-http.ts
var MIN_RECONNECT_MS = 1000;
var MAX_SMALL_BYTES = 64 * 1024;
var MAX_BACKLOG_BYTES = 1024 * 1024;
var SMALL_CALLS_URL = /\/(Renew|Batch)\w+$/;
var SERVICE_UNAVAILABLE = 503;

class NodeHttp {
  clock;
  tls;
  #servers = new Map;
  constructor(clock, tls = {}) {
    this.clock = clock;
    this.tls = tls;
  }
  send = (request, isStreamed) => {
    const origin = originOf(request.url);
    let server = this.#servers.get(origin);
    if (server === undefined) {
      server = new ServerConnections(this.clock, new URL(origin).origin, this.tls);
      this.#servers.set(origin, server);
    }
    return server.send(request, isStreamed);
  };
  reconnect = (url, minIntervalMs = MIN_RECONNECT_MS) => this.#servers.get(originOf(`${url}/`))?.reconnect(minIntervalMs);
  close() {
    for (const server of this.#servers.values())
      server.close();
  }
}

class ServerConnections {
  clock;
  origin;
  #mainPool;
  #overflowPool;
  #backlogBytes = 0;
  #agent;
  #http1;
  #hasHttp2 = null;
  #probing = null;
  #reconnectedAt = Number.NEGATIVE_INFINITY;
  constructor(clock, origin, tls) {
    this.clock = clock;
    this.origin = origin;
    this.#mainPool = new NodeHttp2Pool(clock, origin, tls);
    this.#overflowPool = new NodeHttp2Pool(clock, origin, tls);
    const Agent = origin.startsWith("https:") ? HttpsAgent : HttpAgent;
    this.#agent = new Agent({ ...tls, keepAlive: true });
    this.#http1 = createNodeHttpClient({ httpVersion: "1.1", nodeOptions: { agent: this.#agent } });
  }
  async send(request, isStreamed) {
    const hasHttp2 = this.#hasHttp2 ?? await this.#findProtocol(request.signal);
    try {
      if (hasHttp2 && !isStreamed)
        return await this.#sendWhole(request);
      const response = await (hasHttp2 ? this.#sendStreamed(request) : this.#http1(request));
      return { ...response, body: this.#wholeBody(response, request.signal) };
    } catch (error) {
      if (request.signal?.aborted)
        throw error;
      this.#hasHttp2 = null;
      throw reasonOf2(error);
    }
  }
  reconnect(minIntervalMs) {
    if (this.clock.now() < this.#reconnectedAt + minIntervalMs)
      return;
    this.#reconnectedAt = this.clock.now();
    this.#mainPool.retire();
    this.#overflowPool.retire();
    for (const socket of Object.values(this.#agent.freeSockets).flat())
      socket?.destroy();
  }
  close() {
    this.#mainPool.close();
    this.#overflowPool.close();
    this.#agent.destroy();
  }
  async #sendWhole(request) {
    const bytes = request.body === undefined ? new Uint8Array : await bytesOf(request.body);
    if (bytes.length <= MAX_SMALL_BYTES || SMALL_CALLS_URL.test(request.url))
      return await this.#sendBytes(this.#mainPool, request, bytes);
    if (this.#backlogBytes >= MAX_BACKLOG_BYTES) {
      const response = await this.#sendBytes(this.#overflowPool, request, bytes);
      if (response.status === SERVICE_UNAVAILABLE)
        this.#overflowPool.retire();
      return response;
    }
    this.#backlogBytes += bytes.length;
    try {
      return await this.#sendBytes(this.#mainPool, request, bytes);
    } finally {
      this.#backlogBytes -= bytes.length;
    }
  }
  async #sendBytes(pool, { url, method, header, signal }, bytes) {
    const { pathname, search } = new URL(url);
    const headers = headersOf(header);
    headers["content-length"] = bytes.length;
    const opened = await openStream(pool, method, pathname + search, headers, signal);
    try {
      return await new NodeHttp2Request(opened.stream, {
        signal,
        onChunk: () => opened.connection.noteAlive(),
        bodyError: (reason) => this.#bodyError(reason)
      }).send(bytes);
    } catch (error) {
      throw this.#refusalError(opened) ?? error;
    }
  }
  #sendStreamed(request) {
    let opened;
    const sessions = {
      authority: this.origin,
      request: async (method, path, headers) => {
        opened = await openStream(this.#mainPool, method, path, headers, request.signal);
        return opened.stream;
      },
      notifyResponseByteRead: () => opened?.connection.noteAlive()
    };
    const send = createNodeHttpClient({ httpVersion: "2", sessionProvider: () => sessions });
    return send(request).catch((error) => {
      throw (opened && this.#refusalError(opened)) ?? error;
    });
  }
  #refusalError({ stream, connection }) {
    if (!connection.hasRefused(stream))
      return null;
    const problem = `${this.origin} has refused the request, as a stopping node does`;
    return new HedgerowError("unavailable", `${problem}: try again`);
  }
  #bodyError(reason) {
    return toConnectError(errorFromFetch(reasonOf2(reason), this.origin));
  }
  async #findProtocol(signal) {
    let __stack = [];
    try {
      this.#probing ??= this.#speaksHttp2().then((speaks) => this.#hasHttp2 = speaks).finally(() => this.#probing = null);
      const waiting = __using(__stack, new Operation(this.clock, "connect", { signal }, Infinity), 0);
      return await waiting.race(this.#probing).catch((error) => {
        throw signal?.aborted ? signal.reason : error;
      });
    } catch (_catch) {
      var _err = _catch, _hasErr = 1;
    } finally {
      __callDispose(__stack, _err, _hasErr);
    }
  }
  async #speaksHttp2() {
    try {
      return await this.#mainPool.withConnection(undefined, () => true);
    } catch (error) {
      if (isError(error) && error.cause instanceof FailedHandshake)
        return false;
      throw error;
    }
  }
  async* #wholeBody({ header, body }, signal) {
    let missing = Number(header.get("content-length"));
    try {
      for await (const chunk of body) {
        missing -= chunk.length;
        yield chunk;
      }
      if (missing > 0)
        throw new Error("the response is incomplete");
    } catch (error) {
      throw signal?.aborted ? error : this.#bodyError(error);
    }
  }
}
function openStream(pool, method, path, headers, signal) {
  const all = { ...headers, ":method": method, ":path": path };
  return pool.withConnection(signal, (connection) => ({
    stream: connection.openStream(all),
    connection
  }));
}
function originOf(url) {
  return url.slice(0, url.indexOf("/", "https://".length));
}
function headersOf(header) {
  const headers = {};
  header.forEach((value, name) => {
    headers[name] = value;
  });
  return headers;
}
function reasonOf2(thrown) {
  if (!(thrown instanceof ConnectError7))
    return thrown;
  return isError(thrown.cause) ? thrown.cause : new Error(thrown.rawMessage);
}
// src/portable/actors/actor.ts
function actor(declaration) {
  checkedActor("actor", declaration);
  return declaration;
}
function method2(...given) {
  const run = given.pop();
  const [parameters, result] = given.length === 0 ? [[]] : given;
  checkTypes("method", parameters, result);
  if (typeof run !== "function")
    throw usageError(`method: the last argument is ${kindOf(run)}: give a function`);
  return Object.assign(run.bind(undefined), { parameters, result });
}
// src/portable/actors/queue-function-name.ts
var PLAIN_PREFIX = /^(?:[a-z0-9]+[_/])*[a-z0-9]+\/$/;
var MAX_NAME = 63;
var FNV = { offset: 0xcbf29ce484222325n, prime: 0x100000001b3n };
function queueFunctionName(prefix) {
  if (typeof prefix !== "string" || !/.[/:]$/s.test(prefix))
    throw usageError("queueFunctionName: the prefix is invalid: give one that ends in / or :");
  const name = `queue_${prefix.slice(0, -1).replaceAll("/", "__")}`;
  if (PLAIN_PREFIX.test(prefix) && name.length <= MAX_NAME)
    return name;
  let hash = FNV.offset;
  for (const byte of new TextEncoder().encode(prefix))
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * FNV.prime);
  return `queue__${hash.toString(16).padStart(16, "0")}`;
}
// src/portable/actors/queued-call.ts
function queuedCall(declaration, id) {
  const key = actorKey("queuedCall", checkedActor("queuedCall", declaration), id);
  const methods = declaration.methods;
  const calls = {};
  for (const [method, { parameters }] of Object.entries(methods)) {
    calls[method] = (...args) => {
      const message = encodeCall(method, args);
      const problem = new ArgumentChecker(method, parameters).findProblem(JSON.parse(message).args);
      if (problem !== null)
        throw usageError(`queuedCall: ${problem}`);
      return [key, message];
    };
  }
  return calls;
}
// src/portable/actors/key-state.ts
function keyState(handlers) {
  return handlers;
}
// src/client/node.ts
var NODE = {
  worker: `${hostname()}/${process.pid}`,
  processZone,
  openHttp: (clock, tls) => new NodeHttp(clock, tls)
};
var connect3 = (addresses, options) => new RemoteCluster(connectOptionsOf(addresses, options), NODE);
var attach2 = (address, options) => AttachedCluster.open(address, options, NODE);
export {
  AcquireActivitiesRequestSchema,
  AcquireActivitiesResponseSchema,
  AcquireLockRequestSchema,
  AcquireLockResponseSchema,
  AcquireRunRequestSchema,
  AcquireRunResponseSchema,
  AcquireSemaphoreRequestSchema,
  AcquireSemaphoreResponseSchema,
  ActivityAction,
  ActivityActionSchema,
  ActivityAttemptSchema,
  ActivityCountsSchema,
  ActivityEndSchema,
  ActivityFailureSchema,
  ActivityHandlerSchema,
  ActivityOfferSchema,
  ActivityStartSchema,
  ActivityStatusSchema,
  ActorService,
  AddStatePrefixRequestSchema,
  AddStatePrefixResponseSchema,
  AlarmCountsRequestSchema,
  AlarmCountsResponseSchema,
  AlarmPhase,
  AlarmPhaseSchema,
  AlarmStatusSchema,
  AlarmsRequestSchema,
  AlarmsResponseSchema,
  AttachReportSchema,
  AttachRequestSchema,
  AttachResponseSchema,
  AwaitRunsRequestSchema,
  AwaitRunsResponseSchema,
  AwaitStreamsRequestSchema,
  AwaitStreamsResponseSchema,
  BatchClaimsRequestSchema,
  BatchClaimsResponseSchema,
  BatchReadsRequestSchema,
  BatchReadsResponseSchema,
  BatchWritesRequestSchema,
  BatchWritesResponseSchema,
  BatchedCallSchema,
  BatchedErrorSchema,
  BatchedResultSchema,
  BroadcastRequestSchema,
  BroadcastResponseSchema,
  ByteBatchSchema,
  CancelWaitRequestSchema,
  CancelWaitResponseSchema,
  ChainedCallSchema,
  ChainedResultSchema,
  ChangeActivityRequestSchema,
  ChangeActivityResponseSchema,
  ChangeAlarmRequestSchema,
  ChangeAlarmResponseSchema,
  ChangeFeedRequestSchema,
  ChangeFeedResponseSchema,
  ClaimStatusSchema,
  ClaimantSchema,
  ClaimsRequestSchema,
  ClaimsResponseSchema,
  CloseStreamRequestSchema,
  CloseStreamResponseSchema,
  ClusterReportSchema,
  CountActivitiesRequestSchema,
  CountActivitiesResponseSchema,
  CountQueuedCallsRequestSchema,
  CountQueuedCallsResponseSchema,
  CutLinkSchema,
  DeclaredAlarmsSchema,
  DeleteRequestSchema,
  DeleteResponseSchema,
  DeleteScheduleRequestSchema,
  DeleteScheduleResponseSchema,
  DeliveredStreamSchema,
  DeliveryKind,
  DeliveryKindSchema,
  DeliveryResultSchema,
  DeliverySchema,
  DetachRequestSchema,
  DetachResponseSchema,
  DiscardQueuedCallsRequestSchema,
  DiscardQueuedCallsResponseSchema,
  EntrySchema,
  EraseActorRequestSchema,
  EraseActorResponseSchema,
  ErrorDetailSchema,
  ErrorFactsSchema,
  FeedFailureSchema,
  FeedItemSchema,
  FeedItemsOpenedSchema,
  FenceSchema,
  FinishActivitiesRequestSchema,
  FinishActivitiesResponseSchema,
  FinishDeliveriesRequestSchema,
  FinishDeliveriesResponseSchema,
  FinishRunRequestSchema,
  FinishRunResponseSchema,
  FinishedAttemptSchema,
  FullWorkerSchema,
  GetActorRequestSchema,
  GetActorResponseSchema,
  GetRequestSchema,
  GetResponseSchema,
  GrantsSchema,
  HandlerFailureSchema,
  HandlerGapSchema,
  HedgerowError,
  HedgerowService,
  ImportQueuedCallsRequestSchema,
  ImportQueuedCallsResponseSchema,
  InboxProblemSchema,
  InboxService,
  InboxSetupReportSchema,
  Integer,
  KeyConditionSchema,
  KeyInfoSchema,
  KeyPutSchema,
  KeysRequestSchema,
  KeysResponseSchema,
  LateAlarmCauseSchema,
  ListActivitiesRequestSchema,
  ListActivitiesResponseSchema,
  ListQueuedCallsRequestSchema,
  ListQueuedCallsResponseSchema,
  ListRequestSchema,
  ListResponseSchema,
  ListRunningStepsRequestSchema,
  ListRunningStepsResponseSchema,
  LookUpSharderRequestSchema,
  LookUpSharderResponseSchema,
  LostRecordsSchema,
  MemberStatusSchema,
  MethodNamesSchema,
  NamedAlarmChangeSchema,
  NamedAlarmChangesSchema,
  NamedAlarmHandlerSchema,
  NamedAlarmHandlersSchema,
  NamedAlarmTimeSchema,
  NamedAlarmTimesSchema,
  NodeConditionSchema,
  NodeProcessesSchema,
  NodeReportSchema,
  NodeRoleSchema,
  NodeSettingsSchema,
  OpenStreamRequestSchema,
  OpenStreamResponseSchema,
  OwnerRequestSchema,
  OwnerResponseSchema,
  PauseScheduleRequestSchema,
  PauseScheduleResponseSchema,
  PrefixAlarmsSchema,
  PrefixWorkersSchema,
  ProcessLimitsSchema,
  ProcessRolesSchema,
  ProcessStatusSchema,
  PublishRequestSchema,
  PublishResponseSchema,
  PurgeRequestSchema,
  PurgeResponseSchema,
  PutRequestSchema,
  PutResponseSchema,
  QueuedCallCountsSchema,
  QueuedCallIdsSchema,
  QueuedCallStatusSchema,
  ReadStreamRequestSchema,
  ReadStreamResponseSchema,
  Rejected,
  RejectionSchema,
  ReleaseLockRequestSchema,
  ReleaseLockResponseSchema,
  ReleaseSemaphoreRequestSchema,
  ReleaseSemaphoreResponseSchema,
  RemoveStatePrefixRequestSchema,
  RemoveStatePrefixResponseSchema,
  RenewAttachmentRequestSchema,
  RenewAttachmentResponseSchema,
  RenewClaimsRequestSchema,
  RenewClaimsResponseSchema,
  RenewRunRequestSchema,
  RenewRunResponseSchema,
  RenewRunsRequestSchema,
  RenewRunsResponseSchema,
  RepeatRunRequestSchema,
  RepeatRunResponseSchema,
  ResumeScheduleRequestSchema,
  ResumeScheduleResponseSchema,
  RetryActivitiesRequestSchema,
  RetryActivitiesResponseSchema,
  RetryAlarmsRequestSchema,
  RetryAlarmsResponseSchema,
  RetryQueuedCallsRequestSchema,
  RetryQueuedCallsResponseSchema,
  RevokeLockRequestSchema,
  RevokeLockResponseSchema,
  RevokePermitRequestSchema,
  RevokePermitResponseSchema,
  RunRenewalSchema,
  RunScheduleRequestSchema,
  RunScheduleResponseSchema,
  RunService,
  RunStatusSchema,
  RunningStepSchema,
  ScheduleRunsRequestSchema,
  ScheduleRunsResponseSchema,
  ScheduleService,
  ScheduleStatusSchema,
  SchedulesRequestSchema,
  SchedulesResponseSchema,
  SendRequestSchema,
  SendResponseSchema,
  SendToOwnerOnceRequestSchema,
  SendToOwnerOnceResponseSchema,
  SendToOwnerRequestSchema,
  SendToOwnerResponseSchema,
  ShardOwnerSchema,
  ShardsRequestSchema,
  ShardsResponseSchema,
  SharedScheduleSchema,
  SharedSchedulesRequestSchema,
  SharedSchedulesResponseSchema,
  SkippedKeysSchema,
  SpillAppendRequestSchema,
  SpillAppendResponseSchema,
  SpillCloseRequestSchema,
  SpillCloseResponseSchema,
  SpillFetchRequestSchema,
  SpillFetchResponseSchema,
  SpillFindRequestSchema,
  SpillFindResponseSchema,
  SpillFreeRequestSchema,
  SpillFreeResponseSchema,
  SpillLimitsSchema,
  SpillOpenRequestSchema,
  SpillOpenResponseSchema,
  SpillReadRequestSchema,
  SpillReadResponseSchema,
  SpillStatsRequestSchema,
  SpillStatsResponseSchema,
  SpillStatusSchema,
  SpillTierSchema,
  SpillWriteRequestSchema,
  SpillWriteResponseSchema,
  StateHandlerSchema,
  StateHandlersSchema,
  StateHistoryTimesSchema,
  StatePrefixesRequestSchema,
  StatePrefixesResponseSchema,
  StatusRequestSchema,
  StatusResponseSchema,
  StepChangeSchema,
  StepDownRequestSchema,
  StepDownResponseSchema,
  StepInputSchema,
  StepProblemSchema,
  StreamBroadcastOpenSchema,
  StreamBroadcastRequestSchema,
  StreamBroadcastResponseSchema,
  StreamFailureSchema,
  StreamMembersSchema,
  StreamPartSchema,
  StreamToLeaderOpenSchema,
  StreamToLeaderRequestSchema,
  StreamToLeaderResponseSchema,
  SubscribeRequestSchema,
  SubscribeResponseSchema,
  TaskFailuresSchema,
  TopicMessageSchema,
  TransactRequestSchema,
  TransactResponseSchema,
  UnreportedNodeSchema,
  VersionWorkersSchema,
  WatchAttachmentRequestSchema,
  WatchAttachmentResponseSchema,
  WatchFeedRequestSchema,
  WatchFeedResponseSchema,
  WatchLogRequestSchema,
  WatchLogResponseSchema,
  WatchMembersRequestSchema,
  WatchMembersResponseSchema,
  WatchPrefixRequestSchema,
  WatchPrefixResponseSchema,
  WorkerReportSchema,
  WriteStreamRequestSchema,
  WriteStreamResponseSchema,
  actor,
  attach2 as attach,
  connect3 as connect,
  createClient,
  file_hedgerow_v1_hedgerow,
  jsonOf,
  keyState,
  method2 as method,
  queueFunctionName,
  queuedCall,
  silentLogger,
  textOf
};
