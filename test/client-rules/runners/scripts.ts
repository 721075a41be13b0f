// The TypeScript runner's handlers. They follow the script in their message: see "Scripts" in ../README.md.
import type { AttachedClient, AttachHandlers } from "../../../src/api/attached-node.ts";
import type { KeyStep } from "../../../src/api/key-states.ts";
import { Rejected } from "../../../src/errors.ts";
import { actor, method } from "../../../src/portable/actors/actor.ts";
import { keyState } from "../../../src/portable/actors/key-state.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import type { ScriptOptions } from "../case.ts";
import { runWorkWord } from "./work.ts";

const INITIAL = {
  count: 0,
  player: "x",
  ratio: 0.5,
  scores: { a: 1 } as Record<string, number>,
  board: { size: 3 },
  moves: [] as { cell: number }[],
};

const Counter = actor({
  prefix: "counters/",
  initial: { count: 0 },
  methods: {
    add: method([], (counter) => void counter.count++),
    reset: method([], (_, step) => step.delete()),
  },
});

type Game = typeof INITIAL;
type Context = Pick<KeyStep, "node" | "signal">;

export function scriptHandlers(options: ScriptOptions): AttachHandlers {
  const { keyStates, onAlarm, alarmTimeoutMs, plainHandlers, counters } = options;
  const games = keyState({
    initial: INITIAL,
    onMessage: (game, data, step) => runStep(textOf(data), game, step),
    onAlarm: onAlarm === undefined ? undefined : (game, step) => runStep(onAlarm, game, step),
    alarmTimeoutMs,
  });
  return {
    ...(keyStates && { keyStates: Object.fromEntries(keyStates.map((each) => [each, games])) }),
    ...(counters && { actors: [Counter] }),
    ...(plainHandlers && { onKey: runPlain, onSend: runPlain, onBroadcast: runPlain }),
  };
}

function wordsOf(script: string): string[][] {
  return script === "" ? [] : script.split(" ").map((word) => word.split(":"));
}

async function runPlain(data: Uint8Array, context: Context): Promise<string> {
  for (const word of wordsOf(textOf(data))) await runCommonWord(word, context);
  return "plain";
}

async function runStep(script: string, game: Game, step: KeyStep): Promise<string> {
  let reply = "";
  for (const word of wordsOf(script)) {
    const [verb, number] = [word[0], Number(word[1])];
    if (verb === "add") game.count++;
    else if (verb === "resize") game.board.size++;
    else if (verb === "append") game.moves.push({ cell: 9 });
    else if (verb === "unscore") delete game.scores.a;
    else if (verb === "nan") game.ratio = Number.NaN;
    else if (verb === "fill") game.player = "p".repeat(number);
    else if (verb === "alarm") step.setAlarm(number);
    else if (verb === "cancel") step.cancelAlarm();
    else if (verb === "delete") step.delete();
    else if (verb === "fence") await putFenced(step);
    else if (verb === "wait")
      await new Promise((end) => step.signal.addEventListener("abort", end));
    else if (verb === "show")
      reply = `${step.key} ${step.attempt} ${step.alarmTime?.getTime() ?? "none"} ${game.count}`;
    else await runCommonWord(word, step);
  }
  return reply;
}

async function putFenced({ node, key }: KeyStep): Promise<void> {
  const fence = node.owned(key);
  if (fence === null) throw new Error("not owned");
  await node.put("k", "v", { fence });
}

async function runCommonWord(word: string[], context: Context): Promise<void> {
  const [verb, code = "", text] = word;
  if (verb === "reject") throw new Rejected(code, text);
  if (verb === "forward") await context.node.sendToOwner("other", "hello");
  else
    await runWorkWord(word, {
      cluster: context.node as AttachedClient,
      signal: context.signal,
    });
}
