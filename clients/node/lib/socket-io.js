var disposeSymbol = Symbol.dispose ?? Symbol.for("Symbol.dispose");
var utf8Length = globalThis.Buffer?.byteLength ?? ((text) => new TextEncoder().encode(text).length);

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

// src/runtime/signals.ts
var NUMBERS = { SIGTERM: 15, SIGINT: 2, SIGHUP: 1 };
var STOP_SIGNALS = Object.keys(NUMBERS);

// src/runtime/value-kinds.ts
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

// src/client/connect-options.ts
var isFunction = (given) => typeof given === "function";
var CALLBACK_RULE = ["a function", isFunction];
var LOGGER_RULE = [
  "an object with debug, info, warn and error",
  (given) => ["debug", "info", "warn", "error"].every((name) => isFunction(Object(given)[name]))
];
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

// src/observe/logger.ts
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

// src/runtime/utf8.ts
var LENIENT = new TextDecoder;
var LENIENT_WITH_BOM = new TextDecoder("utf-8", { ignoreBOM: true });
var STRICT = new TextDecoder("utf-8", { fatal: true });
var STRICT_WITH_BOM = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
function decodeUtf8(bytes) {
  return LENIENT.decode(bytes);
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
function encodeNumber(value, start, end) {
  for (let rest = value, i = end;i-- > start; rest = Math.floor(rest / 32)) {
    characters[i] = CROCKFORD[rest % 32];
  }
}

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

// src/socket-io/adapter-options.ts
var RULES = {
  prefix: [
    'a name such as "shop", with at most 200 characters and no slash at its end',
    (given) => typeof given === "string" && /^.{0,199}[^/]$/.test(given)
  ],
  onGap: CALLBACK_RULE,
  emitOnly: ["true or false", (given) => typeof given === "boolean"],
  logger: LOGGER_RULE
};
function settingsOf(cluster, options) {
  if (typeof cluster?.publish !== "function" || typeof cluster.subscribe !== "function")
    throw usageError(`createAdapter: cluster is ${kindOf(cluster)}: give the result of connect`);
  if (options?.prefix === undefined) {
    const problem = "createAdapter: without a prefix, applications would share their rooms";
    const fix = 'give a name, as in { prefix: "chat" }; an application that has run without one needs "socket.io"';
    throw usageError(`${problem}: ${fix}`);
  }
  checkAll("createAdapter", "", RULES, options);
  const { prefix, onGap, emitOnly = false } = options;
  if (emitOnly && onGap !== undefined)
    throw usageError("createAdapter: a process with emitOnly gets no events and no gaps: remove onGap");
  const logger = guardedLogger(options.logger ?? stderrLogger, stderrLogger);
  return { ...webRuntime(), cluster, prefix, onGap, emitOnly, logger };
}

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

// src/socket-io/adapter-log.ts
var WARNING_INTERVAL_MS = 1e4;

class AdapterLog {
  settings;
  #warnedAt = new Map;
  constructor(settings) {
    this.settings = settings;
  }
  warn(message, fields = {}) {
    const { clock, logger, prefix } = this.settings;
    const kind = `${message} ${fields.code ?? fields.cause}`;
    if (clock.now() - (this.#warnedAt.get(kind) ?? -Infinity) < WARNING_INTERVAL_MS)
      return;
    this.#warnedAt.set(kind, clock.now());
    logger.warn(`Socket.IO adapter: ${message}`, { prefix, ...fields });
  }
  error(message, error) {
    const { logger, prefix } = this.settings;
    const stack = error instanceof Error ? error.stack : undefined;
    logger.error(`Socket.IO adapter: ${message}`, { prefix, ...errorFields(error), stack });
  }
}

// src/limits.ts
var MAX_VALUE_BYTES = 2 * 1024 * 1024;
var MAX_MESSAGE_BYTES = 4 * 1024 * 1024;
var MAX_QUEUED_MESSAGE_BYTES = 64 * 1024;
var MAX_TOPIC_MESSAGE_BYTES = 256 * 1024;
var MAX_PUBLISH_BYTES = 1024 * 1024;
var SPANNER_LIMITS = { keyBytes: 8192, valueBytes: 10 * 1024 * 1024 };
var MAX_WAITED_MS = 2 ** 32 - 1;

// src/runtime/join-bytes.ts
function lengthOf(parts) {
  return parts.reduce((sum, { length }) => sum + length, 0);
}

// src/socket-io/batch-parts.ts
var VERSION = 1;
var SENDER_OFFSET = 3;
var HEADER_BYTES = SENDER_OFFSET + 26;
var PART_BODY_BYTES = MAX_TOPIC_MESSAGE_BYTES - HEADER_BYTES;
var MAX_INCOMPLETE_BYTES = 32 * 1024 * 1024;
var MAX_INCOMPLETE_MS = 60000;
function splitBatch(sender, batch) {
  const count = Math.ceil(batch.length / PART_BODY_BYTES);
  return Array.from({ length: count }, (_, index) => {
    const body = batch.subarray(index * PART_BODY_BYTES, (index + 1) * PART_BODY_BYTES);
    return Buffer.concat([Buffer.of(VERSION, index, count), Buffer.from(sender), body]);
  });
}
function readPart(data) {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.length);
  const [version, index = 0, count = 0] = bytes;
  const body = bytes.subarray(HEADER_BYTES);
  const minBytes = index < count - 1 ? PART_BODY_BYTES : 1;
  if (version !== VERSION || index >= count || body.length < minBytes)
    return null;
  return { sender: bytes.toString("latin1", SENDER_OFFSET, HEADER_BYTES), index, count, body };
}

class BatchAssembler {
  clock;
  onDropped;
  #batches = new Map;
  #bytes = 0;
  constructor(clock, onDropped) {
    this.clock = clock;
    this.onDropped = onDropped;
  }
  add({ sender, index, count, body }) {
    if (this.#batches.get(sender)?.bodies.length !== index)
      this.#drop(sender);
    if (count === 1)
      return body;
    if (index === 0) {
      const expiry = this.clock.schedule(MAX_INCOMPLETE_MS, () => this.#drop(sender), "background");
      this.#batches.set(sender, { bodies: [], expiry });
    }
    const batch = this.#batches.get(sender);
    if (batch === undefined)
      return null;
    batch.bodies.push(body);
    this.#bytes += body.length;
    if (index === count - 1) {
      this.#remove(sender);
      return Buffer.concat(batch.bodies);
    }
    if (this.#bytes > MAX_INCOMPLETE_BYTES)
      this.#drop(sender);
    return null;
  }
  clear() {
    for (const sender of this.#batches.keys())
      this.#remove(sender);
  }
  #drop(sender) {
    if (this.#remove(sender))
      this.onDropped();
  }
  #remove(sender) {
    const batch = this.#batches.get(sender);
    if (batch === undefined)
      return false;
    batch.expiry.cancel();
    this.#bytes -= lengthOf(batch.bodies);
    return this.#batches.delete(sender);
  }
}

// src/socket-io/batch-sender.ts
var MIB = 1024 * 1024;
var MAX_LINE_BYTES = 8 * MIB;
var MAX_QUEUED_BYTES = 32 * MIB;
var MAX_QUEUED_MS = 30000;
var BYTES_PER_MS = 16 * MIB / 1000;
var BURST_MS = 16;

class BatchSender {
  settings;
  serverId;
  onFailed;
  #queue = [];
  #queuedBytes = 0;
  #isSending = false;
  #isPaused = false;
  #pacedUntil = 0;
  #idle;
  #abandoned = new AbortController;
  constructor(settings, serverId, onFailed) {
    this.settings = settings;
    this.serverId = serverId;
    this.onFailed = onFailed;
    this.#idle = new ConditionVariable(settings.clock);
  }
  pause() {
    this.#isPaused = true;
  }
  resume() {
    this.#isPaused = false;
    this.#sendSoon();
  }
  add(topic, line, kind = "event") {
    const bytes = utf8Length(line) + 1;
    if (bytes > MAX_LINE_BYTES)
      throw largeEventError(bytes);
    const now = this.settings.clock.now();
    this.#dropStale(now);
    if (this.#queuedBytes + bytes > MAX_QUEUED_BYTES)
      throw backlogError(`${MAX_QUEUED_BYTES / MIB} MiB of events are waiting`);
    let batch = this.#queue.at(-1);
    if (batch?.topic !== topic || batch.bytes + bytes > PART_BODY_BYTES) {
      batch = { topic, lines: [], queuedAt: now, bytes: 0, events: 0 };
      this.#queue.push(batch);
    }
    batch.lines.push(line);
    batch.bytes += bytes;
    if (kind === "event")
      batch.events++;
    this.#queuedBytes += bytes;
    this.#sendSoon();
  }
  async flush(graceMs) {
    if (!this.#isSending && this.#queue.every(({ events }) => events === 0)) {
      while (this.#queue.length > 0)
        this.#take();
      return null;
    }
    await this.#idle.wait(graceMs);
    if (!this.#isSending && this.#queue.length === 0)
      return null;
    const error = new HedgerowError("stopped", "the server has closed with unsent events: check the nodes and the token");
    this.#abandoned.abort(error);
    this.#abandoned = new AbortController;
    while (this.#queue.length > 0)
      this.onFailed(error, this.#take().events);
    return error;
  }
  #sendSoon() {
    if (this.#isSending || this.#isPaused)
      return;
    this.#isSending = true;
    afterTick(() => void this.#sendAll());
  }
  async #sendAll() {
    while (!this.#isPaused) {
      this.#dropStale(this.settings.clock.now());
      if (this.#queue.length === 0)
        break;
      await Promise.all(this.#takeForRequest().map((batch) => this.#send(batch)));
      await this.#keepPace();
    }
    this.#isSending = false;
    if (this.#queue.length === 0)
      this.#idle.wakeAll();
  }
  #takeForRequest() {
    const batches = [];
    let bytes = 0;
    do {
      const batch = this.#take();
      batches.push(batch);
      bytes += batch.bytes;
    } while (bytes + (this.#queue[0]?.bytes ?? Infinity) <= PART_BODY_BYTES);
    return batches;
  }
  async #send({ topic, lines, events }) {
    const { cluster, clock } = this.settings;
    const { signal } = this.#abandoned;
    const parts = splitBatch(this.serverId, Buffer.from(lines.join(`
`)));
    try {
      for (const [index, part] of parts.entries()) {
        if (index > 0)
          await this.#keepPace();
        this.#pacedUntil = Math.max(this.#pacedUntil, clock.now()) + part.length / BYTES_PER_MS;
        await cluster.publish(topic, part, { signal });
      }
    } catch (error) {
      this.onFailed(error, events);
    }
  }
  async #keepPace() {
    const { clock } = this.settings;
    const pauseMs = this.#pacedUntil - clock.now() - BURST_MS;
    if (pauseMs > 0)
      await new Promise((resolve) => clock.schedule(pauseMs, resolve));
  }
  #dropStale(now) {
    while (now - (this.#queue[0]?.queuedAt ?? now) > MAX_QUEUED_MS) {
      const error = backlogError(`events have waited for ${MAX_QUEUED_MS / 1000} s`);
      this.onFailed(error, this.#take().events);
    }
  }
  #take() {
    const batch = this.#queue.shift();
    this.#queuedBytes -= batch.bytes;
    return batch;
  }
}
function largeEventError(bytes) {
  const problem = `the encoded event is ${bytes} bytes, the limit is ${MAX_LINE_BYTES}`;
  return new HedgerowError("too_large", `${problem}: store its data, and emit a link`);
}
function backlogError(problem) {
  return new HedgerowError("overloaded", `${problem}: see \`hedgerow doctor\`, or emit less`);
}

// src/socket-io/server-messages.ts
var MESSAGE_TYPE = {
  greeting: 1,
  heartbeat: 2,
  broadcast: 3,
  join: 4,
  leave: 5,
  disconnect: 6,
  fetchSockets: 7,
  sockets: 8,
  serverSideEmit: 9,
  serverSideAck: 10,
  clientCount: 11,
  clientAck: 12,
  closeNotice: 13,
  noNamespace: 14,
  failure: 15
};
var WHOLE_SERVER = "*";
function encodeOptions({
  rooms,
  except = new Set,
  flags
}) {
  return { rooms: [...rooms], except: [...except], flags };
}
function decodeOptions(opts) {
  return { rooms: new Set(opts?.rooms), except: new Set(opts?.except), flags: opts?.flags ?? {} };
}

// src/socket-io/spaced-call.ts
class SpacedCall {
  clock;
  intervalMs;
  run;
  #pause = null;
  #isRequested = false;
  constructor(clock, intervalMs, run) {
    this.clock = clock;
    this.intervalMs = intervalMs;
    this.run = run;
  }
  request() {
    this.#isRequested = this.#pause !== null;
    if (this.#isRequested)
      return;
    this.#pause = this.clock.schedule(this.intervalMs, () => {
      this.#pause = null;
      if (this.#isRequested)
        this.request();
    });
    this.run();
  }
  cancel() {
    this.#pause?.cancel();
  }
}

// src/socket-io/heartbeats.ts
var HEARTBEAT_INTERVAL_MS = 5000;
var MIN_HEARTBEAT_INTERVAL_MS = 250;

class Heartbeats {
  clock;
  send;
  #responses = new Map;
  #timer = null;
  constructor(clock, send) {
    this.clock = clock;
    this.send = send;
  }
  has(nsp) {
    return this.#responses.has(nsp);
  }
  add(nsp) {
    if (this.has(nsp))
      return;
    const beat = () => this.send({ nsp, type: MESSAGE_TYPE.heartbeat });
    this.#responses.set(nsp, new SpacedCall(this.clock, MIN_HEARTBEAT_INTERVAL_MS, beat));
    this.#timer ??= this.#scheduleRound();
    this.send({ nsp, type: MESSAGE_TYPE.greeting });
  }
  remove(nsp) {
    if (!this.has(nsp))
      return;
    this.#responses.get(nsp)?.cancel();
    this.#responses.delete(nsp);
    this.send({ nsp, type: MESSAGE_TYPE.closeNotice });
  }
  onGreeting(nsp) {
    this.#responses.get(nsp)?.request();
  }
  greetAgain() {
    for (const nsp of this.#responses.keys())
      this.send({ nsp, type: MESSAGE_TYPE.greeting });
  }
  stop() {
    this.#timer?.cancel();
    for (const nsp of this.#responses.keys())
      this.remove(nsp);
  }
  #scheduleRound() {
    return this.clock.schedule(HEARTBEAT_INTERVAL_MS, () => {
      this.#timer = this.#scheduleRound();
      for (const nsp of this.#responses.keys())
        this.send({ nsp, type: MESSAGE_TYPE.heartbeat });
    });
  }
}

// src/socket-io/base-adapter.ts
import * as library from "socket.io-adapter";
if (typeof library.Adapter?.prototype.broadcastWithAck !== "function")
  throw usageError("the installed socket.io-adapter is too old for hedgerow-client/socket.io: install socket.io@4.8 and socket.io-adapter@2.5");
var BaseAdapter = library.Adapter;

// src/socket-io/local-namespaces.ts
var LOCAL = BaseAdapter.prototype;

class LocalNamespaces {
  #adapters = new Map;
  get isEmpty() {
    return this.#adapters.size === 0;
  }
  get hasSockets() {
    return [...this.#adapters.values()].flat().some(({ sids }) => sids.size > 0);
  }
  has(name) {
    return this.#adapters.has(name);
  }
  add(adapter) {
    const { name } = adapter.nsp;
    const others = this.#named(name).filter(({ nsp }) => nsp !== adapter.nsp);
    this.#adapters.set(name, [...others, adapter]);
  }
  remove(adapter) {
    const { name } = adapter.nsp;
    const others = this.#named(name).filter((each) => each !== adapter);
    if (others.length > 0)
      this.#adapters.set(name, others);
    else
      this.#adapters.delete(name);
  }
  apply({ nsp, type, data = {} }, opts) {
    const { packet, rooms = [], close = false } = data;
    for (const adapter of this.#named(nsp)) {
      if (type === MESSAGE_TYPE.broadcast)
        LOCAL.broadcast.call(adapter, packet, opts);
      else if (type === MESSAGE_TYPE.join)
        LOCAL.addSockets.call(adapter, opts, rooms);
      else if (type === MESSAGE_TYPE.leave)
        LOCAL.delSockets.call(adapter, opts, rooms);
      else if (type === MESSAGE_TYPE.disconnect)
        LOCAL.disconnectSockets.call(adapter, opts, close);
    }
  }
  broadcastWithAck(name, packet, opts, onAck) {
    let total = 0;
    for (const adapter of this.#named(name))
      LOCAL.broadcastWithAck.call(adapter, packet, opts, (count) => total += count, onAck);
    return total;
  }
  async fetchSockets(name, opts) {
    const fetched = this.#named(name).map((adapter) => LOCAL.fetchSockets.call(adapter, opts));
    return (await Promise.all(fetched)).flat();
  }
  handle(message, respond) {
    const { nsp, type, data = {} } = message;
    const isRequest = data.requestId !== undefined;
    const adapter = this.#named(nsp).at(-1);
    if (adapter === undefined) {
      if (isRequest)
        respond(MESSAGE_TYPE.noNamespace, {});
      return;
    }
    const opts = decodeOptions(data.opts);
    if (type === MESSAGE_TYPE.fetchSockets) {
      this.fetchSockets(nsp, opts).then((sockets) => respond(MESSAGE_TYPE.sockets, { sockets: sockets.map(describeSocket) }));
    } else if (type === MESSAGE_TYPE.serverSideEmit) {
      const ack = (packet) => respond(MESSAGE_TYPE.serverSideAck, { packet });
      const packet = data.packet;
      adapter.nsp._onServerSideEmit(isRequest ? [...packet, onlyOnce(ack)] : packet);
    } else if (type === MESSAGE_TYPE.broadcast && isRequest) {
      const onAck = (packet) => respond(MESSAGE_TYPE.clientAck, { packet });
      const clientCount = this.broadcastWithAck(nsp, data.packet, opts, onAck);
      respond(MESSAGE_TYPE.clientCount, { clientCount });
    } else
      this.apply(message, opts);
  }
  #named(name) {
    return this.#adapters.get(name) ?? [];
  }
}
function describeSocket({ id, handshake, rooms, data }) {
  return { id, handshake: { ...handshake, sessionStore: undefined }, rooms: [...rooms], data };
}
function onlyOnce(ack) {
  let wasCalled = false;
  return (value) => {
    if (!wasCalled)
      ack(value);
    wasCalled = true;
  };
}

// src/socket-io/pending-request.ts
var MAX_GREETING_MS = 1000;

class PendingRequest {
  clock;
  nsp;
  timeoutMs;
  listener;
  onEnd;
  #responses = [];
  #responders = new Set;
  #missing = null;
  #missingAcks = 0;
  #isSettled = false;
  #mayHaveLostResponse = false;
  #timeout;
  #greetingWait = null;
  constructor(clock, nsp, timeoutMs, listener, onEnd) {
    this.clock = clock;
    this.nsp = nsp;
    this.timeoutMs = timeoutMs;
    this.listener = listener;
    this.onEnd = onEnd;
    this.#timeout = clock.schedule(timeoutMs, () => {
      this.#missingAcks = 0;
      this.settle(this.#timeoutError());
    });
  }
  expect(servers, hasNamespace) {
    if (this.#isSettled)
      return;
    this.#missing = new Set(servers.filter((server) => !this.#responders.has(server)));
    this.#greetingWait = this.clock.schedule(Math.min(MAX_GREETING_MS, this.timeoutMs / 3), () => {
      for (const server of servers)
        if (!hasNamespace(server))
          this.onServerLeft(server);
    });
    this.#settleIfComplete();
  }
  onResponse(server, { type, data = {} }) {
    if (data.error !== undefined) {
      this.settle(new HedgerowError(data.error.code, data.error.error));
      return;
    }
    if (type === MESSAGE_TYPE.clientAck) {
      if (!this.#responders.has(server))
        return;
      this.#missingAcks--;
      this.listener.onAck?.(data.packet);
    } else if (!this.#isSettled && !this.#responders.has(server)) {
      this.#responders.add(server);
      this.#missing?.delete(server);
      this.#missingAcks += data.clientCount ?? 0;
      if (type !== MESSAGE_TYPE.noNamespace)
        this.#responses.push(data);
    }
    this.#settleIfComplete();
  }
  onServerLeft(server) {
    if (this.#missing?.delete(server))
      this.#settleIfComplete();
  }
  onResponsesLost() {
    this.#mayHaveLostResponse = true;
  }
  settle(error) {
    if (this.#missingAcks <= 0) {
      this.#timeout.cancel();
      this.onEnd();
    }
    if (this.#isSettled)
      return;
    this.#isSettled = true;
    this.#greetingWait?.cancel();
    this.listener.onResponses(error, this.#responses);
  }
  #settleIfComplete() {
    if (this.#missing?.size === 0)
      this.settle(null);
  }
  #timeoutError() {
    const problem = `timeout reached: missing ${this.#missing?.size ?? "all"} responses`;
    const cause = ", which a gap has dropped, as when they exceed 32 MiB together or this server falls 4 MiB behind: ask for less at once, or try again";
    return new HedgerowError("timeout", this.#mayHaveLostResponse ? problem + cause : problem);
  }
}

// src/socket-io/server-roster.ts
var SWEEP_INTERVAL_MS = 1000;
var MAX_SILENT_SWEEPS = 10;
var OVERDUE_SWEEPS = HEARTBEAT_INTERVAL_MS / SWEEP_INTERVAL_MS + 1;
var ROLL_CALL_MS = 500;
var MAX_ROLL_CALL_MS = 5000;
var ROLL_CALL_STEP_MS = 100;

class ServerRoster {
  clock;
  onRemoved;
  #servers = new Map;
  #rollCallEnded;
  #rollCall = null;
  #sweep;
  #hasGreeted = false;
  #topicSilentSweeps = 0;
  #hasMissedHeartbeats = false;
  constructor(clock, onRemoved) {
    this.clock = clock;
    this.onRemoved = onRemoved;
    this.#rollCallEnded = new ConditionVariable(clock);
    this.#endRollCallAfter(MAX_ROLL_CALL_MS);
    this.#sweep = this.#scheduleSweep();
  }
  get isCutOff() {
    return !this.#hasGreeted || this.#topicSilentSweeps > OVERDUE_SWEEPS;
  }
  onEcho() {
    this.#onTopicHeard();
    if (!this.#hasGreeted)
      this.#endRollCallAfter(ROLL_CALL_MS);
    this.#hasGreeted = true;
  }
  onGreetingAfterGap() {
    if (!this.#hasMissedHeartbeats)
      return;
    this.#hasMissedHeartbeats = false;
    this.#hasGreeted = false;
    this.#endRollCallAfter(MAX_ROLL_CALL_MS);
  }
  onMessage(server, { nsp, type }) {
    this.#onTopicHeard();
    const entry = this.#servers.get(nsp)?.get(server);
    if (type === MESSAGE_TYPE.closeNotice)
      this.#remove(nsp, server);
    else if (entry !== undefined)
      entry.silentSweeps = 0;
    else {
      const listensSince = type === MESSAGE_TYPE.greeting ? this.clock.now() : -Infinity;
      const entries = this.#servers.get(nsp) ?? new Map;
      this.#servers.set(nsp, entries.set(server, { listensSince, silentSweeps: 0 }));
    }
  }
  countIn(nsp) {
    return this.#servers.get(nsp)?.size ?? 0;
  }
  has(nsp, server) {
    return this.#servers.get(nsp)?.has(server) === true;
  }
  async respondersIn(nsp, maxWaitMs) {
    const askedAt = this.clock.now();
    if (this.#rollCall !== null)
      await this.#rollCallEnded.wait(maxWaitMs);
    const entries = [nsp, WHOLE_SERVER].flatMap((name) => [...this.#servers.get(name) ?? []]);
    return [...new Map(entries)].filter(([, { listensSince }]) => listensSince <= askedAt).map(([server]) => server);
  }
  stop() {
    this.#sweep.cancel();
    this.#rollCall?.cancel();
  }
  #onTopicHeard() {
    if (this.#topicSilentSweeps > OVERDUE_SWEEPS) {
      for (const entries of this.#servers.values())
        for (const entry of entries.values())
          entry.silentSweeps = 0;
    }
    this.#topicSilentSweeps = 0;
  }
  #endRollCallAfter(ms) {
    this.#rollCall?.cancel();
    this.#rollCall = this.clock.schedule(ROLL_CALL_STEP_MS, () => {
      if (ms > ROLL_CALL_STEP_MS)
        return this.#endRollCallAfter(ms - ROLL_CALL_STEP_MS);
      this.#rollCall = null;
      this.#rollCallEnded.wakeAll();
    });
  }
  #scheduleSweep() {
    return this.clock.schedule(SWEEP_INTERVAL_MS, () => {
      this.#sweep = this.#scheduleSweep();
      if (++this.#topicSilentSweeps > OVERDUE_SWEEPS)
        this.#hasMissedHeartbeats = true;
      for (const [nsp, entries] of this.#servers) {
        for (const [server, entry] of entries) {
          if (++entry.silentSweeps <= MAX_SILENT_SWEEPS)
            continue;
          if (entry.silentSweeps - this.#topicSilentSweeps < OVERDUE_SWEEPS)
            continue;
          this.#hasMissedHeartbeats = true;
          this.#remove(nsp, server);
        }
      }
    });
  }
  #remove(nsp, server) {
    const entries = this.#servers.get(nsp);
    if (entries?.delete(server) !== true)
      return;
    if (entries.size === 0)
      this.#servers.delete(nsp);
    this.onRemoved(server);
  }
}

// src/socket-io/message-lines.ts
import { isAnyArrayBuffer } from "node:util/types";
function encodeLine(message, random) {
  let marker = "";
  const plain = replaceBinary(message, (bytes) => {
    marker ||= random.id();
    return marker + bytes.toString("base64");
  });
  return marker + JSON.stringify(plain);
}
function decodeLine(line) {
  const marker = line.slice(0, line.indexOf("{"));
  if (marker === "")
    return JSON.parse(line);
  return JSON.parse(line.slice(marker.length), (_, value) => typeof value === "string" && value.startsWith(marker) ? Buffer.from(value.slice(marker.length), "base64") : value);
}
function replaceBinary(value, textOf, mayCallToJson = true) {
  if (typeof value !== "object" || value === null)
    return value;
  if (ArrayBuffer.isView(value))
    return textOf(Buffer.from(value.buffer, value.byteOffset, value.byteLength));
  if ("byteLength" in value && isAnyArrayBuffer(value))
    return textOf(Buffer.from(value));
  const fields = value;
  if (mayCallToJson && typeof fields.toJSON === "function")
    return replaceBinary(fields.toJSON(), textOf, false);
  let copy;
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const field = fields[key];
    const replaced = replaceBinary(field, textOf);
    if (replaced === field)
      continue;
    copy ??= Array.isArray(value) ? [...value] : { ...value };
    copy[key] = replaced;
  }
  return copy ?? value;
}

// src/socket-io/server-topics.ts
var LOSS_NOTICE = "lost";
var LOSS_NOTICE_RETRY_MS = 5000;

class ServerTopics {
  settings;
  log;
  #serverId;
  #eventsTopic;
  #sender;
  #owesLossNotice = false;
  #hasSentSinceNotice = false;
  #noticeRetry = null;
  #lossCause = null;
  constructor(settings, log) {
    this.settings = settings;
    this.log = log;
    this.#serverId = settings.random.id();
    this.#eventsTopic = `${settings.prefix}/events`;
    this.#sender = new BatchSender(settings, this.#serverId, (error, events) => this.#onPublishFailed(error, events));
  }
  listen(events, responses) {
    const stopped = new AbortController;
    const readers = new Map([
      [this.#eventsTopic, events],
      [this.#responsesTopicOf(this.#serverId), responses]
    ]);
    const unconfirmed = new Set(readers.keys());
    this.#sender.pause();
    for (const [topic, reader] of readers) {
      this.#follow(topic, reader, stopped.signal, () => {
        if (unconfirmed.delete(topic) && unconfirmed.size === 0)
          this.#sender.resume();
      });
    }
    return () => {
      stopped.abort();
      this.#sender.resume();
    };
  }
  sendToAll(kind, ...messages) {
    try {
      this.#send(this.#eventsTopic, kind, messages);
      return null;
    } catch (error) {
      this.#onPublishFailed(error, kind === "event" && HedgerowError.is(error) ? 1 : 0);
      return error;
    }
  }
  sendTo(serverId, response) {
    this.#send(this.#responsesTopicOf(serverId), "control", [response]);
  }
  async flush(graceMs) {
    if (this.#owesLossNotice)
      this.#queueLossNotice();
    const error = await this.#sender.flush(graceMs);
    this.#lossCause ??= error;
  }
  takeLossError() {
    const cause = this.#lossCause;
    if (cause === null)
      return null;
    this.#lossCause = null;
    return new HedgerowError(cause.code, `events may not have been sent: ${cause.message}`, {
      cause
    });
  }
  #responsesTopicOf(serverId) {
    return `${this.settings.prefix}/responses/${serverId}`;
  }
  #send(topic, kind, messages) {
    if (this.#owesLossNotice)
      this.#queueLossNotice();
    this.#hasSentSinceNotice = true;
    const lines = messages.map((message) => encodeLine(message, this.settings.random));
    this.#sender.add(topic, lines.join(`
`), kind);
  }
  #onPublishFailed(error, events) {
    this.log.warn("a publish has failed, so other servers may miss events", errorFields(error));
    if (events === 0)
      return;
    this.#lossCause ??= HedgerowError.from(error);
    this.#owesLossNotice = true;
    if (this.#hasSentSinceNotice)
      this.#queueLossNotice();
    else if (!HedgerowError.is(error, "stopped"))
      this.#scheduleNoticeRetry();
  }
  #scheduleNoticeRetry() {
    const retry = () => this.#queueLossNotice();
    this.#noticeRetry ??= this.settings.clock.schedule(LOSS_NOTICE_RETRY_MS, retry, "background");
  }
  #queueLossNotice() {
    this.#owesLossNotice = false;
    this.#hasSentSinceNotice = false;
    this.#noticeRetry?.cancel();
    this.#noticeRetry = null;
    try {
      this.#sender.add(this.#eventsTopic, LOSS_NOTICE);
    } catch (error) {
      this.#onPublishFailed(error, 1);
    }
  }
  async #follow(topic, reader, signal, onConfirmed) {
    const { cluster, clock, random } = this.settings;
    const assembler = new BatchAssembler(clock, () => reader.onGap("a large event is incomplete"));
    for (let failures = 0;!signal.aborted; failures++) {
      try {
        const messages = await cluster.subscribe(topic, { signal });
        if (signal.aborted)
          return;
        onConfirmed();
        if (failures > 0)
          reader.onGap("the subscription began late");
        else
          reader.onSubscribed?.();
        for await (const { gap, data } of messages) {
          if (gap) {
            assembler.clear();
            reader.onGap("the subscription has a gap");
          } else
            this.#receivePart(reader, data, assembler);
        }
      } catch (error) {
        if (signal.aborted)
          return;
        if (HedgerowError.is(error, "stopped")) {
          this.log.warn("the client has closed before the server: await io.close() first");
          return;
        }
        this.log.warn("cannot subscribe: trying again", errorFields(error));
      } finally {
        assembler.clear();
      }
      await new ConditionVariable(clock).wait(backoffMs(random, failures, 100, 2000), signal);
    }
  }
  #receivePart(reader, data, assembler) {
    const part = readPart(data);
    if (part === null) {
      const fix = "update this client, or give each application its own prefix";
      reader.onGap(`a message has an unknown format: ${fix}`);
    } else if (part.sender === this.#serverId)
      reader.onEcho?.();
    else {
      for (const line of assembler.add(part)?.toString().split(`
`) ?? [])
        this.#receiveLine(reader, part.sender, line);
    }
  }
  #receiveLine(reader, sender, line) {
    try {
      if (line === LOSS_NOTICE)
        reader.onGap("another server has failed to publish");
      else
        reader.onMessage(sender, decodeLine(line));
    } catch (error) {
      this.log.error("the handling of another server's event has failed", error);
    }
  }
}

// src/socket-io/clustered-server.ts
var CLOSE_GRACE_MS = { requests: 2000, events: 5000 };
var GAP_INTERVAL_MS = 5000;

class ClusteredServer {
  settings;
  namespaces = new LocalNamespaces;
  #log;
  #topics;
  #heartbeats;
  #gapRecovery;
  #requests = new Map;
  #requestsEnded;
  #listening = null;
  #closing = null;
  constructor(settings) {
    this.settings = settings;
    const { clock } = settings;
    this.#log = new AdapterLog(settings);
    this.#topics = new ServerTopics(settings, this.#log);
    this.#heartbeats = new Heartbeats(clock, (beat) => this.#topics.sendToAll("control", beat));
    this.#gapRecovery = new SpacedCall(clock, GAP_INTERVAL_MS, () => void this.#recoverFromGap());
    this.#requestsEnded = new ConditionVariable(clock);
    if (settings.emitOnly)
      return;
    this.#listen();
    this.#heartbeats.add(WHOLE_SERVER);
  }
  get isClosed() {
    return this.#closing !== null;
  }
  get #isCounted() {
    return this.#heartbeats.has(WHOLE_SERVER);
  }
  serverCount(nsp) {
    return 1 + (this.#listening?.roster.countIn(nsp) ?? 0);
  }
  add(adapter) {
    this.namespaces.add(adapter);
    if (this.#isCounted)
      this.#heartbeats.add(adapter.nsp.name);
  }
  async remove(adapter) {
    const { name } = adapter.nsp;
    this.namespaces.remove(adapter);
    if (!this.namespaces.has(name))
      this.#heartbeats.remove(name);
    if (name === "/" || this.namespaces.isEmpty)
      this.#closing ??= this.#close();
    await this.#closing;
  }
  onSocket() {
    if (this.settings.emitOnly)
      this.#log.warn("a socket has connected, and gets no events of other servers: remove emitOnly");
  }
  takeLossError() {
    return this.#topics.takeLossError();
  }
  send(message) {
    const { nsp, type } = message;
    const isEvent = type !== MESSAGE_TYPE.fetchSockets && type !== MESSAGE_TYPE.greeting;
    return this.#topics.sendToAll(isEvent ? "event" : "control", message, ...this.#noticesFor(nsp));
  }
  request(message, timeoutMs, listener) {
    const { clock, random } = this.settings;
    const { nsp } = message;
    const roster = this.#listening?.roster ?? this.#listen();
    if (!this.#isCounted) {
      for (const name of [WHOLE_SERVER, nsp])
        this.send({ nsp: name, type: MESSAGE_TYPE.greeting });
    }
    const requestId = random.id();
    const request = new PendingRequest(clock, nsp, timeoutMs, listener, () => {
      this.#requests.delete(requestId);
      if (this.#requests.size === 0)
        this.#onRequestsEnded();
    });
    this.#requests.set(requestId, request);
    const error = this.send({ ...message, data: { ...message.data, requestId, asksAll: true } });
    roster.respondersIn(nsp, error === null ? timeoutMs / 2 : 0).then((servers) => {
      if (error !== null)
        return request.settle(HedgerowError.from(error));
      if (roster.isCutOff)
        return request.settle(cutOffError());
      request.expect(servers, (server) => roster.has(nsp, server));
    });
  }
  #noticesFor(nsp) {
    return this.#heartbeats.has(nsp) ? [] : [{ nsp, type: MESSAGE_TYPE.closeNotice }];
  }
  #listen() {
    const roster = new ServerRoster(this.settings.clock, (server) => {
      if (roster.has(WHOLE_SERVER, server))
        return;
      for (const request of this.#requests.values())
        if (!roster.has(request.nsp, server))
          request.onServerLeft(server);
    });
    const stop = this.#topics.listen({
      onMessage: (sender, message) => {
        roster.onMessage(sender, message);
        if (this.#isCounted)
          this.#handle(sender, message);
      },
      onGap: (cause) => this.#reportGap(cause),
      onSubscribed: () => {
        if (this.namespaces.hasSockets)
          this.#reportGap("the subscription began late");
      },
      onEcho: () => roster.onEcho()
    }, {
      onMessage: (sender, response) => this.#takeResponse(sender, response),
      onGap: () => {
        for (const request of this.#requests.values())
          request.onResponsesLost();
      }
    });
    this.#listening = { roster, stop };
    return roster;
  }
  #handle(sender, message) {
    const { nsp, type, data } = message;
    if (type === MESSAGE_TYPE.greeting)
      this.#heartbeats.onGreeting(nsp);
    if (data === undefined)
      return;
    const { requestId = "" } = data;
    this.namespaces.handle(message, (type, fields) => {
      this.#respond(sender, { nsp, type, data: { requestId, ...fields } });
    });
  }
  #respond(server, response) {
    try {
      this.#topics.sendTo(server, response);
    } catch (thrown) {
      const error = errorFields(responseError(thrown));
      this.#log.warn("a response has failed", error);
      if (response.type === MESSAGE_TYPE.failure)
        return;
      const data = { requestId: response.data?.requestId ?? "", error };
      this.#respond(server, { nsp: response.nsp, type: MESSAGE_TYPE.failure, data });
    }
  }
  #takeResponse(sender, response) {
    const { requestId = "", error } = response.data ?? {};
    if (error !== undefined)
      this.#log.warn("a request has failed at another server", error);
    this.#requests.get(requestId)?.onResponse(sender, response);
  }
  #onRequestsEnded() {
    this.#requestsEnded.wakeAll();
    if (!this.#isCounted)
      afterTick(() => this.#stopListeningIfUnused());
  }
  #stopListeningIfUnused() {
    if (this.#requests.size > 0)
      return;
    this.#listening?.roster.stop();
    this.#listening?.stop();
    this.#listening = null;
  }
  async #close() {
    const nextTick = () => new Promise((resolve) => afterTick(resolve));
    this.#heartbeats.stop();
    this.#gapRecovery.cancel();
    await nextTick();
    const { clock } = this.settings;
    const deadline = clock.now() + CLOSE_GRACE_MS.requests;
    while (this.#requests.size > 0 && clock.now() < deadline) {
      await this.#requestsEnded.wait(deadline - clock.now());
      await nextTick();
    }
    await this.#topics.flush(CLOSE_GRACE_MS.events);
    this.#stopListeningIfUnused();
  }
  #reportGap(cause) {
    if (!this.#isCounted)
      return;
    this.#log.warn("a gap: this server may have missed events", { cause });
    this.#gapRecovery.request();
  }
  async #recoverFromGap() {
    this.#heartbeats.greetAgain();
    this.#listening?.roster.onGreetingAfterGap();
    try {
      await this.settings.onGap?.();
    } catch (error) {
      this.#log.error("onGap has failed", error);
    }
  }
}
function cutOffError() {
  const problem = "no node carries this server's messages, so it cannot ask the other servers";
  const fix = "check the nodes and the token, or ask only this server with io.local";
  return new HedgerowError("unavailable", `${problem}: ${fix}`);
}
function responseError(cause) {
  const { code, message } = HedgerowError.from(cause);
  if (code !== "too_large")
    return new HedgerowError(code, `a server cannot respond: ${message}`);
  const problem = `a server's response exceeds the limit of ${MAX_LINE_BYTES / 2 ** 20} MiB`;
  const fix = "fetch fewer sockets at once, as with io.in(room), or acknowledge with less data";
  return new HedgerowError(code, `${problem}: ${fix}`);
}

// src/socket-io/failing-close.ts
function failCloseAfterLoss(io, takeLossError) {
  const close = io.close.bind(io);
  io.close = async (callback) => {
    if (callback !== undefined)
      return await close((error) => callback(takeLossError() ?? error));
    await close();
    const error = takeLossError();
    if (error !== null)
      throw error;
  };
}

// src/socket-io/namespace-adapter.ts
var DEFAULT_TIMEOUT_MS = 5000;

class NamespaceAdapter extends BaseAdapter {
  server;
  #isOpen = true;
  constructor(namespace, server) {
    super(namespace);
    this.server = server;
    server.add(this);
  }
  addAll(id, rooms) {
    if (!this.#isOpen)
      this.server.add(this);
    this.#isOpen = true;
    this.server.onSocket();
    return super.addAll(id, rooms);
  }
  close() {
    this.#isOpen = false;
    return this.server.remove(this);
  }
  async serverCount() {
    return this.server.serverCount(this.nsp.name);
  }
  broadcast(packet, opts) {
    return this.#applyEverywhere(MESSAGE_TYPE.broadcast, opts, { packet });
  }
  addSockets(opts, rooms) {
    return this.#applyEverywhere(MESSAGE_TYPE.join, opts, { rooms });
  }
  delSockets(opts, rooms) {
    return this.#applyEverywhere(MESSAGE_TYPE.leave, opts, { rooms });
  }
  disconnectSockets(opts, close) {
    return this.#applyEverywhere(MESSAGE_TYPE.disconnect, opts, { close });
  }
  broadcastWithAck(packet, opts, onClientCount, onAck) {
    const { name } = this.nsp;
    let total = 0;
    if (!opts.flags?.local) {
      const request = this.#messageOf(MESSAGE_TYPE.broadcast, opts, { packet });
      this.server.request(request, opts.flags?.timeout ?? 0, {
        onAck,
        onResponses(error, responses) {
          for (const { clientCount = 0 } of responses)
            total += clientCount;
          if (error === null)
            onClientCount(total);
        }
      });
    }
    total += this.server.namespaces.broadcastWithAck(name, packet, opts, onAck);
    for (let others = this.server.serverCount(name) - 1;others > 0; others--)
      onClientCount(0);
    if (opts.flags?.local)
      onClientCount(total);
  }
  async fetchSockets(opts) {
    const local = this.server.namespaces.fetchSockets(this.nsp.name, opts);
    if (opts.flags?.local)
      return await local;
    const request = this.#messageOf(MESSAGE_TYPE.fetchSockets, opts, {});
    const responses = await new Promise((resolve, reject) => this.server.request(request, opts.flags?.timeout || DEFAULT_TIMEOUT_MS, {
      onResponses: (error, responses) => error === null ? resolve(responses) : reject(error)
    }));
    return [...await local, ...responses.flatMap(({ sockets = [] }) => sockets)];
  }
  async serverSideEmit(packet) {
    const ack = packet.at(-1);
    const message = { nsp: this.nsp.name, type: MESSAGE_TYPE.serverSideEmit, data: { packet } };
    if (typeof ack !== "function")
      return void this.server.send(message);
    packet.pop();
    this.server.request(message, DEFAULT_TIMEOUT_MS, {
      onResponses(error, responses) {
        const values = responses.map((response) => response.packet);
        ack(error, values);
      }
    });
  }
  #applyEverywhere(type, opts, fields) {
    const message = this.#messageOf(type, opts, fields);
    if (!opts.flags?.local)
      this.server.send(message);
    this.server.namespaces.apply(message, opts);
    return Promise.resolve();
  }
  #messageOf(type, opts, fields) {
    return { nsp: this.nsp.name, type, data: { opts: encodeOptions(opts), ...fields } };
  }
}

// src/socket-io/index.ts
function createAdapter(cluster, options) {
  const settings = settingsOf(cluster, options);
  const servers = new WeakMap;
  return function adapterOf(namespace) {
    if (namespace.server.opts?.connectionStateRecovery) {
      const problem = "createAdapter: topics store no events for connectionStateRecovery";
      throw usageError(`${problem}: remove that option of the server`);
    }
    let server = servers.get(namespace.server);
    if (server === undefined && settings.emitOnly)
      failCloseAfterLoss(namespace.server, () => servers.get(namespace.server)?.takeLossError() ?? null);
    if (server === undefined || server.isClosed && namespace.name === "/") {
      server = new ClusteredServer(settings);
      servers.set(namespace.server, server);
    }
    return new NamespaceAdapter(namespace, server);
  };
}
export {
  createAdapter
};
