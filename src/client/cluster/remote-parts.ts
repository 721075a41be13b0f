import type { CallGate } from "../../concurrency/call-gate.ts";
import { errorFields } from "../../errors.ts";
import { stderrLogger } from "../../observe/format.ts";
import { guardedLogger, type Logger } from "../../observe/logger.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { EphemeralLock } from "../../portable/claims/ephemeral-lock.ts";
import { LockedTasks } from "../../portable/claims/locked-tasks.ts";
import { ProgramWaits } from "../../portable/work/program-waits.ts";
import { ProgramWork } from "../../portable/work/program-work.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { leaseRuntime } from "../../runtime/web.ts";
import type { HedgerowClient } from "../api.ts";
import { type ClaimRenewal, claimRenewals } from "../claims/claim-renewals.ts";
import { ClientClaims } from "../claims/client-claims.ts";
import { clientOf } from "../client.ts";
import {
  type CheckedClientOptions,
  checkClientOptions,
  hasCredentials,
} from "../client-options.ts";
import { withCertificateCheck } from "../certificate-checks.ts";
import type { ConnectOptions, OpenHttp, Platform } from "../connect-options.ts";
import type { SharedRenewals } from "../lease/claim-lease.ts";
import { Renewer } from "../lease/renewer.ts";
import { ClientSchedules } from "../schedules/client-schedules.ts";
import { ClientSpills } from "../spill/client-spills.ts";
import { OpenWriters } from "../spill/open-writers.ts";
import { ClientStreams } from "../streams/client-streams.ts";
import { Calls } from "../transport/calls.ts";
import { withFix } from "../transport/connection.ts";
import { ClientFeeds } from "../transport/feed/client-feeds.ts";
import type { HttpClient } from "../transport/http-client.ts";
import { NodeAddresses } from "../transport/node-addresses.ts";
import { TopicPublisher } from "../transport/topic-publisher.ts";
import { type TransferCalls, transferCallsOf } from "../transport/transfer-calls.ts";
import { ClientKeys } from "./client-keys.ts";
import { ClientMessages } from "./client-messages.ts";
import { ClientScheduleAdmin } from "./client-schedule-admin.ts";
import { ClientTopics } from "./client-topics.ts";
import { ClientWatches } from "./client-watches.ts";

/** Additional milliseconds for the node's own error, which is more specific than a timeout. */
const GRACE_MS = 250;

/** The part of a client of `attach` that its other calls must know. */
export interface AttachedPart {
  /** Id for the header `hedgerow-attachment`; null while there is no attachment. */
  readonly attachmentId: string | null;
  /** The callers of a message that the running code sends. */
  readonly callers: string | undefined;
  /** Milliseconds that activities may add to `close`. */
  readonly graceMs: number;
  /** Called when the database has refused a fence. */
  invalidate(fence: { readonly name: string; readonly token: string }): void;
  countTaskFailure(kind: "lock"): void;
  /** Called first when the client closes. */
  close(waits: ProgramWaits): Promise<void>;
}

/** The state of the client that owns the parts. */
interface PartsOwner {
  /** Aborts at the end of `close`, and ends all calls and streams. */
  readonly shutdown: AbortSignal;
  /** Counts the calls that `close` waits for. */
  readonly inFlight: CallGate;
  isClosing(): boolean;
  /** null for a client of `connect`. */
  attached(): AttachedPart | null;
}

/** The parts of a client of `connect` or `attach`, one for each feature. All share the addresses of one `Calls`. */
export interface RemoteParts {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Default timeout of a call in milliseconds. */
  readonly timeoutMs: number;
  /** The client's own connections; null if it uses `fetch`. */
  readonly http: OpenHttp | null;
  readonly calls: Calls;
  readonly client: HedgerowClient;
  /** For renewals and releases. Its calls do not outlast their timeout. */
  readonly holding: HedgerowClient;
  readonly renewer: Renewer;
  /** Undefined if each claim makes its own calls. */
  readonly sharedRenewals: SharedRenewals<ClaimRenewal> | undefined;
  readonly waits: ProgramWaits;
  readonly work: ProgramWork;
  readonly keys: ClientKeys;
  readonly watches: ClientWatches;
  readonly messages: ClientMessages;
  readonly transfers: TransferCalls;
  readonly streams: ClientStreams;
  readonly spills: ClientSpills;
  readonly spillWriters: OpenWriters;
  readonly publisher: TopicPublisher;
  readonly topics: ClientTopics;
  readonly claims: ClientClaims;
  readonly tasks: LockedTasks;
  readonly schedules: ClientSchedules;
  readonly scheduleAdmin: ClientScheduleAdmin;
}

/** Creates the parts, which open no connection before their first call. Throws `invalid_argument`. */
export function createRemoteParts(
  { tls, logger: givenLogger, onEphemeralLost, ...options }: ConnectOptions,
  platform: Platform,
  { shutdown, inFlight, isClosing, attached }: PartsOwner,
): RemoteParts {
  const logger = givenLogger ? guardedLogger(givenLogger, stderrLogger) : stderrLogger;
  const runtime = leaseRuntime();
  const { clock, random } = runtime;
  const warner = new RateLimitedWarner(clock, logger);
  const checked = checkClientOptions({ ...options, graceMs: GRACE_MS });
  const { urls, timeoutMs, authorization } = checked;
  if (urls.some(hasCredentials))
    logger.warn("an address has a user or password, which no node reads: give the option token");

  const http =
    options.fetch === undefined ? platform.openHttp(clock, tls && withCertificateCheck(tls)) : null;
  const send = withAttachmentHeader(http?.send ?? checked.http, attached);
  const addresses = new NodeAddresses(urls, http?.reconnect);
  const feeds = new ClientFeeds({ clock, logger, addresses, timeoutMs });
  const calls = new Calls({ ...checked, http: send }, runtime, shutdown, { addresses, feeds });
  const client = clientOf(calls, clock);
  const clientWith = (changed: Partial<CheckedClientOptions>) =>
    clientOf(calls.with(changed), clock);
  // Renewals and releases must not outlast their timeout.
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
      if (error.code === "stopped") return; // a planned stop
      const fields = errorFields(withFix(error));
      warner.warn("claim", "a wait for a lock or permit failed: trying again", fields);
    },
  });
  const ephemeralLock = new EphemeralLock({
    runtime,
    logger,
    shutdown,
    self: "client",
    acquire: async (name) => (await claims.lock(name).acquire({ timeoutMs })).withoutWork(),
    isStopping: isClosing,
    onLost: onEphemeralLost,
  });
  const keys = new ClientKeys({
    client,
    ephemeralFence: (what, call) => ephemeralLock.held(what, call),
    onFenced(fence) {
      claims.invalidate(fence);
      attached()?.invalidate(fence);
    },
  });
  const work = new ProgramWork();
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
    processZone,
  });
  const hasDefaultTimeout = options.timeoutMs === undefined;
  const transfers = transferCallsOf({
    calls,
    nodes: urls.length,
    timeoutMs,
    hasDefaultTimeout,
    shutdown,
    warner,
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
      calls,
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
      onFailure: () => attached()?.countTaskFailure("lock"),
    }),
    schedules,
    scheduleAdmin: new ClientScheduleAdmin(client, () => schedules.declared()),
  };
}

/** Names the process's attachment in each request, while it has one. */
function withAttachmentHeader(send: HttpClient, attached: PartsOwner["attached"]): HttpClient {
  return (request, isStreamed) => {
    const id = attached()?.attachmentId;
    if (id) request.header.set("hedgerow-attachment", id);
    return send(request, isStreamed);
  };
}
