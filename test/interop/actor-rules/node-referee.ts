// Plays the table's cases on a real node, in real time.
import { expect } from "bun:test";
import { attach, HedgerowError, silentLogger } from "../../../src/client/index.ts";
import type { TestNode } from "../../../src/testing/index.ts";
import { until } from "../../kit/wait.ts";
import type { Action, Attempt, Move } from "./case.ts";
import { scriptedActor } from "./scripted-actor.ts";

/** The longest time that a case or a call may take on a busy machine. */
const WAIT_MS = 60_000;

export async function startReferee(node: TestNode) {
  const attemptsByKey = new Map<string, Attempt[]>();
  const Scripted = scriptedActor((key, attempt) => attemptsByKey.get(key)?.push(attempt));
  const options = { actors: [Scripted], timeoutMs: WAIT_MS, logger: silentLogger };
  const service = await attach(node.address, options);

  async function act(id: string, action: Action): Promise<unknown> {
    const scripted = service.actor(Scripted, id);
    if (action.do === "pending") return await scripted.pending();
    if (action.do === "pass") return await Bun.sleep(action.ms + 1);
    if (action.do === "ring" && action.name === "plain") return await node.ringAlarm(scripted.key);
    if (action.do === "ring") return await node.ringNamedAlarm(scripted.key, action.name);
    const callId = action.id === undefined ? {} : { id: action.id, idTtl: action.ttlMs };
    return await scripted.with(callId).follow(action.script);
  }

  async function play(moves: readonly Move[]): Promise<void> {
    const [id, startMs] = [crypto.randomUUID(), Date.now()];
    const [attempts, expected]: [Attempt[], Attempt[]] = [[], []];
    attemptsByKey.set(Scripted.prefix + id, attempts);
    let hasRung = false; // that moves only an offline actor's time
    for (const [action, outcome] of moves) {
      const gives = String((await act(id, action).catch(codeOf)) ?? "ok");
      if (action.do === "pending") expectPending(gives, outcome.gives);
      else expect(gives, JSON.stringify(action)).toBe(outcome.gives);
      hasRung ||= action.do === "ring";
      for (const [name, number, ms] of outcome.fires)
        expected.push([name, number, hasRung ? 0 : ms]);
      await until("the attempts have begun", () => attempts.length >= expected.length, WAIT_MS);
    }
    const withoutTime = ([name, number]: Attempt) => [name, number];
    expect(attempts.map(withoutTime)).toEqual(expected.map(withoutTime));
    for (const [index, [, , ms]] of expected.entries())
      expect(attempts[index]?.[2]).toBeGreaterThanOrEqual(startMs + ms);
  }

  return { play, close: () => service.close() };
}

function codeOf(error: unknown): string {
  if (error instanceof HedgerowError) return error.code;
  throw error;
}

/** Time has passed since an alarm was set, and jitter makes a pause up to half longer. */
function expectPending(given: string, expected: string): void {
  const timesOf = (text: string) => Array.from(text.matchAll(/:(\S+)/g), ([, ms]) => Number(ms));
  const namesOf = (text: string) => text.replace(/:\S+/g, "");
  expect(namesOf(given)).toBe(namesOf(expected));
  for (const [index, ms] of timesOf(expected).entries())
    expect(timesOf(given)[index]).toBeWithin(ms - WAIT_MS, 1.5 * ms + WAIT_MS);
}
