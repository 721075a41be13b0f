// What `dev`, `test-node` and `--state-prefix` imply, on real nodes.
import { expect, test } from "bun:test";
import { attach, connect, keyState, textOf } from "../../../../src/client/node.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { ANY_PORTS, serve, startProcess } from "../../../kit/cli/serve-kit.ts";
import { until } from "../../../kit/wait.ts";
import { type Dev, withDev } from "../dev-kit.ts";

const CALL = { timeoutMs: 60_000 };
const counters = keyState({ initial: { count: 0 }, onMessage: (state) => `${++state.count}` });
const keyStates = { "counters/": counters };

async function post(url: string, body: string): Promise<string> {
  return await (await fetch(url, { method: "POST", body })).text();
}

async function testNode(...flags: string[]): Promise<string> {
  const node = startProcess(["test-node", "--lease", "60s", ...flags], await testFolder());
  await until("the node prints a line", () => node.stdout.endsWith("\n"));
  return node.stdout.trim();
}

test("one service on one node of a plain dev leads and owns all keys, also after that node's kill", async () => {
  await withDev(3, async ({ rows }) => {
    const [home, other] = rows().filter(({ role }) => role !== "leader");
    if (home === undefined || other === undefined) throw new Error("dev has no two followers");
    const press = (action: string) =>
      fetch(`${other.http}/dashboard/control`, {
        method: "POST",
        headers: { origin: other.http, "x-hedgerow-control": "1" },
        body: new URLSearchParams({ node: `${home.node}`, action }),
      }).then(({ status }) => expect(status).toBe(200));
    const expectNoAdvice = async () => {
      const doctor = await cli(["doctor", "--server", other.http]);
      expect(doctor.stdout).toContain("members");
      expect(doctor.stdout).not.toMatch(/--attach|no owner|may lead without/);
    };
    expect(await post(`${other.http}/send`, "a")).toContain("received the message [a]");
    expect((await post(`${other.http}/broadcast`, "a")).match(/received the/g)).toHaveLength(3);
    await expectNoAdvice();

    await using sender = connect(other.http);
    let terms = 0;
    await using service = await attach(home.http, { keyStates, onSend: () => "the service" });
    service.whileLeader(async ({ signal }) => {
      terms++;
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
    });
    const expectServed = async (count: number) => {
      expect(textOf(await sender.send("a", CALL))).toBe("the service");
      const keys = Array.from({ length: 30 }, (_, key) => `counters/${key}`);
      const replies = await Promise.all(keys.map((key) => sender.sendToOwner(key, "", CALL)));
      expect(replies.map(textOf)).toEqual(keys.map(() => `${count}`));
    };
    await expectServed(1);
    await until("the leader's task", () => terms > 0);
    expect((await post(`${other.http}/broadcast`, "a")).match(/received the/g)).toHaveLength(3);
    await expectNoAdvice();

    await press("kill");
    const survivors = () => rows().filter(({ node }) => node !== home.node);
    await until("the others are alone", () => survivors().every(({ members }) => members === 2));
    await until("another node leads", () => survivors().some(({ role }) => role === "leader"));
    await expect(sender.send("a", { timeoutMs: 500 })).rejects.toThrow();

    const termsBefore = terms;
    await press("restart");
    await until("the leader's task runs again", () => terms > termsBefore);
    await expectServed(2);
  });
});

test("dev --workers gives steps to the workers of all nodes, also to two at one node", async () => {
  const use = async ({ rows }: Dev) => {
    const [first = "", second = ""] = rows().map(({ http }) => http);
    const named = (name: string) => ({
      keyStates: { "names/": keyState({ initial: {}, onMessage: () => name }) },
    });
    await using a = await attach(first, named("a"));
    await using _b = await attach(first, named("b"));
    await using _c = await attach(second, named("c"));
    await until("each worker gets steps", async () => {
      const keys = Array.from({ length: 60 }, (_, key) => `names/${key}`);
      const replies = await Promise.all(keys.map((key) => a.sendToOwner(key, "", CALL)));
      return new Set(replies.map(textOf)).size === 3;
    });
  };
  await withDev(2, use, ["--workers"]);
});

test("dev --workers keeps its actors in the database of --store, and refuses to run without one", async () => {
  const store = `sqlite:${await testFolder()}/hedgerow.db`;
  for (const count of ["1", "2"]) {
    const use = async ({ rows, process }: Dev) => {
      {
        await using service = await attach(rows()[0]?.http ?? "", { keyStates });
        expect(textOf(await service.sendToOwner("counters/1", "", CALL))).toBe(count);
      }
      process.child.kill("SIGTERM");
      await process.ended();
    };
    await withDev(1, use, ["--workers", "--store", store, "--state-prefix", "counters/"]);
  }
  for (const command of [["dev"], ["serve", ...ANY_PORTS]]) {
    expect(await cli([...command, "--workers", "--store", "none"])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("--workers needs a database"),
    });
  }
});

test("attaching to a plain test node adds a prefix with keys, and replaces only the demo's handlers that the service has", async () => {
  await using service = await attach(await withKey(await testNode()), {
    keyStates,
    onBroadcast: () => "the service",
  });
  expect(await service.broadcast("a", CALL)).toMatchObject([
    { data: new TextEncoder().encode("the service") },
  ]);
  expect(textOf(await service.sendToOwner("counters/1", "", CALL))).toBe("6");
  expect(textOf(await service.send("a", CALL))).toContain("received the message [a]");
});

async function withKey(url: string): Promise<string> {
  await using client = connect(url);
  await client.put("counters/1", '{"count":5}');
  return url;
}

test("attaching adds no prefix beside declared ones, or to a store that stays", async () => {
  const store = async () => ["--store", `sqlite:${await testFolder()}/hedgerow.db`];
  const refusals: [string[], string][] = [
    [["--state-prefix", "countres/"], "is no state prefix"],
    [[...(await store()), "--attach", "--shards", "7"], "is no state prefix"],
    [[...(await store()), "--attach"], "need keys with owners"],
    [await store(), "serve --attach`, or for actors with `--state-prefix"],
  ];
  for (const [flags, problem] of refusals)
    await expect(attach(await testNode(...flags), { keyStates })).rejects.toThrow(problem);
});

test.each([
  ["251 shards in a new store", null, 251],
  ["the stored shards", "7", 7],
])("--state-prefix alone implies --attach and %s", async (_, stored, shards) => {
  const folder = await testFolder();
  const first = stored === null ? null : await serve(folder, ["--shards", stored]);
  first?.process.child.kill("SIGTERM");
  await first?.process.ended();
  const { url } = await serve(folder, ["--state-prefix", "counters/"]);
  await using service = await attach(url, { keyStates });
  expect(textOf(await service.sendToOwner("counters/1", "", CALL))).toBe("1");
  const owner = await cli(["owner", "counters/1", "--json", "--server", url]);
  expect(JSON.parse(owner.stdout)).toMatchObject({ shards });
});
