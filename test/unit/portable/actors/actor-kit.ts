import type { CallableActor } from "../../../../src/api/actor-handles.ts";
import { type Cluster, type LogFields, silentLogger, textOf } from "../../../../src/index.ts";
import { actorHandle } from "../../../../src/portable/actors/actor-handle.ts";
import { webRuntime } from "../../../../src/runtime/web.ts";
import { stepRunnerOf } from "../../../kit/step-runner.ts";

export const TIME_MS = 1_900_000_000_000;
const CONTEXT = { key: "a/7", attempt: 1, signal: new AbortController().signal };

function collectingLogger() {
  const warnings: LogFields[] = [];
  const warn = (message: string, fields?: LogFields) => void warnings.push({ message, ...fields });
  return { logger: { ...silentLogger, warn }, warnings };
}

/** Makes handles of the actor "7", and collects their warnings. `respond` gives each call's reply, and the stored state. */
export function callerOf<State extends object, Methods>(
  declaration: CallableActor<State, Methods>,
  respond: (call: string) => Promise<string>,
) {
  const { logger, warnings } = collectingLogger();
  const cluster = {
    sendToOwner: async (_key: string, call: string) => Buffer.from(await respond(call)),
    getEntry: async () => ({ value: await respond("") }),
  } as unknown as Cluster;
  const handle = () =>
    actorHandle(cluster, { clock: webRuntime().clock, logger }, declaration, "7");
  return { handle, warnings };
}

/** Runs single steps of the handlers for the prefix "a/", and collects their warnings. */
export function stepsOf(handlers: Parameters<typeof stepRunnerOf>[0]) {
  const { logger, warnings } = collectingLogger();
  const runner = stepRunnerOf(handlers, { logger });
  const send = async (message: string | Uint8Array, state: string | null = null) => {
    const data = typeof message === "string" ? new TextEncoder().encode(message) : message;
    const request = { prefix: "a/", state, data, alarmAt: null, timeMs: TIME_MS };
    const { reply, ...change } = await runner.run(request, CONTEXT);
    return { reply: textOf(reply), ...change };
  };
  return { send, warnings };
}
