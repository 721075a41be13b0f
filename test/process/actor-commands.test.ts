// `hedgerow actor`, and the runbook's sections that use it, against a program with subscriptions.
import { afterEach, expect, test } from "bun:test";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { runProgram } from "../../src/cli/program.ts";
import { actor, silentLogger } from "../../src/index.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { cli, cliKit } from "../kit/cli/cli-kit.ts";
import { STALL_PROOF, start } from "../kit/started.ts";
import { until } from "../kit/wait.ts";
import { blockWith } from "../repo/docs/shell.ts";
import { bank, Subscription } from "./subscriptions.ts";

const RUNBOOK = "docs/operate/runbook.md";
const DAY_MS = 86_400_000;
const TOKENS = { rw: "rw-0123456789abcdef", scope: "subs-0123456789abcdef" } as const;

afterEach(() => {
  bank.isDown = false;
});

/** Starts a node with the subscriptions 1 and 10, whose alarms are a day ahead. `renew` is the handler of that alarm. */
async function startShop(renew = async () => {}) {
  const alarms = { ...Subscription.alarms, renew };
  const node = await start({
    ...STALL_PROOF,
    store: `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`,
    address: "127.0.0.1:0",
    http: {
      listen: "127.0.0.1:0",
      tokens: `rw ${TOKENS.rw}\nscope shop ${TOKENS.scope} rw:subs/1 ro:subs/10\n`,
    },
    shards: 3,
    actors: [actor({ ...Subscription, alarms })],
    logger: silentLogger,
  });
  for (const id of ["1", "10"]) {
    await node.actor(Subscription, id).with({ id: "event-1" }).pay(5);
    await node.actor(Subscription, id).start(DAY_MS);
  }
  const run = (line: string, token: string = TOKENS.rw) =>
    cli(line.split(/ +/), { HEDGEROW_SERVER: node.httpUrl ?? "", HEDGEROW_TOKEN: token });
  const json = async (line: string) => JSON.parse((await run(`${line} --json`)).stdout);
  /** Runs the commands of the runbook's block with this text. Returns their output. */
  const runBlock = async (text: string, examples?: Record<string, string>) => {
    let said = "";
    for (const [, line = ""] of blockWith(RUNBOOK, text, examples).matchAll(
      /^hedgerow (.*?) *(#|$)/gm,
    )) {
      const words = line.split(/ +/).map((word) => word.replace(/^'(.*)'$/, "$1"));
      const { code, stdout, stderr } = await run(words.join(" "));
      expect(code, `${line}: ${stderr}`).toBe(0);
      said += stdout;
    }
    return said;
  };
  const stateOf = async (id: string) =>
    JSON.parse((await node.getEntry(`subs/${id}`))?.value ?? "null");
  return { node, run, json, runBlock, stateOf };
}

test("the runbook's commands show an actor, and retry, set and cancel its alarms, but not its neighbor's", async () => {
  const { node, run, json, runBlock, stateOf } = await startShop();
  const failed = { attempts: 10, error: "the bank is down" };
  for (const id of ["1", "10"])
    await node.put(`__timers/subs/${id}`, JSON.stringify({ charge: failed }));
  expect((await runBlock("actor show subs/1 # its state")).split("\n")).toEqual([
    "key      subs/1",
    `owner    ${node.address}`,
    expect.stringMatching(/^written {2}\S+Z$/),
    `version  ${(await node.getEntry("subs/1"))?.version}`,
    'state    {"paid":5,"fired":[]}',
    "",
    "ALARM   PHASE   DUE  ATTEMPTS  ERROR",
    "charge  failed  -    10        the bank is down",
    "",
    "declared, but not set: renew",
    "",
  ]);

  expect((await runBlock("actor retry-alarm")).split("\n")).toEqual([
    expect.stringMatching(/^the alarm "charge" of "subs\/1" is due at \S+Z; it had failed$/),
    expect.stringMatching(/^the alarm "renew" of "subs\/1" is due at \S+Z$/),
    expect.stringMatching(
      /^the alarm "renew" of "subs\/1" is due at 2040-01-31T09:00:00Z; it was due at /,
    ),
    'the alarm "renew" of "subs/1" is canceled; it was due at 2040-01-31T09:00:00Z',
    "",
  ]);
  await until("the charge", async () => (await stateOf("1")).fired.length > 0);
  expect(await json("actor show subs/1")).toEqual({
    key: "subs/1",
    state: expect.objectContaining({ value: '{"paid":5,"fired":["charge"]}' }),
    alarms: [],
    owner: node.address,
    declaredAlarms: ["charge", "renew"],
  });
  expect((await json("actor show subs/10")).alarms).toMatchObject([{ name: "charge", ...failed }]);

  const set = await json("actor set-alarm subs/1 renew --at 2040-01-31T10:00+01:00");
  const alarm = { key: "subs/1", name: "renew", phase: "pending", time: "2040-01-31T09:00:00Z" };
  expect(set).toMatchObject({ changed: true, fired: false, previous: null, alarm });
  expect(await run("actor retry-alarm subs/1 renew")).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("awaits no retry, and still is due at 2040"),
  });
});

test("the runbook's commands restore a spoiled state, and keep its alarms", async () => {
  const { node, json, runBlock, stateOf } = await startShop();
  await runBlock("--keep-history");
  const { version } = await node.put("subs/1", '{"paid":-1,"fired":[]}');
  const good = '{"paid":5,"fired":[]}';
  const examples = { "0b6f3c1e-7a52-4c1d-9e08-5d2f4a6b8c90": version, '{"plan":"pro"}': good };
  expect(await runBlock("get subs/1 --limit", examples)).toContain(good);
  expect((await stateOf("1")).paid).toBe(5);
  expect((await json("actor show subs/1")).alarms).toHaveLength(2);
});

test("the runbook's command erases one actor, and a scope may do so only with rw", async () => {
  const { node, run, json, runBlock } = await startShop();
  expect(await runBlock("actor erase subs/1 #")).toBe(
    'erased "subs/1": its state, 2 alarms and 1 id\n',
  );
  const keys = (await node.list()).entries.map(({ key }) => key);
  expect(keys.filter((key) => !key.includes("subs/10"))).toEqual([]);
  expect(keys).toHaveLength(3);
  expect(await json("actor erase subs/1")).toEqual({
    key: "subs/1",
    found: true,
    hadState: false,
    alarms: 0,
    ids: 0,
  });

  const codeOf = async (line: string) => (await run(line, TOKENS.scope)).code;
  expect([await codeOf("actor erase subs/1"), await codeOf("actor show subs/10")]).toEqual([0, 0]);
  for (const line of ["actor erase subs/10", "actor cancel-alarm subs/10 renew"])
    expect((await run(line, TOKENS.scope)).stderr).toContain('may not write "subs/10"');
  expect(await node.eraseActor("subs/10")).toEqual({
    found: true,
    hadState: true,
    alarms: 2,
    ids: 1,
  });
});

test("each refusal is one line with the fix, and changes nothing", async () => {
  const { node, run } = await startShop();
  const before = (await node.list()).entries;
  const refusals = [
    ["show subs/2", 1, '"subs/2" has no state: give'],
    ["set-alarm subs/2 renew --in 1d", 1, '"subs/2" has no state, and so no alarms: give'],
    [
      "retry-alarm subs/1 remind",
      1,
      '"remind" of "subs/1" is not set: the actor has only the alarm "charge" and the alarm "renew"',
    ],
    ["cancel-alarm subs/1", 1, 'the unnamed alarm of "subs/1" is not set: the actor has only'],
    ["set-alarm subs/1 remind --in 1d", 1, 'not declare the alarm "remind": give "charge" or'],
    ["erase sub/1", 2, 'is under no state prefix (the cluster has "subs/"): give'],
    ["set-alarm subs/1 renew", 2, "give either --at or --in"],
    ["set-alarm subs/1 renew --in 1d --at 2040-01-31T09:00:00Z", 2, "give either --at or --in"],
    ["set-alarm subs/1 renew --at 2040-01-31T09:00:00", 2, "give a date, a time and its zone"],
    ["set-alarm subs/1 renew --at 2040-02-30T09:00:00Z", 2, "give a date, a time and its zone"],
    [
      "set-alarm subs/1 renew --at 2020-01-31T09:00:00Z",
      2,
      "in the past: correct the time, or give --in 0s",
    ],
    ["set-alarm subs/1 renew --in 1M", 2, "M could mean minutes or months"],
    ["set-alarm subs/1 renew --in 99999d", 2, "at most 50 years"],
    ["set-alarm subs/1 renew --in 9999999999999d", 2, "at most 50 years"],
  ] as const;
  for (const [line, code, text] of refusals) {
    const ran = await run(`actor ${line}`);
    expect(ran, line).toEqual({ code, stdout: "", stderr: expect.stringContaining(text) });
    expect(ran.stderr.trimEnd().split("\n"), line).toHaveLength(1);
  }
  expect((await node.list()).entries).toEqual(before);
});

test("while a handler runs, a retry by prefix names its key and fails, and a late cancellation says that the alarm has fired", async () => {
  const [begun, end] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const { node, run } = await startShop(() => {
    begun.resolve();
    return end.promise;
  });
  await node.put("__alarms/subs/1", JSON.stringify({ attempts: 10, error: "declined" }));
  await run("actor set-alarm subs/1 renew --in 0s");
  await begun.promise;
  const canceling = run("actor cancel-alarm subs/1 renew");
  expect(await run("alarms retry subs/ --timeout 3s")).toEqual({
    code: 1,
    stdout: "0 alarms are due again\n",
    stderr: expect.stringMatching(/^hedgerow alarms retry: skipped "subs\/1": .*\n$/),
  });
  end.resolve();
  expect(await canceling).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("has fired while this command waited, so nothing was changed"),
  });
});

test.each(["cancel-alarm subs/1 renew", "set-alarm subs/1 renew --in 1d --json"])(
  "%s warns of failed and interrupted attempts, and of no others",
  async (line) => {
    const { node, run } = await startShop();
    const warningFor = async (attempts: object) => {
      await node.put(
        "__timers/subs/1",
        JSON.stringify({ renew: { at: Date.now() + DAY_MS, ...attempts } }),
      );
      const { code, stderr } = await run(`actor ${line}`);
      expect(code).toBe(0);
      return stderr;
    };
    expect(await warningFor({})).toBe("");
    expect(await warningFor({ attempts: 1, unended: 1 })).toMatch(
      /had 1 failed or interrupted attempt \(no error was stored\): check for effects outside/,
    );
    expect(await warningFor({ attempts: 2, error: "declined" })).toContain(
      "attempts (last error: declined)",
    );
  },
);

test.each([
  [
    "set-alarm subs/1 renew --in 0s",
    /may have been changed .*: check with `hedgerow actor show` before/,
  ],
  ["erase subs/1", /may be only partly erased .*: erase it again/],
])(
  "if the node dies or the user interrupts during %s, the error names the safe next step",
  async (line, advice) => {
    for (const event of ["death", "interruption"]) {
      const server = createServer((socket) =>
        socket.once("data", (request) => {
          // An erasure first reads the log's time, and goes on if that is refused.
          if (request.includes("/Status "))
            socket.end("HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
          else if (event === "death") socket.destroy();
          else stop.abort();
        }),
      );
      atEnd(() => void server.close());
      await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
      const HEDGEROW_SERVER = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
      const { context, written, stop } = cliKit(`actor ${line} --timeout 2s`.split(" "), {
        HEDGEROW_SERVER,
      });
      expect(await runProgram(context), event).toBe(1);
      expect(written.stderr, event).toMatch(advice);
      expect(written.stderr, event).not.toContain("if this repeats");
    }
  },
);

test("a scope may run status and members, as the page on security says", async () => {
  const { run } = await startShop();
  const page = await Bun.file(join(import.meta.dir, "../../docs/operate/security.md")).text();
  const [rule] = /A scope with any other right may run .*/.exec(page) ?? [];
  for (const name of ["status", "members"]) {
    expect(rule).toContain(`hedgerow ${name}`);
    expect((await run(name, TOKENS.scope)).code).toBe(0);
  }
});
