import { expect, test } from "bun:test";
import { MAX_ATTACHMENTS } from "../../../../src/attach/attachments.ts";
import { rendezvous, ring } from "../../../../src/hashing/algorithms.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { ANY_PORTS, serve } from "../../../kit/cli/serve-kit.ts";
import { until } from "../../../kit/wait.ts";
import { attachingNode, EXPIRING, SHARDS, WITH_SHARDS, WITHOUT_STORE } from "./nodes.ts";
import { apiAt, LEADER, outcomeOf, RawProcess } from "./raw-process.ts";

test("a node without --attach refuses an attachment, and names the flag", async () => {
  const { url } = await serve(await testFolder());
  expect(await outcomeOf(apiAt(url).attach({}))).toMatch(/^not_supported: .*--attach/);
});

test.each([
  "--on-send=http://127.0.0.1:1/",
  "--on-broadcast=http://127.0.0.1:1/",
  "--on-key=http://127.0.0.1:1/",
  "--route=127.0.0.1:0",
  "--passive",
])("--attach excludes %s", async (given) => {
  const { code, stderr } = await cli(["serve", ...ANY_PORTS, "--attach", given]);
  const [flag] = given.split("=");
  expect([code, stderr]).toEqual([2, expect.stringContaining(`--attach excludes ${flag}`)]);
});

test("an attachment has the cluster's terms, and ends when its process stops renewing", async () => {
  const node = await attachingNode([...WITH_SHARDS, ...EXPIRING]);
  const process = await RawProcess.attach(node.url, {});
  const { terms } = process;
  expect(terms).toMatchObject({ node: node.peer, shards: SHARDS, lease: { seconds: 6n } });
  const { lock, shard } = await node.api.owner({ key: "k" });
  expect(`${terms.shardLockPrefix}${shard}`).toBe(lock);
  // Heartbeats, for longer than the lease.
  await until(() => process.responses.filter(({ members }) => members.length === 0).length >= 3);
  await process.renew();
  const late = node.api.renewAttachment({ attachment: process.attachment, sequence: 1n });
  expect(await outcomeOf(late)).toStartWith("conflict");

  process.crash();
  await process.watch(0n);
  expect(await process.streamEnd).toStartWith("claim_lost");
  expect(await outcomeOf(process.renew())).toStartWith("claim_lost");
  await process.detach(0n);
});

test("without a store, a process follows the members, and another node refuses its calls", async () => {
  const first = await attachingNode(WITHOUT_STORE);
  const process = await RawProcess.attach(first.url, {});
  expect(process.terms).toMatchObject({ leaderLock: "", shards: 0, lease: { seconds: 5n } });
  expect(process.responses[0]?.members).toMatchObject([{ address: first.peer }]);
  const second = await attachingNode([...WITHOUT_STORE, "--join", first.peer]);
  const isWhole = ({ members }: { members: { state: string }[] }) =>
    members.filter(({ state }) => state === "participant").length === 2;
  await until(() => process.responses.some(isWhole));

  const { members } = await first.api.lookUpSharder({ key: "k", count: 2 });
  expect(members.map(({ address }) => address).sort()).toEqual([first.peer, second.peer].sort());
  expect((await first.api.lookUpSharder({ key: "k" })).members).toEqual(members.slice(0, 1));
  const tooMany = first.api.lookUpSharder({ key: "k", count: 2 ** 32 - 1 });
  expect(await outcomeOf(tooMany)).toStartWith("not_enough_nodes");

  const elsewhere = second.api.renewAttachment({ attachment: process.attachment, sequence: 99n });
  expect(await outcomeOf(elsewhere)).toMatch(/^wrong_node: .*load balancer/);
});

test.each([
  ["ring:3", () => ring(3)],
  ["rendezvous", rendezvous],
])(
  "with --sharder %s, a lookup names the members that this algorithm chooses",
  async (name, create) => {
    const flags = [...WITHOUT_STORE, "--sharder", name];
    const first = await attachingNode(flags);
    await attachingNode([...flags, "--join", first.peer]);
    await until(async () => (await outcomeOf(first.api.lookUpSharder({ count: 2 }))) === "ok");
    const expected = create();
    const { members } = await first.api.status({});
    expected.update(members.map(({ name }) => ({ name, state: "participant" })));
    for (const key of Array.from({ length: 50 }, (_, i) => `k${i}`)) {
      const found = await first.api.lookUpSharder({ key });
      expect(found.members).toMatchObject([{ name: expected.owner(key).name }]);
    }
  },
);

test("a later stream ends the previous one, and a late one is refused", async () => {
  const node = await attachingNode(WITHOUT_STORE);
  const process = await RawProcess.attach(node.url, {});
  const open = (sequence: bigint) =>
    node.api
      .watchAttachment({ attachment: process.attachment, sequence })
      [Symbol.asyncIterator]()
      .next();
  await open(5n);
  expect(await process.streamEnd).toStartWith("conflict");
  expect(await outcomeOf(open(4n))).toStartWith("conflict");
});

test("a node limits its attachments, and a detach frees one", async () => {
  const { api } = await attachingNode();
  expect(await outcomeOf(api.attach({ process: "x".repeat(257) }))).toStartWith("too_large");
  expect(await outcomeOf(api.detach({ attachment: "x" }))).toStartWith("invalid_argument");
  const { attachment } = await api.attach({});
  for (let count = 1; count < MAX_ATTACHMENTS; count++) await api.attach({});
  expect(await outcomeOf(api.attach({}))).toStartWith("overloaded");
  await api.detach({ attachment });
  expect(await outcomeOf(api.attach({}))).toBe("ok");
});

test("a client's watches at their limit keep out neither its attachments nor its streams, and the error names the limit", async () => {
  const { api, url } = await attachingNode(["--max-streams", "1"]);
  const leave = new AbortController();
  const watch = () => api.watchMembers({}, { signal: leave.signal })[Symbol.asyncIterator]().next();
  await watch();
  expect(await outcomeOf(watch())).toMatch(/^overloaded: .* for watches .*--max-streams/);
  const [active] = [await RawProcess.attach(url, LEADER), await RawProcess.attach(url, LEADER)];
  const sent = outcomeOf(api.send({}));
  await active.reply(await active.next(), "");
  expect(await sent).toBe("ok");
  expect(await outcomeOf(Array.fromAsync(api.spillRead({ name: "none" })))).toStartWith(
    "not_found",
  );
  leave.abort();
});
