// The runner of the TypeScript client. It simulates the clock and the connections, and makes the public calls.
import { createInterface } from "node:readline";
import type { UniversalClientRequest, UniversalClientResponse } from "@connectrpc/connect/protocol";
import type { AttachedClient } from "../../../src/api/attached-node.ts";
import type { ConnectedClient } from "../../../src/api/connected-client.ts";
import type { SendContext } from "../../../src/api/handlers.ts";
import type { Subscription } from "../../../src/api/topics.ts";
import type { Mirror, MirrorOptions } from "../../../src/api/watches.ts";
import { AttachedCluster } from "../../../src/client/attach/attached-cluster.ts";
import { RemoteCluster } from "../../../src/client/cluster/remote-cluster.ts";
import { WEB_PLATFORM } from "../../../src/client/connect.ts";
import type { Platform } from "../../../src/client/connect-options.ts";
import { bytesOf } from "../../../src/client/transport/http-client.ts";
import { HedgerowError } from "../../../src/errors.ts";
import type { Logger } from "../../../src/observe/logger.ts";
import { realTime } from "../../../src/runtime/real-time.ts";
import { random, restartRandom } from "../../kit/seeds.ts";
import type { Call, ScriptOptions } from "../case.ts";
import type { Command, Report, ResponsePart, RunnerEvent } from "../runner-process.ts";
import { actorLines } from "./actor-lines.ts";
import { Program, sleep } from "./program.ts";
import { scriptHandlers } from "./scripts.ts";
import { type TransferFields, Transfers } from "./transfers.ts";
import { runWork } from "./work.ts";

/** Turns of the event loop without an event, after which the client is idle. No I/O is pending. */
const IDLE_TURNS = 4;

let nowMs = 0;
const timers = new Set<{ readonly at: number; readonly run: () => void }>();
realTime.after = (ms, run) => {
  const timer = { at: nowMs + Math.max(0, ms), run };
  timers.add(timer);
  return () => void timers.delete(timer);
};
realTime.now = () => nowMs;
realTime.wallMs = () => Date.UTC(2000, 0) + Math.floor(nowMs);
Date.now = realTime.wallMs; // for ids
Math.random = random;
// Bun would go on reading commands.
process.on("unhandledRejection", (error) => {
  console.error(error);
  process.exit(1);
});

/** One case's client, with its connections and its program. */
class Session {
  readonly events: RunnerEvent[] = [];
  readonly responders: ((part: ResponsePart) => void)[] = [];
  readonly cancels = new Map<number, AbortController>();
  readonly #releases = new Map<string, () => Promise<void>>();
  #mirror!: Mirror;
  /** Each resolves when the consumers of its key, prefix or topic wake. */
  readonly #wakings = new Map<string, PromiseWithResolvers<void>>();
  #infoLines = 0;
  #warnings = 0;
  readonly #logger: Logger = {
    debug() {},
    info: () => void this.#infoLines++,
    warn: () => void this.#warnings++,
    error: () => void this.#warnings++,
  };
  readonly #platform: Platform = {
    ...WEB_PLATFORM,
    openHttp: () => ({ send: (request) => this.#send(request), close() {} }),
  };
  readonly #mirrorCallbacks: MirrorOptions = {
    onChange: (changes) => {
      const keys = changes.map(({ key }) => key);
      this.#notice(`changed: ${keys.sort().join(" ")}`);
    },
    onError: ({ code }) => this.#notice(`mirror failed: ${code}`),
  };
  readonly #transfers = new Transfers({ notice: (text) => this.#notice(text), sleep });
  readonly #program = new Program(() => this.#connect());
  #cluster: ConnectedClient;
  #closeOnSignal = false;

  constructor(private readonly settings: Omit<Extract<Command, { do: "begin" }>, "do">) {
    this.#cluster = this.#connect();
  }

  #connect(closeOnSignal = false): ConnectedClient {
    return new RemoteCluster(
      { ...this.settings, closeOnSignal, logger: this.#logger },
      this.#platform,
    );
  }

  start(number: number, call: Call): void {
    const cancel = new AbortController();
    this.cancels.set(number, cancel);
    this.#call(number, call, cancel.signal).then(
      (value = null) => this.events.push({ event: "return", number, value }),
      (error) => {
        if (!HedgerowError.is(error)) throw error;
        const { rejection, lost } = error;
        if (lost) this.#notice(`lost ${lost.from} to ${lost.to}`);
        if (rejection) this.#notice(`rejected with ${rejection.code} and ${rejection.text}`);
        this.events.push({ event: "failure", number, code: error.code, message: error.message });
      },
    );
  }

  async #call(number: number, given: Call, signal: AbortSignal): Promise<unknown> {
    const { call, key, name, value = "v", ifVersions = {}, ...rest } = given as Call & AllFields;
    const { timeoutMs, ifVersion, id, fence, noAppend, ttlMs, leaseMs, ...more } = rest;
    const { background, callbacks, onSend, handlerPuts, streamHandlers, ...ofScripts } = more;
    const { keyStates, onAlarm, alarmTimeoutMs, plainHandlers, counters, ...ofWork } = ofScripts;
    const { owner, lingerMs = 0, failures, sleeps, fromNow, initial, bytes = 0, ...last } = ofWork;
    const { script, expiryMs, start, pausesMs, takes, metadata, ...ofMembers } = last;
    const { onlySendTo, skipSelf, graceMs, jobTimeoutMs, isRefused, ...other } = ofMembers;
    refuseFields(other);
    const cluster = this.#cluster as AttachedClient;
    let end = () => {};
    const work = ({ signal }: { signal: AbortSignal }) =>
      runWork(script ?? "", {
        cluster,
        signal,
        end: () => end(),
        program: this.#program,
        notice: (text) => this.#notice(text),
      });
    const task = (role: string) => (script ? work : this.#taskOf(role, lingerMs, failures));
    const limits = { timeoutMs, signal };
    const fenced = { ...limits, fence };
    const write = { ...fenced, ifVersion, id };
    const take = (text: string) => this.events.push({ event: "element", number, text });
    const consume = async (texts: AsyncIterable<string>): Promise<void> => {
      for await (const text of texts) {
        take(text);
        if (sleeps) await this.#waking(key).promise;
      }
      if (signal.aborted) throw new HedgerowError("canceled", "the loop has ended");
    };
    switch (call) {
      case "get":
        return (await cluster.getEntry(key, limits))?.value;
      case "history":
        return (await Array.fromAsync(cluster.history(key, limits))).length;
      case "list":
        return (await Array.fromAsync(cluster.scan(key, limits), (entry) => entry.key)).join(" ");
      case "keys":
        return (await Array.fromAsync(cluster.scanKeys(key, limits))).join(" ");
      case "mirror":
        this.#mirror = await cluster.mirror(key, {
          ...(background ? { background } : limits),
          ...(callbacks && this.#mirrorCallbacks),
        });
        return null;
      case "watch":
        return consume(
          textsOf(
            cluster.watch(key, { fromId: fromNow || initial ? undefined : "", initial, signal }),
            ({ id }) => id,
          ),
        );
      case "watchPrefix":
        return consume(textsOf(cluster.watch({ prefix: key, signal }), ({ cursor }) => cursor));
      case "subscribe":
        return consume(subscribedTexts(await cluster.subscribe(key, limits)));
      case "wake":
        return this.#waking(key).resolve();
      case "publish":
        return cluster.publish(key, value.padEnd(bytes), limits);
      case "logLines":
        return this.#infoLines + this.#warnings;
      case "warnings":
        return this.#warnings;
      case "closeMirror":
        return this.#mirror.close();
      case "mirroredKeys":
        return [...this.#mirror.keys()].sort().join(" ");
      case "mirrorIsSynced":
        return (
          this.#mirror.synced || (this.#mirror.error === null && "not synced, without an error")
        );
      case "put":
        return (await cluster.put(key, value, { ...write, noAppend, ttl: ttlMs })).version;
      case "delete":
      case "purge":
        return (await cluster[call](key, write)).version;
      case "deletePrefix":
        return cluster.delete({ prefix: key }, fenced);
      case "purgePrefix":
        return cluster.purge({ prefix: key }, fenced);
      case "transaction": {
        const conditions = Object.entries(ifVersions).map(([key, version]) => ({ key, version }));
        return (await cluster.transaction({ if: conditions, delete: [key] }, fenced)).version;
      }
      case "update":
        return (await cluster.update(key, (old = "") => `${old}+`, { ...fenced, ttl: ttlMs }))
          .value;
      case "send":
        return Buffer.from(await cluster.send("hello", limits)).toString();
      case "sendToOwner":
        return Buffer.from(
          await cluster.sendToOwner(key, "hello", id ? { ...limits, id, idTtl: ttlMs } : limits),
        ).toString();
      case "broadcast":
        return (await cluster.broadcast("hello", limits)).length;
      case "schedule":
        end = cluster.schedule(name, "@yearly", work, {
          timeZone: "UTC",
          graceMs,
          timeoutMs: jobTimeoutMs,
        });
        this.#program.scheduleEnds.push(end);
        return null;
      case "runSchedule":
      case "pauseSchedule":
        return void (await cluster[call](name, limits));
      case "eraseActor": {
        const { hadState, alarms, ids } = await cluster.eraseActor(key, limits);
        return `${hadState} ${alarms} ${ids}`;
      }
      case "inspectActor":
        return actorLines(await cluster.inspectActor(key, limits));
      case "retryAlarm":
        return await cluster.retryAlarm(key, name, limits);
      case "retryQueuedCall":
      case "retryActivity":
      case "cancelActivity":
        return await cluster[call](key, id ?? "", limits);
      case "lock":
        return this.#hold(name, await cluster.lock(name, { leaseMs }).acquire(limits)).token;
      case "tryLock":
        return this.#hold(name, await cluster.lock(name, { leaseMs }).tryAcquire(limits)).token;
      case "permit":
        return this.#hold(name, await cluster.semaphore(name, 3).acquire({ ...limits, owner }))
          .owner;
      case "tryPermit":
        return this.#hold(name, await cluster.semaphore(name, 3).tryAcquire({ ...limits, owner }))
          .owner;
      case "withPermit":
        return cluster.semaphore(name, 3).withPermit(() => {
          this.#notice("working");
          return sleep(lingerMs);
        }, limits);
      case "release":
        return (this.#releases.get(name) as () => Promise<void>)();
      case "attach": {
        const { addresses, ...settings } = this.settings;
        const handle = async (_: Uint8Array, context: SendContext) => {
          if (handlerPuts) await context.node.put(handlerPuts, "v", { fence: context });
        };
        const options = {
          ...settings,
          ...(onSend && { onSend: handle }),
          ...scriptHandlers(ofScripts),
          ...(streamHandlers && this.#transfers.handlers()),
          background,
          closeOnSignal: this.#closeOnSignal,
          logger: this.#logger,
        };
        this.#cluster = await AttachedCluster.open(addresses[0] as string, options, this.#platform);
        return null;
      }
      case "observe":
        return void cluster.observe(
          (members) => this.#notice(`members: ${members.map(({ address }) => address).join(" ")}`),
          { initial: true },
        );
      case "observeOwned":
        return void cluster.observeOwned(
          ({ gained }) => {
            nowMs += lingerMs; // an observer that takes time blocks the event loop
            this.#notice(`${gained.has(key) ? "gained" : "lost"} ${key}`);
          },
          { initial: true },
        );
      case "isLeader":
        return cluster.isLeader;
      case "owned":
        return cluster.owned(key)?.token;
      case "whileLeader":
        return void cluster.whileLeader(task("leading"));
      case "whileOwner":
        return void cluster.whileOwner(key, task("owning"));
      case "whileLocked":
        end = cluster.whileLocked(name, task("holding"));
        return null;
      case "run":
        return work({ signal });
      case "closeOnSignal":
        this.#closeOnSignal = true;
        this.#cluster = this.#connect(true);
        return null;
      case "close":
        return cluster.close();
      default:
        return this.#transfers.call(cluster, { ...last, call, name }, limits, take);
    }
  }

  #notice(text: string): void {
    this.events.push({ event: "notice", text });
  }

  #waking(key: string): PromiseWithResolvers<void> {
    const waking = this.#wakings.get(key) ?? Promise.withResolvers<void>();
    this.#wakings.set(key, waking);
    return waking;
  }

  #hold<T extends { signal: AbortSignal; release(): Promise<void> }>(name: string, claim: T): T {
    const onLost = () => this.#notice(`${name} is lost`);
    claim.signal.addEventListener("abort", onLost);
    this.#releases.set(name, () => {
      claim.signal.removeEventListener("abort", onLost);
      return claim.release();
    });
    return claim;
  }

  #taskOf(role: string, lingerMs: number, failures = 0) {
    const notice = (text: string) => this.#notice(text);
    let attempts = 0;
    return async ({ token, signal }: { token: string; signal: AbortSignal }): Promise<void> => {
      notice(`${role} under ${token}`);
      if (attempts++ < failures) {
        signal.addEventListener("abort", () => notice(`failed attempt: ${signal.reason.code}`));
        throw new Error("failing on purpose");
      }
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      notice(`no longer ${role}`);
      await sleep(lingerMs);
    };
  }

  async #send({
    url,
    header: given,
    body,
    signal,
  }: UniversalClientRequest): Promise<UniversalClientResponse> {
    const sent = Buffer.from(await bytesOf(body as AsyncIterable<Uint8Array>)).toString("base64");
    signal?.throwIfAborted();
    const parts: ResponsePart[] = [];
    let wake = () => {};
    const number = this.responders.length;
    this.responders.push((part) => {
      parts.push(part);
      wake();
    });
    const timeout = given.get("connect-timeout-ms") ?? "";
    this.events.push({ event: "request", number, url, timeout, body: sent });
    signal?.addEventListener("abort", () => {
      this.events.push({ event: "abort", number });
      wake();
    });
    const nextPart = async () => {
      if (parts.length === 0 && !signal?.aborted) await new Promise<void>((set) => (wake = set));
      signal?.throwIfAborted();
      return parts.shift() as ResponsePart;
    };
    const first = await nextPart();
    if (first.status === undefined) throw connectionError(first);
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for (let part = first; ; part = await nextPart()) {
        if (part.body) yield Buffer.from(part.body, "base64");
        if (part.next === "end") return;
        if (part.next !== "more") throw connectionError(part);
      }
    }
    const header = new Headers(first.headers);
    return { status: first.status, header, body: chunks(), trailer: new Headers() };
  }
}

/** The fields of all calls. Each call uses only its own. */
interface AllFields extends ScriptOptions, TransferFields {
  readonly isRefused?: true;
  readonly key: string;
  readonly name: string;
  readonly value?: string;
  readonly ifVersions?: Readonly<Record<string, string>>;
  readonly ifVersion?: string;
  readonly id?: string;
  readonly fence?: { readonly name: string; readonly token: string };
  readonly noAppend?: true;
  readonly ttlMs?: number;
  readonly leaseMs?: number;
  readonly background?: true;
  readonly callbacks?: true;
  readonly onSend?: true;
  readonly handlerPuts?: string;
  readonly streamHandlers?: true;
  readonly owner?: string;
  readonly lingerMs?: number;
  readonly graceMs?: number;
  readonly jobTimeoutMs?: number;
  readonly failures?: number;
  readonly sleeps?: true;
  readonly fromNow?: true;
  readonly initial?: true;
  readonly bytes?: number;
}

async function* textsOf<T>(
  elements: AsyncIterable<T>,
  textOf: (element: T) => string,
): AsyncGenerator<string> {
  for await (const element of elements) yield textOf(element);
}

async function* subscribedTexts(messages: Subscription): AsyncGenerator<string> {
  yield "subscribed";
  for await (const { gap, data } of messages)
    yield `${gap ? "gap" : ""}${Buffer.from(data).toString().trimEnd()}`;
}

function connectionError({ next }: ResponsePart): Error {
  const code = next === "refuse" ? "ECONNREFUSED" : "ECONNRESET";
  return Object.assign(new Error(code), { code });
}

function refuseFields(fields: object): void {
  if (Object.keys(fields).length > 0)
    throw new Error(`unknown field ${Object.keys(fields)}: see case.ts`);
}

/** Runs the client until it is idle, and then its timers until the first event or `endMs`. */
async function advance({ events }: Session, endMs: number): Promise<void> {
  for (;;) {
    for (let turns = 0, count = events.length; turns < IDLE_TURNS; turns++) {
      await new Promise(setImmediate);
      if (events.length > count) [turns, count] = [0, events.length];
    }
    const [next] = [...timers].sort((a, b) => a.at - b.at);
    const limit = events.length > 0 ? nowMs : endMs;
    nowMs = Math.min(limit, next?.at ?? limit);
    if (next === undefined || next.at > limit) return;
    timers.delete(next);
    next.run();
  }
}

let session!: Session;

function execute(command: Command): void {
  switch (command.do) {
    case "begin": {
      const { do: _, ...settings } = command;
      nowMs = 0;
      restartRandom();
      session = new Session(settings);
      break;
    }
    case "call":
      session.start(command.number, command.call);
      break;
    case "cancel":
      session.cancels.get(command.number)?.abort();
      break;
    case "respond":
      session.responders[command.number]?.(command.part);
      break;
    case "together":
      for (const each of command.commands) execute(each);
      break;
    case "wait":
      break;
    case "finish":
      timers.clear(); // nothing can wake the client any more
      break;
    default:
      throw new Error(`there is no command ${JSON.stringify(command satisfies never)}`);
  }
}

// Unlike `console`, readline takes linear time for a line of many megabytes.
for await (const line of createInterface(process.stdin)) {
  if (line === "") continue;
  const command: Command = JSON.parse(line);
  execute(command);
  await advance(session, nowMs + (command.do === "wait" ? command.ms : 0));
  console.log(JSON.stringify({ nowMs, events: session.events.splice(0) } satisfies Report));
}
