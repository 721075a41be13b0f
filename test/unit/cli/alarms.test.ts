// `hedgerow alarms` and the check of `doctor`, against a server with given responses.
import { expect, test } from "bun:test";
import { Code, ConnectError, createConnectRouter, type ServiceImpl } from "@connectrpc/connect";
import { createFetchHandler } from "@connectrpc/connect/protocol";
import { checkAlarms } from "../../../src/cli/doctor/alarms.ts";
import { createClient } from "../../../src/client/client.ts";
import { HedgerowError } from "../../../src/errors.ts";
import {
  AlarmPhase,
  ActorService,
  HedgerowService,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { toConnectError } from "../../../src/rpc/errors.ts";
import { atEnd } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";

type Methods = Partial<ServiceImpl<typeof HedgerowService> & ServiceImpl<typeof ActorService>>;

const OLDER_LEADER = "the leader rings no alarms: update it";
/** The token of the next page, by that of a page. The second page is empty. */
const NEXT: Readonly<Record<string, string>> = { "": "a", a: "b", b: "" };

const METHODS: Methods = {
  status: () => ({ node: "a:1" }),
  statePrefixes: () => ({ prefixes: ["orders/"] }),
  alarmCounts: () => ({ prefixes: [{ prefix: "orders/", pending: 5 }] }),
  alarms: ({ after }) => ({
    alarms: after === "a" ? [] : [{ key: `orders/1${after}`, phase: AlarmPhase.LATE }],
    next: NEXT[after] ?? "",
  }),
  retryAlarms: ({ after }) => ({ retried: after === "a" ? 0 : 2, next: NEXT[after] ?? "" }),
};

function refuse(): never {
  throw new ConnectError(OLDER_LEADER, Code.Unimplemented);
}

function serveMethods(replaced: Methods = {}): string {
  const { handlers } = createConnectRouter()
    .service(HedgerowService, { ...METHODS, ...replaced })
    .service(ActorService, { listRunningSteps: () => ({}), ...replaced });
  const routes = Object.fromEntries(
    handlers.map((handler) => [handler.requestPath, createFetchHandler(handler)]),
  );
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, routes });
  atEnd(() => server.stop(true));
  return server.url.origin;
}

const alarms = (words: readonly string[], replaced?: Methods) =>
  cli(["alarms", ...words, "--server", serveMethods(replaced)]);

test("the list and a retry take all pages, also after an empty one", async () => {
  expect((await alarms([])).stdout).toMatch(/^orders\/1 +late.*\norders\/1b +late/m);
  expect((await alarms(["retry", "orders/"])).stdout).toBe("4 alarms are due again\n");
});

test("a retry refuses an empty prefix", async () => {
  expect(await alarms(["retry", ""])).toMatchObject({ code: 2, stdout: "" });
});

test.each([["retry"], ["--prefix"]])(
  "alarms %s fails for a text that overlaps no state prefix",
  async (word) => {
    expect(await alarms([word, "order/"])).toEqual({
      code: 1,
      stdout: "",
      stderr: expect.stringMatching(/not_found.*"orders\/"|"orders\/".*not_found/),
    });
    const flags = word === "retry" ? ["--partial"] : [];
    for (const text of ["ord", "orders/1"])
      expect((await alarms([word, text, ...flags])).code).toBe(0);
  },
);

test.each([[[]], [["retry", "orders/"]]])(
  "alarms %j names alarms in a scope's refusal",
  async (words) => {
    const statePrefixes = (): never => {
      throw toConnectError(
        new HedgerowError("forbidden", "the scope a may not call StatePrefixes: use another"),
      );
    };
    const { stderr } = await alarms(words, { statePrefixes });
    expect(stderr).toContain("the scope a may not list or retry alarms: use another");
  },
);

test("without the leader's counts the alarms are still listed, and the command fails", async () => {
  const { code, stdout, stderr } = await alarms(["--json"], { alarmCounts: refuse });
  expect(JSON.parse(stdout)).toMatchObject({ prefixes: null, alarms: [{}, {}] });
  expect([code, stderr]).toEqual([1, expect.stringContaining("not_supported")]);
});

async function findings(replaced?: Methods): Promise<string[]> {
  const client = createClient({ addresses: [serveMethods(replaced)], retries: 0 });
  // Without the check's short timeout, which a busy machine may exceed.
  const patient = {
    statePrefixes: () => client.statePrefixes({}),
    alarmCounts: () => client.alarmCounts({}),
    alarms: client.alarms,
  };
  const found = await checkAlarms(patient);
  return found.map(({ ok, says }) => `${ok ? "ok" : "FAIL"} ${says}`);
}

test("a retry names the skipped keys of all pages, and counts the other alarms", async () => {
  const retryAlarms: Methods["retryAlarms"] = ({ after }) => ({
    retried: 1,
    skipped: { keys: [`orders/1${after}`], error: "busy" },
    next: NEXT[after] ?? "",
  });
  expect(await alarms(["retry", "orders/"], { retryAlarms })).toMatchObject({
    code: 1,
    stdout: "3 alarms are due again\n",
    stderr: expect.stringContaining('"orders/1", "orders/1a", "orders/1b"'),
  });
});

test("doctor warns of an alarm whose name the service no longer declares", async () => {
  const error = "the service has no alarm of this name";
  const found = await findings({
    alarmCounts: () => ({ prefixes: [{ prefix: "orders/", pending: 1, retrying: 1 }] }),
    alarms: () => ({ alarms: [{ key: "orders/1", name: "old", retrying: true, time: {}, error }] }),
  });
  expect(found.at(-1)).toMatch(
    /^ok warning: 1 retrying under orders\/.*"old".*no alarm of this name/,
  );
});

test("doctor says nothing of alarms without state prefixes, or at a node without a log", async () => {
  expect(await findings({ statePrefixes: () => ({}) })).toEqual([]);
  expect(await findings({ statePrefixes: refuse })).toEqual([]);
});

test("alarms prints the problem of a hung alarm with its fix, and does not say that all is well", async () => {
  const problem = { kind: "hung", key: "orders/1", problem: "it hangs", fix: "restart it" };
  const hung: Methods = {
    alarms: () => ({}),
    listRunningSteps: () => ({ steps: [{ key: "orders/1", kind: "alarm" }], problems: [problem] }),
  };
  const { stdout, stderr } = await alarms([], hung);
  expect(stdout).toMatch(/^warning +it hangs: restart it$/m);
  expect(stdout + stderr).not.toContain("no alarm is");
  expect(JSON.parse((await alarms(["--json"], hung)).stdout).problems).toEqual([problem]);
  expect((await alarms([], { alarms: () => ({}) })).stderr).toContain("no alarm is");
});

test("a failed alarm is running during an attempt, as in the clients", async () => {
  const alarm = { key: "orders/1", phase: AlarmPhase.FAILED, running: { kind: "alarm" } };
  const { stdout } = await alarms([], { alarms: () => ({ alarms: [alarm] }) });
  expect(stdout).toMatch(/^orders\/1 +running/m);
});
