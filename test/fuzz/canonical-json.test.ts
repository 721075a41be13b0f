import { expect } from "bun:test";
import { formatCanonical, parseCanonical } from "../../src/actors/steps/canonical-json.ts";
import { mutateJson, randomJson } from "./kit/json.ts";
import { rounds, test } from "./kit/rounds.ts";

function canonical(text: string): string | null {
  const json = parseCanonical(Buffer.from(text));
  return json === null ? null : formatCanonical(json);
}

test("any message has no canonical form, or one with its value", async () => {
  const call = String.raw`{"method":"pay","args":[2.50,"\u003c\"",{"b":[true,null],"a":-1e-7}]}`;
  let forms = 0;
  await rounds(2_000, (prng) => {
    const text = (prng.chance(0.5) ? randomJson(prng) : mutateJson(prng, call)).toWellFormed();
    const form = canonical(text);
    if (form === null) return;
    forms++;
    expect(JSON.parse(form)).toEqual(JSON.parse(text));
    expect(canonical(` ${text}\n`)).toBe(form);
  });
  expect(forms).toBeGreaterThan(0);
});
