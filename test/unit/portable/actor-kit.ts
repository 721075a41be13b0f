import { type LogFields, silentLogger, textOf } from "../../../src/index.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";

export const TIME_MS = 1_900_000_000_000;
const CONTEXT = { key: "a/7", attempt: 1, signal: new AbortController().signal };

/** Runs single steps of the handlers for the prefix "a/", and collects their warnings. */
export function stepsOf(handlers: Parameters<typeof stepRunnerOf>[0]) {
  const warnings: LogFields[] = [];
  const warn = (message: string, fields?: LogFields) => void warnings.push({ message, ...fields });
  const runner = stepRunnerOf(handlers, { logger: { ...silentLogger, warn } });
  const send = async (message: string | Uint8Array, state: string | null = null) => {
    const data = typeof message === "string" ? new TextEncoder().encode(message) : message;
    const request = { prefix: "a/", state, data, alarmAt: null, timeMs: TIME_MS };
    const { reply, ...change } = await runner.run(request, CONTEXT);
    return { reply: textOf(reply), ...change };
  };
  return { send, warnings };
}
