// Runs the table's actions on TypeScript's offline actor.
import { HedgerowError } from "../../../src/client/index.ts";
import { offlineActor } from "../../../src/testing/index.ts";
import { type Action, type Attempt, MAX_LISTED, type Outcome } from "./case.ts";
import { scriptedActor } from "./scripted-actor.ts";

const attempts: Attempt[] = [];
const Scripted = scriptedActor((_, attempt) => attempts.push(attempt));

async function play(actions: readonly Action[]): Promise<Outcome[]> {
  const scripted = offlineActor(Scripted, { time: new Date(0) });
  const act = (action: Action): Promise<unknown> => {
    if (action.do === "pending") return scripted.call.pending();
    if (action.do === "pass") return scripted.passTime(action.ms);
    if (action.do === "ring")
      return scripted.ringAlarm(action.name === "plain" ? undefined : action.name);
    const { id, ttlMs, script } = action;
    return (id === undefined ? scripted.call : scripted.with({ id, idTtl: ttlMs })).follow(script);
  };
  const outcomes: Outcome[] = [];
  for (const action of actions) {
    const gives = String((await act(action).catch(describe)) ?? "ok");
    outcomes.push({ gives, fires: attempts.splice(0).slice(0, MAX_LISTED) });
  }
  return outcomes;
}

function describe(error: unknown): string {
  if (error instanceof HedgerowError) return error.code;
  return `${error}`.includes("end the chain of alarms") ? "endless" : `${error}`;
}

const outcomes: Outcome[][] = [];
for (const actions of (await Bun.stdin.json()) as Action[][]) outcomes.push(await play(actions));
await Bun.stdout.write(JSON.stringify(outcomes));
