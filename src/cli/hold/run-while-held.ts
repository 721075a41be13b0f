import type { ClaimCalls, ClaimClients } from "../../client/claims/claim-calls.ts";
import type { ClientClaim } from "../../client/lease/client-claim.ts";
import { acquireClaim } from "../../client/claims/acquire-claim.ts";
import { HedgerowError } from "../../errors.ts";
import { DEFAULT_TIMEOUT_MS } from "../../rpc/limits.ts";
import { reapOrphans } from "../../runtime/processes.ts";
import { OpenServers, type ServerChoice, withClient, withWholeTime } from "../client.ts";
import type { CliContext } from "../context.ts";
import { errorLine, HOLD_EXIT, signalExit } from "../exit.ts";
import { typedFlags, values } from "../flags.ts";
import { durationText } from "../values.ts";
import { awaitGroupEnd, killCommandOnExit, startCommand } from "./child.ts";

/** Milliseconds after SIGTERM until a command that has lost its claim is killed. */
const KILL_AFTER_MS = 10_000;

/** Flag that releases the claim with this token or owner, and runs no command. */
export const RELEASE_FLAG = typedFlags("Server", {
  release: {
    ...values.optionalName,
    value: "CLAIM",
    verbatim: true,
    hidden: true,
    help: "release the claim of a killed run, and run nothing",
  },
});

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
 * claim is not acquired, it is HOLD_EXIT.notAcquired. After a signal during the wait, it is 128 plus the signal's number.
 */
export async function runWhileHeld(context: CliContext, options: HoldOptions): Promise<number> {
  const { leftOver } = options;
  if (leftOver !== null) {
    const servers = { ...options.servers, timeout: DEFAULT_TIMEOUT_MS };
    await withClient(context, servers, (client) =>
      options.release(client, { id: leftOver, hold: "" }, {}),
    );
    return 0;
  }
  await using servers = await OpenServers.open(context, options.servers);
  /** The last claim that was lost before the command ran. */
  let lost = null as HedgerowError | null;
  try {
    await using claim = await acquireClaim(claimClients(context, servers), options, {
      what: options.name,
      waitMs: options.waitMs,
      waitsForOwner: true,
      signal: context.stop,
      onGrantLost: (error) => (lost = error),
      onUnreleased({ code, message }) {
        const text = `not released, free when its lease is over: ${message}`;
        context.stderr.write(errorLine(options.called, new HedgerowError(code, text)));
      },
    });
    return await runCommand(context, options, claim);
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
    return HOLD_EXIT.notAcquired;
  }
}

function claimClients({ runtime }: CliContext, servers: OpenServers): ClaimClients {
  return {
    runtime,
    acquiring: servers.client({ retries: servers.urls.length - 1 }),
    ...servers.holdingClient(),
    onRetry: (error) => servers.noteRetry(error),
  };
}

async function runCommand(
  context: CliContext,
  { called, releaseWords, variable, name, command, servers }: HoldOptions,
  claim: ClientClaim,
): Promise<number> {
  const env = { ...context.environment, [variable]: claim.id };
  const child = startCommand(command, env, !context.hasTerminal());
  if (child.problem !== undefined) {
    context.stderr.write(errorLine(called, child.problem));
    return child.exitCode;
  }
  const words = [...releaseWords, "--release", claim.id, ...serverWords(servers), "--", name];
  const release = [...context.program, ...words, "true"];
  const guard = killCommandOnExit(child.target, release);
  const endReaping = reapOrphans(guard === null ? [child.pid] : [child.pid, guard.pid]);
  let isTerminated = false;
  const endSignals = context.takeSignals((name) => {
    isTerminated ||= name === "SIGTERM" || name === "SIGINT";
    child.signal(name);
  });
  try {
    const ended = await Promise.race([child.exited, claim.lost]);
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
