// Pages of `list` and `keys` among many deleted keys.
import { expect, setDefaultTimeout, test } from "bun:test";
import type { KeysOptions } from "../../../src/api/keys.ts";
import type { LogReader } from "../../../src/keys/read/log-reader.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const READS = {
  keys: (reader: LogReader, options: KeysOptions) => reader.keys(options),
  async list(reader: LogReader, options: KeysOptions) {
    const { entries, nextPageToken } = await reader.list(options);
    return { keys: entries, nextPageToken };
  },
};

/** Returns a function that reads a page of a prefix whose only key follows the deleted ones. */
function pagesAfter(deleted: number, what: keyof typeof READS) {
  const story = new Story({ nodes: 1 });
  const { core } = story.settledLeader();
  const { database } = story.cluster;
  for (let i = 0; i < deleted; i++) database.insertLogRow(`p/${i}`, "1", "", "other:1 deleted");
  database.insertLogRow("p/left", "1", "v", "other:1");
  return (options: KeysOptions) => {
    const read = async () => READS[what](core.log.reader, { prefix: "p/", ...options });
    const { keys, nextPageToken } = story.value(read());
    return { keys: keys.map(({ key }) => key), nextPageToken };
  };
}

test.each(["list", "keys"] as const)(
  "10,000 keys are deleted and one is left: the first page of %s has it",
  (what) => expect(pagesAfter(10_000, what)({})).toEqual({ keys: ["p/left"], nextPageToken: null }),
);

test.each(["list", "keys"] as const)(
  "the time of %s ends among deleted keys: the page is empty, and its token continues",
  (what) => {
    const read = pagesAfter(5_000, what);
    const first = read({ limit: 1, timeoutMs: 30 });
    expect(first).toEqual({ keys: [], nextPageToken: expect.any(String) });
    expect(read({ pageToken: first.nextPageToken as string }).keys).toEqual(["p/left"]);
  },
);
