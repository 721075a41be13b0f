import { expect, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClient } from "../../../../src/client/index.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { expectCode } from "../../../kit/errors.ts";
import { RELEASES_WITHOUT_DELETES } from "../../../kit/released.ts";

for (const release of RELEASES_WITHOUT_DELETES) {
  test(`at a node of ${release.name} the newer calls for keys fail with not_supported, and write nothing`, async () => {
    const folder = await mkdtemp(join(tmpdir(), "hedgerow-key-calls-"));
    atEnd(() => rm(folder, { recursive: true }));
    const { url } = await serve(folder, [], [process.execPath, await release.extract(folder)]);
    const client = createClient({ addresses: [url] });
    const { id, version } = await client.put({ key: "k", value: "stays" });
    expect(version).toBe(id);

    const calls = [
      () => client.transact({ puts: [{ key: "k", value: "v", ttl: { seconds: 5n } }] }),
      () => client.delete({ key: "k" }),
      () => client.purge({ key: "k" }),
      () => client.list({}),
      () => Array.fromAsync(client.watchPrefix({})),
    ];
    for (const call of calls) await expectCode(call(), "not_supported");
    for (const line of [
      "put k v --ttl 5s",
      "delete k",
      "purge k",
      "txn",
      "get --prefix k",
      "watch --prefix k",
    ]) {
      const ran = await cli(
        [...line.split(" "), "--server", url],
        {},
        Buffer.from('{"delete":["k"]}'),
      );
      expect([ran.code, ran.stderr]).toEqual([
        1,
        expect.stringMatching(/update that node.*\(not_supported\)\n$/),
      ]);
    }
    expect((await client.get({ key: "k", limit: -1n })).entries).toMatchObject([
      { value: "stays", version },
    ]);
  }, 60_000);
}
