import { durationMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../../errors.ts";
import { DEFAULT_TIMEOUT_MS } from "../../rpc/limits.ts";
import { sleep } from "../../runtime/operation.ts";
import { reapOrphans } from "../../runtime/processes.ts";
import {
  type HedgerowClient,
  OpenServers,
  type ServerChoice,
  withClient,
  withWholeTime,
} from "../client.ts";
import type { CliContext } from "../context.ts";
import { errorLine, HOLD_EXIT, signalExit } from "../exit.ts";
import { durationText } from "../values.ts";
import { awaitGroupEnd, killCommandOnExit, startCommand } from "./child.ts";
import { type ClaimCalls, type RemoteClaim, takeClaim } from "./claim.ts";
import { RemoteHold } from "./remote-hold.ts";

/** Milliseconds after SIGTERM until a command that has lost its claim is killed. */
const KILL_AFTER_MS = 10_000;
/** Milliseconds until the next claim after one that no node has confirmed. */
const AGAIN_MS = 100;
/** Timeouts of a release in milliseconds. The second is for a claim that has ended or was never certain. */
const RELEASE_MS = 5_000;
const RELEASE_LOST_MS = 500;

interface HoldOptions extends ClaimCalls {
  /** The command's name in messages, such as `hedgerow lock`. */
  readonly called: string;
  /** Arguments before `--release`, which release a claim of this kind. */
  readonly releaseWords: readonly string[];
  /** Variable with the claim's id for the command. */
  readonly variable: string;
  /** Name of the lock or semaphore. */
  readonly name: string;
  /** Id of a killed run's claim to release, instead of running the command; null: none. */
  readonly leftOver: string | null;
  /** Nodes that may grant the claim, in the order in which they are tried. */
  readonly servers: ServerChoice;
  /** Program and arguments. */
  readonly command: readonly string[];
  /** Maximum wait for the claim at all servers together, in milliseconds. */
  readonly waitMs: number;
}

/**
 * Runs a command while holding a claim, and returns its exit code. The command uses this process's stdin, stdout and
 * stderr, and gets its signals.
 *
 * If the claim is lost, the command gets SIGTERM, one line explains it, and the exit code is HOLD_EXIT.lost. If the
 * claim is not acquired, it is HOLD_EXIT.notHad. After a signal during the wait, it is 128 plus the signal's number.
 */
export async function runWhileHeld(context: CliContext, options: HoldOptions): Promise<number> {
  const { leftOver } = options;
  if (leftOver !== null) {
    const servers = { ...options.servers, timeout: DEFAULT_TIMEOUT_MS };
    await withClient(context, servers, (client) => options.release(client, leftOver, {}));
    return 0;
  }
  const { clock } = context.runtime;
  const giveUpAt = clock.now() + options.waitMs;
  await using servers = await OpenServers.open(context, options.servers);
  const tryOnce = async () => {
    const claim = await takeClaim(context, options, servers, Math.max(0, giveUpAt - clock.now()));
    // The command now uses the output. Only a lost claim is reported.
    const client = servers.client({ graceMs: 0, onRetry: () => {} });
    return await hold(context, options, claim, client);
  };
  /** The last claim that was lost before the command ran. */
  let lost = null as HedgerowError | null;
  try {
    for (;;) {
      const code = await tryOnce().catch((error) => {
        if (!HedgerowError.is(error, "claim_lost") || clock.now() >= giveUpAt) throw error;
        lost = error;
      });
      if (code !== undefined) return code;
      await sleep(clock, AGAIN_MS, context.stop);
    }
  } catch (thrown) {
    const error = servers.explained(thrown);
    const stoppedBy = context.stop.aborted ? context.stoppedBy() : null;
    if (stoppedBy !== null) {
      context.stderr.write(errorLine(options.called, `${stoppedBy}: the command was not run`));
      return signalExit(stoppedBy);
    }
    if (!HedgerowError.is(error, "taken", "already_held", "not_acquired", "timeout")) throw error;
    const before = lost === null ? "" : `, after a grant that was lost: ${lost.message}`;
    const whole = `not acquired within ${durationText(options.waitMs)}${before}`;
    const shown = options.waitMs === 0 ? error : withWholeTime(error, whole);
    context.stderr.write(errorLine(options.called, shown));
    return HOLD_EXIT.notHad;
  }
}

/** Runs the command while the claim is renewed, then releases the claim. */
async function hold(
  context: CliContext,
  options: HoldOptions,
  claim: RemoteClaim,
  client: HedgerowClient,
): Promise<number> {
  const lost = Promise.withResolvers<HedgerowError>();
  void claim.lost?.then(lost.resolve);
  const renewals = new Set<Promise<unknown>>();
  const renew = (timeoutMs: number) => {
    const renewal = claim.renew(client, { timeoutMs });
    renewals.add(renewal);
    void renewal
      .catch((error) => {
        if (HedgerowError.is(error, "claim_lost")) lost.resolve(error);
      })
      .finally(() => renewals.delete(renewal));
    return renewal;
  };
  const ended = new AbortController();
  const kept = new RemoteHold({
    clock: context.runtime.clock,
    renew,
    forMs: claim.lease === undefined ? 0 : durationMs(claim.lease),
    signal: ended.signal,
  });
  let isHeld = false;
  try {
    const confirmed = await Promise.race([kept.confirmed(), lost.promise]);
    if (context.stop.aborted) throw new HedgerowError("canceled", "the command was not run");
    if (confirmed !== true) throw confirmed || unconfirmed();
    isHeld = true;
    const over = Promise.race([kept.untilOver().then(unconfirmed), lost.promise]);
    void over.then(() => (isHeld = false));
    return await runCommand(context, options, claim, over);
  } finally {
    const wasHeld = isHeld;
    ended.abort();
    await Promise.allSettled(renewals); // a later renewal would revive the claim
    const timeoutMs = wasHeld ? RELEASE_MS : RELEASE_LOST_MS;
    await claim.release(client, { timeoutMs }).catch((thrown) => {
      if (!wasHeld) return;
      const { code, message } = HedgerowError.from(thrown);
      const text = `not released, free when its lease is over: ${message}`;
      context.stderr.write(errorLine(options.called, new HedgerowError(code, text)));
    });
  }
}

function unconfirmed(): HedgerowError {
  return new HedgerowError("claim_lost", "the node has not confirmed it in time");
}

async function runCommand(
  context: CliContext,
  { called, releaseWords, variable, name, command, servers }: HoldOptions,
  claim: RemoteClaim,
  lost: Promise<HedgerowError>,
): Promise<number> {
  const env = { ...context.environment, [variable]: claim.id };
  const child = startCommand(command, env, !context.hasTerminal());
  if (child.problem !== undefined) {
    context.stderr.write(errorLine(called, child.problem));
    return child.exitCode;
  }
  const words = [...releaseWords, "--release", claim.id, ...serverWords(servers), "--", name];
  // The end of this process also ends a stream, which releases the stream's claim.
  const release = claim.lost === undefined ? [...context.program, ...words, "true"] : ["true"];
  const guard = killCommandOnExit(child.target, release);
  const endReaping = reapOrphans(guard === null ? [child.pid] : [child.pid, guard.pid]);
  let isTerminated = false;
  const endSignals = context.takeSignals((name) => {
    isTerminated ||= name === "SIGTERM" || name === "SIGINT";
    child.signal(name);
  });
  try {
    const ended = await Promise.race([child.exited, lost]);
    if (typeof ended === "number") {
      // A shell ends at the signal, while its child processes may still finish their work.
      if (isTerminated) await awaitGroupEnd(context.runtime.clock, child, KILL_AFTER_MS);
      return ended;
    }
    const message = `${ended.message}: lost, SIGTERM to the command`;
    context.stderr.write(errorLine(called, new HedgerowError(ended.code, message)));
    child.signal("SIGTERM");
    await awaitGroupEnd(context.runtime.clock, child, KILL_AFTER_MS);
    return HOLD_EXIT.lost;
  } finally {
    endSignals();
    endReaping();
    guard?.end();
  }
}

function serverWords({ server, tokenFile, ca }: ServerChoice): string[] {
  return [
    ...["--server", server.join(",")],
    ...(tokenFile ? ["--token-file", tokenFile] : []),
    ...(ca ? ["--ca", ca] : []),
  ];
}
