import { expect, test } from "bun:test";
import { join } from "node:path";
import { Folder, pour, record, spillOf } from "../kit/spill.ts";

const SCRIPT = join(import.meta.dir, "python/read_arrow.py");
const RECORDS = 5_000;

test("pyarrow reads dumped segments, as files and as streams", async () => {
  using folder = new Folder();
  const limits = { memoryBytes: 256 << 10, diskBytes: 1 << 20 }; // makes segments on both tiers
  const store = spillOf({ folder: folder.path }).store("a", limits);
  await pour(store, 0, RECORDS);

  const digests: string[] = [];
  for await (const batch of store.reader().batches()) {
    const digest = new Bun.CryptoHasher("sha256");
    for (let i = 0; i < batch.length; i++) digest.update(record(batch.first + i));
    digests.push(digest.digest("hex"));
  }
  expect(digests.length).toBeGreaterThan(2);
  const paths: string[] = [];
  for await (const file of store.arrowFiles()) {
    const path = join(folder.path, `${paths.length}.arrow`);
    await Bun.write(path, file);
    paths.push(path);
  }

  const { stdout, stderr } = Bun.spawnSync(["python3", SCRIPT, ...paths]);
  expect(stderr.toString()).toBe("");
  const read = stdout.toString().trim().split("\n");
  expect(read).toEqual(digests.map((digest) => `${digest} ${digest}`));
});
