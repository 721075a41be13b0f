import { expect } from "bun:test";
import { resolveFlags } from "../../src/cli/flag.ts";
import { splitAddress } from "../../src/node/address.ts";
import { checkOptions } from "../../src/node/options/check-options.ts";
import { adapterFor } from "../../src/store/open.ts";
import { rounds, test } from "./kit/rounds.ts";
import { expectUsageError, specs, typed } from "./kit/typed.ts";

test("every flag of every command accepts any text, or names the valid values", async () => {
  const commands = await specs();
  const accepted = new Set<string>();
  const rejected = new Set<string>();
  await rounds(60, (prng) => {
    for (const [command, { flags }] of commands) {
      for (const key of Object.keys(flags)) {
        const given = typed(prng);
        try {
          const value = resolveFlags(flags, { [key]: given }, {})[key];
          expect(typeof value === "number" && !Number.isFinite(value)).toBe(false);
          accepted.add(key);
        } catch (error) {
          expectUsageError(error, `${command} --${key} ${JSON.stringify(given)}`);
          rejected.add(key);
        }
      }
    }
  });
  expect(accepted.size).toBeGreaterThan(20);
  expect(rejected.size).toBeGreaterThan(20);
});

test("any option, address and store is accepted, or rejected with the valid values", async () => {
  const strange = [null, undefined, true, 7, -1, 1.5, Number.NaN, Infinity, {}, [], () => {}, 7n];
  const keys = [...Object.keys(checkOptions({})), "lease", "syncInterval", "keepAge", "nonsense"];
  await rounds(1_000, (prng) => {
    const text = typed(prng);
    const value = () => prng.pick([text, text, ...strange]);
    const options = Object.fromEntries([0, 1, 2].map(() => [prng.pick(keys), value()]));
    const calls = [
      () => checkOptions(options),
      () => checkOptions({ lease: text, name: text, store: text }),
      () => splitAddress(text),
      () => adapterFor(text),
    ];
    for (const call of calls) {
      try {
        call();
      } catch (error) {
        expectUsageError(error, `${call}: ${JSON.stringify(text)}, ${Object.keys(options)}`);
      }
    }
  });
});
