// Checks where chains end, by the rules of "Chains" in src/actors/DESIGN.md. These hold under all faults.
import { type ChainCall, type ChainHistory, type ChainRun, describeRun } from "./history.ts";

const MAX_CHAIN = { calls: 256, bytes: 256 * 1024, ms: 20 } as const;

export function* deliveryViolations({ runs, calls }: ChainHistory): Generator<string> {
  const byName = new Map(calls.map((call) => [call.name, call]));
  for (const chain of Map.groupBy(runs, ({ delivery }) => delivery).values()) {
    if (chain.length === 1) continue;
    const orders = chain.flatMap(({ call }) => byName.get(call ?? "") ?? []);
    for (const problem of problemsOf(chain, orders))
      yield `${problem}: the chain of ${describeRun(chain[0] as ChainRun)}`;
  }
}

/** `calls` are those of the runs. */
function* problemsOf(runs: readonly ChainRun[], calls: readonly ChainCall[]): Generator<string> {
  if (calls.length < runs.length) return yield "chained alarm";
  if (calls.some(({ isNested }) => isNested)) yield "chained nested call";
  if (runs.slice(0, -1).some(({ verb }) => verb === "delete")) yield "passed deletion";
  const earlier = calls.slice(0, -1);
  if (earlier.some(({ verb, delayMs }) => verb === "set" && delayMs === 0))
    yield "47 passed own alarm";

  if (calls.length > MAX_CHAIN.calls) yield "too many calls";
  if (sumOf(calls.map(({ messageBytes }) => messageBytes)) > MAX_CHAIN.bytes)
    yield "too large messages";
  const replying = earlier.filter(({ verb }) => verb === "read");
  if (sumOf(replying.map(({ replyBytes }) => replyBytes)) >= MAX_CHAIN.bytes)
    yield "too large replies";
  if ((runs.at(-1) as ChainRun).at - (runs[0] as ChainRun).at > MAX_CHAIN.ms) yield "too long";
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, each) => sum + each, 0);
}
