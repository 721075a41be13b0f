/**
 * Takes over the lock `shared` and writes with its token, again and again. Prints the acknowledged entries, the tokens,
 * and the milliseconds of each call as JSON. Arguments: PATH NAME ROUNDS.
 */
import { HedgerowError } from "../../../../src/errors.ts";
import { append } from "../../../kit/append.ts";
import { openFile } from "../sqlite/kit.ts";

const [, , path = "", name = "", rounds = ""] = process.argv;
const store = await openFile(path);
const acknowledged: string[] = [];
const tokens: number[] = [];
const elapsedMs: number[] = [];

async function timed<T>(call: () => Promise<T>): Promise<T> {
  const start = performance.now();
  const result = await call();
  elapsedMs.push(performance.now() - start);
  return result;
}

for (let round = 0; round < Number(rounds); round++) {
  const row = await timed(() => store.lock.read("shared"));
  const takeover = { writer: name, expectedToken: row?.token ?? null, leaseMs: 2_000, minAgeMs: 0 };
  const taken = await timed(() => store.lock.acquire({ ...takeover, name: "shared" }));
  if (taken.kind === "refused") continue;
  tokens.push(taken.token);
  const fence = { name: "shared", token: taken.token };
  const id = `${name}-${round}`;
  const entries = [
    { key: "history", id, value: `${taken.token}`, leader: name },
    ...Array.from({ length: 20 }, (_, n) => ({ key: `${name}/${n}`, id, value: id, leader: name })),
  ];
  try {
    await timed(() => append(store.log, entries, fence));
    acknowledged.push(id);
  } catch (error) {
    if (!HedgerowError.is(error, "fenced")) throw error;
  }
}
await store.close();
console.log(JSON.stringify({ acknowledged, tokens, elapsedMs }));
