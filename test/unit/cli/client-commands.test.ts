import { describe, expect, test } from "bun:test";
import { runProgram } from "../../../src/cli/program.ts";
import { HedgerowError } from "../../../src/errors.ts";
import type * as api from "../../../src/api/index.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { cli, cliKit } from "../../kit/cli/cli-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { until } from "../../kit/wait.ts";
import { run, withServer } from "./server-kit.ts";

describe("put and get", () => {
  test("put prints time and version; get prints a table of versions, newest first, or JSON", async () => {
    await withServer({}, async (url) => {
      const call = async (...argv: string[]) => (await cli([...argv, "--server", url])).stdout;
      const first = "2025-01-02T03:04:05.123456Z";
      const second = "2025-01-02T03:04:05.123457Z";
      expect(await call("put", "k", "first value", "--id", "id-0")).toBe(`${first}  id-0\n`);
      const written = { key: "k", id: "mine", version: "mine", timestamp: second };
      const put = ["put", "k", "two\nlines", "--id", "mine", "--json"];
      expect(JSON.parse(await call(...put))).toEqual(written);
      expect(await call("get", "k", "--limit", "-1")).toBe(
        [
          "TIME                         VERSION  WRITTEN BY     VALUE",
          `${second}  mine     10.0.0.1:8080  two\\nlines`,
          `${first}  id-0     10.0.0.1:8080  first value`,
          "",
        ].join("\n"),
      );
      expect(JSON.parse(await call("get", "k", "--json"))).toEqual([
        { ...written, value: "two\nlines", leader: "10.0.0.1:8080" },
      ]);
    });
  });

  test("get of an unknown key prints only a remark on stderr", async () => {
    const stderr = "no version of nobody\n";
    expect(await run({}, "get", "nobody")).toEqual({ code: 0, stdout: "", stderr });
    expect((await run({}, "get", "nobody", "--json")).stdout).toBe("[]\n");
  });

  test("flags of put reach the node, and a conflict names the newest version", async () => {
    const seen: api.PutOptions[] = [];
    const put = async (_: string, __: string, options: api.PutOptions = {}) => {
      seen.push(options);
      if (options.ifVersion !== "old") return { id: "1", version: "1", timestamp: 1 };
      throw new HedgerowError("conflict", 'put: "new" is the newest version', { current: "new" });
    };
    const call = (...flags: string[]) => run({ put }, "put", "k", "v", ...flags);
    await call("--timeout", "45s");
    expect(seen[0]?.timeoutMs).toBeWithin(10_001, 45_001);
    const none = { noAppend: false, directWrite: false, ifVersion: undefined, fence: undefined };
    expect({ ...none, ...seen.pop() }).toMatchObject(none);
    await call("--no-append", "--direct-write");
    expect(seen.pop()).toMatchObject({ noAppend: true, directWrite: true });
    await call("--if-version", "none");
    expect(seen.pop()).toMatchObject({ ifVersion: "" });
    await call("--fence", "a=b=17");
    expect(seen.pop()).toMatchObject({ fence: { name: "a=b", token: "17" } });
    const stderr = 'hedgerow put: "new" is the newest version (conflict)\n';
    expect(await call("--if-version", "old")).toEqual({ code: 1, stdout: "", stderr });
  });

  test.each(["name", "=1", "name=", "name=x"])("--fence %s is refused", async (fence) => {
    const { code, stderr } = await cli(["put", "k", "v", "--fence", fence]);
    expect(code).toBe(2);
    expect(stderr).toStartWith(`hedgerow put: --fence ${fence}: give the lock's name`);
  });

  test.each(["--if-version", "--fence"])(
    "an empty %s, as from an unset shell variable, is refused",
    async (flag) => {
      const { code, stderr } = await cli(["put", "k", "v", flag, ""]);
      expect(code).toBe(2);
      expect(stderr).toStartWith(`hedgerow put: ${flag} "": give `);
      expect(stderr).toEndWith("; leave the flag out to write on no condition\n");
    },
  );
});

/** A node whose `broadcast` gets these replies. */
const broadcasting = (...replies: api.BroadcastReply[]) => ({
  async *broadcastStream() {
    yield* replies;
  },
});

describe("send and broadcast", () => {
  test.each([
    ["hi", "hi\n", { reply: "hi" }],
    ["", "\n", { reply: "" }],
    [new Uint8Array([0xff, 0x00]), "\ufffd\\u0000\n", { replyBase64: "/wA=" }],
    ["\u001b[31m\nb\u009b", "\\u001b[31m\\nb\\u009b\n", { reply: "\u001b[31m\nb\u009b" }],
  ])(
    "the reply %j is printed in one line without control characters",
    async (reply, line, json) => {
      const data = Buffer.from(reply as string);
      const node = { send: async () => data, ...broadcasting({ node: "a:1", data }) };
      expect(await run(node, "send", "m")).toEqual({ code: 0, stdout: line, stderr: "" });
      expect(JSON.parse((await run(node, "send", "m", "--json")).stdout)).toEqual(json);
      expect((await run(node, "broadcast", "m")).stdout).toBe(`a:1  ${line}`);
    },
  );

  test("broadcast prints each reply as it comes", async () => {
    const second = Promise.withResolvers<void>();
    async function* broadcastStream(): AsyncIterable<api.BroadcastReply> {
      yield { node: "a:1", data: Buffer.from("first") };
      await second.promise;
      yield { node: "b:2", data: Buffer.from("second") };
    }
    await withServer({ broadcastStream }, async (url) => {
      const { context, written } = cliKit(["broadcast", "m", "--server", url]);
      const running = runProgram(context);
      while (written.stdout === "") await Bun.sleep(1);
      expect(written.stdout).toBe("a:1  first\n");
      second.resolve();
      expect(await running).toBe(0);
      expect(written.stdout).toBe("a:1  first\nb:2  second\n");
    });
  });

  test("broadcast ends with 1 if a member failed", async () => {
    const node = broadcasting(
      { node: "a:1", data: Buffer.from("fine") },
      { node: "b:2", error: new HedgerowError("unavailable", "no answer") },
    );
    const stdout = "a:1  fine\nb:2  FAILED: no answer\n";
    expect(await run(node, "broadcast", "m")).toEqual({ code: 1, stdout, stderr: "" });
    const json = await run(node, "broadcast", "m", "--json");
    expect(json.stdout).toBe('{"node":"a:1","reply":"fine"}\n{"node":"b:2","error":"no answer"}\n');
  });

  test("broadcast ends with 1 if a member that --only names has no reply, unless --skip-self skips it", async () => {
    const node = broadcasting();
    const call = (...flags: string[]) => run(node, "broadcast", "m", "--only", ...flags);
    expect(await call("10.0.0.2:8080")).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/^10.0.0.2:8080 {2}FAILED: got no message.*\n$/),
    });
    expect(await call("10.0.0.1:8080", "--skip-self")).toEqual({ code: 0, stdout: "", stderr: "" });
  });

  test("flags of broadcast reach the node; with an unknown address nothing is sent", async () => {
    const seen: api.BroadcastOptions[] = [];
    async function* broadcastStream(
      _: api.Bytes,
      options: api.BroadcastOptions = {},
    ): AsyncIterable<api.BroadcastReply> {
      seen.push(options);
      yield* [];
    }
    const call = (...flags: string[]) => run({ broadcastStream }, "broadcast", "m", ...flags);
    const onlySendTo = ["10.0.0.1:8080", "10.0.0.2:8080"];
    await call("--skip-self", "--only", onlySendTo.join(","));
    expect(seen).toMatchObject([{ skipSelf: true, onlySendTo }]);
    expect(await call("--only", "10.0.0.1:8080,127.0.0.1:1")).toEqual({
      code: 1,
      stdout: "",
      stderr: 'hedgerow broadcast: no member 127.0.0.1:1: see "hedgerow members" (not_found)\n',
    });
    expect(seen).toHaveLength(1);
  });
});

describe("status commands", () => {
  const MEMBERS = [
    "ADDRESS        NAME           ROLE      STATE        INCARNATION    RELEASE",
    "10.0.0.1:8080  10.0.0.1:8080  leader    participant  1763688845123  0.2.0",
    "10.0.0.2:8080  10.0.0.2:8080  follower  suspect      1763688845123  -",
    "",
  ];
  const HEAD = [
    "node    10.0.0.1:8080",
    "leader  10.0.0.1:8080 (this node)",
    "token   1735787045123456",
    "",
  ];
  const leader = { leader: "10.0.0.1:8080", token: "1735787045123456" };
  const members = [
    { role: "leader", state: "participant", incarnation: 1763688845123, release: "0.2.0" },
    { role: "follower", state: "suspect" },
  ];

  test.each([
    [
      "status",
      [...HEAD, ...MEMBERS],
      { node: "10.0.0.1:8080", isLeader: true, ...leader, members },
    ],
    ["members", MEMBERS, members],
    ["leader", ["10.0.0.1:8080", ""], leader],
  ])("%s prints text or JSON", async (name, lines, json) => {
    expect(await run({}, name)).toEqual({ code: 0, stdout: lines.join("\n"), stderr: "" });
    expect(JSON.parse((await run({}, name, "--json")).stdout)).toMatchObject(json);
  });

  test("without a leader, the command leader exits with 1 and one line", async () => {
    const status = () => ({ ...fakeNode().status(), leader: null, isLeader: false, token: null });
    expect(await run({ status }, "leader")).toEqual({
      code: 1,
      stdout: "",
      stderr:
        "hedgerow leader: 10.0.0.1:8080 knows no leader: try again after one lease; with --store none there is no leader (no_leader)\n",
    });
  });
});

describe("a failed call prints one line", () => {
  test.each([
    ["no_leader", "no leader is known", 1, "no leader is known (no_leader)"],
    ["unavailable", "the leader does not answer", 1, "the leader does not answer (unavailable)"],
    ["timeout", "put: not done\nin time", 1, "not done\\nin time (timeout)"],
    ["invalid_argument", "key is empty: give one", 2, "key is empty: give one"],
    [
      "too_large",
      "value is too large: shorten it",
      2,
      "value is too large: shorten it (too_large)",
    ],
  ] as const)("%s: %j", async (name, message, code, line) => {
    const put = () => Promise.reject(new HedgerowError(name, message));
    const stderr = `hedgerow put: ${line}\n`;
    const failed = await run({ put }, "put", "k", "v", "--timeout", "2s");
    expect(failed).toEqual({ code, stdout: "", stderr });
  });

  test("the time in another error stays as the node sent it", async () => {
    const message = "query: not done within 500 ms";
    const send = () => Promise.reject(new HedgerowError("handler_failed", message));
    const stderr = `hedgerow send: ${message} (handler_failed)\n`;
    expect(await run({ send }, "send", "hi")).toEqual({ code: 1, stdout: "", stderr });
  });

  test("a call that takes too long is reported with the whole --timeout", async () => {
    const get = () => new Promise<never>(() => {});
    expect(await run({ get }, "get", "k", "--timeout", "300ms")).toEqual({
      code: 1,
      stdout: "",
      stderr:
        "hedgerow get: not done within 300 ms: see `hedgerow doctor`, or raise --timeout (timeout)\n",
    });
  });

  test("without a server the line says how to start one", async () => {
    const closed = `http://127.0.0.1:${freePort()}`;
    for (const argv of [["put", "k", "v"], ["broadcast", "m"], ["status"]]) {
      expect(await cli([...argv, "--timeout", "2s", "--server", closed])).toEqual({
        code: 1,
        stdout: "",
        stderr: `hedgerow ${argv[0]}: no server answers at ${closed}: start one with "hedgerow dev", or name another with --server (unavailable)\n`,
      });
    }
  });

  test.each([
    ["another program", () => new Response("<h1>other</h1>", { status: 404 }), /./],
    [
      "a proxy that sends an empty page",
      () => new Response(""),
      /\S+ responded, but is not a node: name a node's http listener, or let the proxy there forward this host name to one \(outcome_unknown\)$/,
    ],
  ])("with %s at the address the line says so", async (_, fetch, line) => {
    using other = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
    const server = `http://127.0.0.1:${other.port}`;
    const { code, stderr } = await cli(["status", "--server", server, "--timeout", "2s"]);
    expect(code).toBe(1);
    expect(stderr).toMatch(/^hedgerow status: .*\n$/);
    expect(stderr.trimEnd()).toMatch(line);
  });

  test("with a hanging server the line comes after the timeout, or at Ctrl-C", async () => {
    let calls = 0;
    const send = () => {
      calls++;
      return new Promise<never>(() => {});
    };
    await withServer({ send }, async (url) => {
      const argv = ["send", "m", "--server", url];
      const { code, stderr } = await cli([...argv, "--timeout", "50ms"]);
      expect([code, stderr]).toEqual([
        1,
        expect.stringMatching(/^hedgerow send: .*within \d+ ms.*\n$/),
      ]);
      const { context, stop, written } = cliKit(argv);
      const before = calls;
      const running = runProgram(context);
      await until("the second call waits", () => calls > before);
      stop.abort();
      expect(await running).toBe(1);
      expect(written.stderr).toMatch(/^hedgerow send: .+\n$/);
    });
  });
});

describe("several servers", () => {
  test("the first server that responds is used, and all are named if none does", async () => {
    await withServer({}, async (url) => {
      const asked = await cli(["leader", "--server", `http://127.0.0.1:1,${url}`]);
      expect(asked).toMatchObject({ code: 0, stderr: "" });
    });
    const nobody = ["http://127.0.0.1:1", "http://127.0.0.1:2"];
    const none = await cli(["leader", "--timeout", "2s", "--server", nobody.join(",")]);
    expect(none).toMatchObject({ code: 1, stdout: "" });
    // The timeout decides which server was called last.
    const named = /^.* at (\S+): .*; tried before it: (\S+) \(unavailable\)\n$/.exec(none.stderr);
    expect(named?.slice(1).toSorted()).toEqual(nobody);
  });

  test("a message goes to a server that responds, not to one that hangs", async () => {
    using silent = Bun.serve({ port: 0, fetch: () => new Promise<never>(() => {}) });
    await withServer({ send: async () => Buffer.from("done") }, async (url) => {
      const servers = `http://127.0.0.1:${silent.port},${url}`;
      const sent = await cli(["send", "m", "--timeout", "60s", "--server", servers]);
      expect(sent).toEqual({ code: 0, stdout: "done\n", stderr: "" });
    });
  });
});
