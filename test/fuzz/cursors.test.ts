// Cursors, page tokens and versions that a caller has damaged.
import { expect } from "bun:test";
import * as fc from "fast-check";
import { formatCursor, parseCursor } from "../../src/keys/read/cursor.ts";
import { formatPosition, parsePosition } from "../../src/actors/inbox/admin/listed-call.ts";
import { Story } from "../simulation/scenarios/world.ts";
import { checkProperty, test } from "./kit/rounds.ts";

test("a cursor with any key is parsed as it was formatted", async () => {
  const time = fc.maxSafeNat();
  const after = fc.string({ unit: "binary", minLength: 1 });
  const snapshot = fc.option(fc.record({ after, startedAt: time }));
  await checkProperty(
    fc.property(time, snapshot, fc.string(), (at, snapshot, prefix) => {
      const text = formatCursor({ at, snapshot }, prefix);
      expect(text).toMatch(/^[\w.-]+$/);
      expect(parseCursor("the cursor", text, prefix)).toEqual({ at, snapshot });
    }),
  );
});

test("a queued call's position is parsed as it was formatted, and only under its prefix", async () => {
  const key = fc.string({ unit: "binary" }).map((id) => `subs/${id}`);
  const position = fc.record({ key, rejected: fc.boolean(), seq: fc.maxSafeNat().map(String) });
  await checkProperty(
    fc.property(position, (given) => {
      const text = formatPosition(given);
      expect(parsePosition(text, "subs/")).toEqual(given);
      expect(() => parsePosition(text, "other/")).toThrow("is invalid");
      expect(() => parsePosition("9".repeat(18) + text, "subs/")).toThrow("is invalid");
    }),
  );
});

test("a damaged position gives entries of the requested keys, or is refused", async () => {
  const story = new Story({ nodes: 1 });
  const { log } = story.settledLeader().core;
  const { version } = story.value(log.put("p/a", "v", { noAppend: true }));
  for (const key of ["a", "p/a", "p/b", "p/c", "q"]) story.value(log.put(key, "v"));
  const { cursor, nextPageToken } = story.value(log.reader.list({ prefix: "p/", limit: 1 }));
  const valid = fc.constantFrom(version, cursor, nextPageToken as string);
  const insert = fc.oneof(fc.string({ unit: "binary" }), fc.stringMatching(/^[\w.-]{0,20}$/));
  const damaged = fc
    .tuple(valid, fc.nat(60), fc.nat(20), insert)
    .map(([text, at, length, other]) => text.slice(0, at) + other + text.slice(at + length));

  const first = async <T>(watch: AsyncIterable<T>): Promise<T[]> => {
    for await (const item of watch) return [item];
    return [];
  };
  const check = (text: string) => {
    // A key's watch may start at the newest version, and then waits.
    const ended = new AbortController();
    story.cluster.scheduler.after(100, () => ended.abort());
    const reads = [
      first(log.watch("p/a", { fromId: text, signal: ended.signal })),
      log.reader.list({ prefix: "p/", pageToken: text }).then(({ entries }) => entries),
      first(log.reader.watchPrefix({ prefix: "p/", cursor: text })).then((batches) =>
        batches.flatMap(({ entries }) => entries),
      ),
    ];
    for (const read of story.value(Promise.allSettled(reads))) {
      if (read.status === "rejected") {
        expect(["invalid_argument", "too_large", "expired"]).toContain(read.reason.code);
      } else {
        expect(read.value.filter(({ key }) => !key.startsWith("p/"))).toEqual([]);
      }
    }
  };
  await checkProperty(fc.property(damaged, check), 300);
});
