import { expect, test } from "bun:test";
import { Hedgerow, type OwnedKey } from "../../../src/index.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { STALL_PROOF } from "../../kit/started.ts";

test("shards are set while no node runs, and former owners cannot write afterwards", async () => {
  const store = `sqlite:${await testFolder()}/hedgerow.db`;
  const options = { store, address: "127.0.0.1:0", tls: "none", ...STALL_PROOF } as const;
  const set = (...argv: string[]) => cli(["shards", "set", ...argv, "--store", store]);
  expect((await set("31")).stderr).toContain("start its nodes with --shards");

  const node = await Hedgerow.start({ ...options, shards: 251 });
  await until("the node owns the key", () => node.owned("k") !== null);
  const former = node.owned("k") as OwnedKey;
  expect(await set("31")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`${node.address} is running: stop all nodes`),
  });
  expect(former.signal.aborted).toBe(false);
  await node.stop();

  expect((await set("30")).stderr).toContain("give a prime");
  const changed = await set("31", "--placement", "maglev");
  expect(changed.stdout).toBe(
    `changed ${options.store}: start all nodes with --shards 31 --placement maglev now\n`,
  );
  expect(JSON.parse((await set("31", "--json")).stdout)).toEqual({
    shards: 31,
    placement: "maglev",
    store: options.store,
  });
  const wrong = Hedgerow.start({ ...options, shards: 251 });
  await expect(wrong).rejects.toMatchObject({ code: "wrong_cluster" });
  await using next = await Hedgerow.start({ ...options, shards: 31, placement: "maglev" });
  const put = next.put("k", "late", { fence: former });
  await expect(put).rejects.toMatchObject({ code: "fenced" });
});

test("a service behind --on-key gets messages with the key, its lock and its token", async () => {
  const seen: Headers[] = [];
  using service = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    async fetch(request) {
      seen.push(request.headers);
      return new Response(`took ${await request.text()}`);
    },
  });
  const onKey = `http://127.0.0.1:${service.port}/key`;
  const { url } = await serve(await testFolder(), ["--on-key", onKey, "--shards", "251"]);
  const call = async (...argv: string[]) => (await cli([...argv, "--server", url])).stdout;
  expect(await call("send", "hello", "--key", "a b")).toBe("took hello\n");
  const { lock, token } = JSON.parse(await call("owner", "a b", "--json"));
  const told = ["kind", "key", "lock", "token"].map((name) => seen[0]?.get(`hedgerow-${name}`));
  expect(told).toEqual(["key", "a%20b", lock, token]);
});
