import { expect, test } from "bun:test";
import { join } from "node:path";
import { connect } from "../../../src/client/node.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";
import { serve, startProcess } from "../../kit/cli/serve-kit.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { DIRECTIONS, type Version } from "./pod.ts";

const HOUR_MS = 3_600_000;
const VALUES = {
  empty: "",
  expiring: "for an hour",
  "grüße/🦔 \"'\\": 'two\nlines \u2028 "quoted"',
  large: "€".repeat(100_000),
};

test.each([...DIRECTIONS])(
  "the %s command exports keys: the %s command imports their values and lifetimes into another cluster",
  async (exporting, importing) => {
    const folder = await temporaryFolder();
    const released = [process.execPath, await LAST_RELEASE.extract(join(folder, "released"))];
    const programs = { released, current: PROGRAM };
    const run = async (version: Version, ...words: string[]) => {
      const command = startProcess(words, folder, {}, programs[version]);
      expect(await command.ended(), command.stderr).toBe(0);
      return command.stdout;
    };
    const from = await serve(await temporaryFolder(), [], programs[exporting]);
    const to = await serve(await temporaryFolder(), [], programs[importing]);
    await using source = connect(from.url, { timeoutMs: 60_000 });
    await using target = connect(to.url, { timeoutMs: 60_000 });
    for (const [key, value] of Object.entries(VALUES))
      await source.put(key, value, key === "expiring" ? { ttl: HOUR_MS } : {});

    await Bun.write(
      join(folder, "keys.jsonl"),
      await run(exporting, "export", "--server", from.url),
    );
    await run(importing, "import", "keys.jsonl", "--server", to.url);

    const { entries } = await target.list();
    expect(Object.fromEntries(entries.map(({ key, value }) => [key, value]))).toEqual(VALUES);
    const expiring = entries.filter(({ ttlMs }) => ttlMs !== undefined);
    expect(expiring).toMatchObject([{ key: "expiring" }]);
    expect(expiring[0]?.ttlMs).toBeWithin(HOUR_MS / 2, HOUR_MS + 2_000);
  },
  180_000,
);
