// Each client calls real nodes through a relay that may replace the messages of their errors.
import { expect, test } from "bun:test";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { $ } from "bun";
import { attach } from "../../src/client/node.ts";
import { silentLogger } from "../../src/observe/logger.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { until } from "../kit/wait.ts";
import { prepareCallers } from "./replaced-texts/callers.ts";
import { FOR_OTHER_ERRORS, startTextRelay, type Texts } from "./replaced-texts/text-relay.ts";

const TOKENS = { rw: "write-0123456789abcdef", ro: "read-0123456789abcdef" } as const;

interface Refusal {
  readonly call: "attach" | "put" | "send" | "spill" | "stream";
  /** `bare` has neither a store nor `--attach`. `lacking` is the same node, with each method renamed. */
  readonly at: "bare" | "lacking" | "full";
  readonly token?: keyof typeof TOKENS;
  readonly code: string;
  /** A part of the message. At `lacking` the client words it, and else the node. */
  readonly says: string;
}

const REFUSALS: Readonly<Record<string, Refusal>> = {
  "attach without the flag": {
    call: "attach",
    at: "bare",
    code: "not_supported",
    says: "serve --attach",
  },
  "a put without a store": { call: "put", at: "bare", code: "not_supported", says: "--store" },
  "a conflict": { call: "put", at: "full", code: "conflict", says: "version" },
  "a failed handler": { call: "send", at: "full", code: "handler_failed", says: "no ink" },
  "an unknown attach": {
    call: "attach",
    at: "lacking",
    code: "not_supported",
    says: "update the node",
  },
  "an unknown stream": {
    call: "stream",
    at: "lacking",
    code: "not_supported",
    says: "update the node",
  },
  "an unknown spill store": {
    call: "spill",
    at: "lacking",
    code: "not_supported",
    says: "update the node",
  },
  "an unknown read": {
    call: "spill",
    at: "lacking",
    token: "ro",
    code: "not_supported",
    says: "update the node",
  },
};

type Nodes = Readonly<Record<Refusal["at"], string>>;

async function startNodes(): Promise<Nodes & AsyncDisposable> {
  const folder = await testFolder();
  const tokens = join(folder, "tokens");
  await writeFile(tokens, `rw ${TOKENS.rw}\nro ${TOKENS.ro}\n`, { mode: 0o600 });
  const start = (...flags: string[]) => serve(folder, ["--client-token-file", tokens, ...flags]);
  const [bare, full] = await Promise.all([
    start("--store", "none", "--tls", "none"),
    start("--attach"),
  ]);
  const leader = await attach(full.url, {
    token: TOKENS.rw,
    timeoutMs: 60_000,
    logger: silentLogger,
    onSend: () => Promise.reject(new Error("no ink")),
  });
  await until("the process leads", () => leader.isLeader);
  const close = () => leader.close();
  return { bare: bare.url, lacking: bare.url, full: full.url, [Symbol.asyncDispose]: close };
}

/** Returns the errors that the program has misjudged, by the names of their refusals. */
async function misjudged(
  command: readonly string[],
  nodes: Nodes,
  texts: Texts,
): Promise<Record<string, string>> {
  const refusals = Object.entries(REFUSALS);
  const words = refusals.flatMap(([, { call, at, token = "rw" }]) => [
    call,
    startTextRelay(nodes[at], texts, at === "lacking"),
    TOKENS[token],
  ]);
  const lines = (await $`${command} ${words}`.text()).trim().split("\n");
  expect(lines).toHaveLength(refusals.length);
  const wrong = refusals.flatMap(([name, { at, code, says }], i) => {
    const line = lines[i] ?? "";
    const isLacking = at === "lacking";
    const part = isLacking || texts === "real" ? says : FOR_OTHER_ERRORS;
    const asksForUpdate = line.includes("update");
    const isRight = line.startsWith(`${code}: `) && line.includes(part);
    return isRight && asksForUpdate === isLacking ? [] : [[name, line]];
  });
  return Object.fromEntries(wrong);
}

test("the clients judge a node's errors by their reasons, whatever their texts", async () => {
  const callers = await prepareCallers();
  await using nodes = await startNodes();
  for (const [language, command] of Object.entries(callers)) {
    expect(await misjudged(command, nodes, "real"), language).toEqual({});
    expect(await misjudged(command, nodes, "replaced"), language).toEqual({});
    // The negative control. Without its reason, a missing method looks like any other refusal.
    const wrong = await misjudged(command, nodes, "replaced, without reasons");
    const lacking = Object.keys(REFUSALS).filter((name) => REFUSALS[name]?.at === "lacking");
    expect(Object.keys(wrong), language).toEqual(lacking);
  }
}, 600_000);
