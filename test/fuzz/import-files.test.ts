// Files for `hedgerow import`, in chunks of any size, truncated and damaged.
import { expect } from "bun:test";
import { gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { ExportRecords } from "../../src/cli/transfer/export-records.ts";
import { KeySpool, type SpooledKey } from "../../src/cli/transfer/key-spool.ts";
import { ProgressLine } from "../../src/cli/transfer/progress-line.ts";
import { readInput } from "../../src/cli/transfer/read-input.ts";
import { cliKit } from "../kit/cli/cli-kit.ts";
import { exportOf } from "../unit/cli/transfer/transfer-kit.ts";
import { checkProperty, test } from "./kit/rounds.ts";

const base64 = (text: string) => Buffer.from(text).toBase64();
const text = fc.oneof(
  fc.string({ unit: "binary" }),
  fc.string({ unit: fc.constantFrom(...'"\\{}[],: \n') }),
);
const entryLists = fc.uniqueArray(fc.record({ key: text.map((key) => `k${key}`), value: text }), {
  selector: ({ key }) => key,
  maxLength: 5,
});

const files = fc
  .tuple(
    entryLists,
    fc.nat(4),
    fc.nat(2),
    fc.constantFrom("", "\ufeff"),
    fc.constantFrom("utf8", "utf16le"),
    fc.constantFrom(false, false, false, true),
  )
  .map(([entries, format, indent, mark, encoding, isPacked]) => {
    const kvs = entries.map(({ key, value }) => ({ key: base64(key), value: base64(value) }));
    const items = entries.map(({ key, value }) => ({ key, flags: 0, value: base64(value) }));
    const lines = exportOf(entries).trimEnd();
    const objects = lines.split("\n").map((line) => JSON.parse(line));
    const formats = [
      lines,
      objects.map((object) => JSON.stringify(object, null, indent)).join("\n"),
      JSON.stringify(objects, null, indent),
      JSON.stringify({ header: {}, kvs, count: kvs.length }, null, indent),
      JSON.stringify(items, null, indent),
    ];
    const bytes = Buffer.from((encoding === "utf8" ? mark : "\ufeff") + formats[format], encoding);
    return { entries, bytes: isPacked ? gzipSync(bytes) : bytes };
  });

async function read(bytes: Uint8Array, chunkBytes: number): Promise<SpooledKey[]> {
  const stdin = () =>
    new ReadableStream<Uint8Array>({
      start(controller) {
        for (let at = 0; at < bytes.length; at += chunkBytes)
          controller.enqueue(bytes.subarray(at, at + chunkBytes));
        controller.close();
      },
    });
  const context = { ...cliKit([]).context, stdin };
  using spool = new KeySpool();
  using records = new ExportRecords();
  await readInput(context, {
    file: "-",
    leaseTtlMs: null,
    spool,
    records,
    progress: new ProgressLine(context),
  });
  return [...spool.batches(2, 10)].flat();
}

const chunkSizes = fc.integer({ min: 1, max: 100 });

test("a file gives its entries in chunks of any size", async () => {
  await checkProperty(
    fc.property(files, chunkSizes, async ({ entries, bytes }, chunkBytes) => {
      const sorted = entries.toSorted((a, b) => Buffer.from(a.key).compare(Buffer.from(b.key)));
      expect(await read(bytes, chunkBytes)).toEqual(
        sorted.map((entry) => ({ ...entry, ttlMs: null, index: expect.any(Number) })),
      );
    }),
  );
});

test("a file that is truncated at any byte is refused", async () => {
  const check = fc.property(files, async ({ bytes }) => {
    for (let length = 0; length < bytes.length; length++) {
      const code = await read(bytes.subarray(0, length), 64).catch((error) => error.code);
      expect(code, `${length} bytes`).toBe("invalid_argument");
    }
  });
  await checkProperty(check, 15);
});

test("a damaged file is read, or refused as invalid", async () => {
  const damage = fc.tuple(fc.nat(), fc.nat(5), fc.uint8Array({ maxLength: 3 }));
  await checkProperty(
    fc.property(
      files,
      damage,
      chunkSizes,
      async ({ bytes }, [offset, length, other], chunkBytes) => {
        const at = offset % bytes.length;
        const damaged = Buffer.concat([bytes.subarray(0, at), other, bytes.subarray(at + length)]);
        await read(damaged, chunkBytes).catch((error) =>
          expect(error.code).toBe("invalid_argument"),
        );
      },
    ),
    500,
  );
});
