import { ConnectError } from "@connectrpc/connect";
import { Hedgerow } from "../../../../src/hedgerow.ts";
import { parseTokens } from "../../../../src/http/access/tokens.ts";
import { createClientApi } from "../../../../src/http/api/client-api.ts";
import { DEFAULT_LIMITS } from "../../../../src/node/config.ts";
import type { HedgerowOptions } from "../../../../src/node/options/options.ts";
import { memoryNetwork } from "../../../../src/peers/memory-network.ts";
import { fromConnectError } from "../../../../src/rpc/errors.ts";
import { systemClock } from "../../../../src/runtime/system.ts";
import { changingTokens } from "../../../kit/http/changing-tokens.ts";
import { RecordingLogger } from "../../../kit/rpc/nodes.ts";
import { STALL_PROOF } from "../../../kit/started.ts";
import { until } from "../../../kit/wait.ts";
import { ClientListeners } from "../client-listeners.ts";

export const TOKENS = {
  full: "full-0123456789abcdef",
  shop: "shop-0123456789abcdef",
  viewer: "viewer-0123456789abcdef",
  caller: "caller-0123456789abcdef",
} as const;
export type Holder = keyof typeof TOKENS;

export const SHOP_LINE = `scope shop ${TOKENS.shop} rw:shop/* ro:flags/* rw:nightly`;
const OTHER_LINES = `rw ${TOKENS.full}
scope viewer ${TOKENS.viewer} ro:shop/*
scope caller ${TOKENS.caller} call:shop/*`;

/** The options of a call with this holder's token. */
export function by(holder: Holder, signal?: AbortSignal) {
  const headers = { authorization: `Bearer ${TOKENS[holder]}` };
  return { headers, timeoutMs: 60_000, ...(signal && { signal }) };
}

/** `ok`, or the code and message of the call's error. */
export function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "ok",
    (error: unknown) => {
      const { code, message } = fromConnectError(ConnectError.from(error));
      return `${code}: ${message}`;
    },
  );
}

/** A leader and a follower whose listeners share the tokens of TOKENS. `listShop` replaces the line of the shop's token. */
export async function startScopedCluster(options: HedgerowOptions) {
  await using opened = new AsyncDisposableStack();
  const { tokens, list } = changingTokens();
  const listShop = (line: string) => list(parseTokens(`${OTHER_LINES}\n${line}`, "tokens"));
  listShop(SHOP_LINE);
  const logger = new RecordingLogger();
  const shared = { ...STALL_PROOF, network: memoryNetwork(), logger, ...options };
  const start = async (address: string) => {
    const node = opened.use(await Hedgerow.start({ ...shared, address }));
    const limits = { ...DEFAULT_LIMITS, clientTokens: "listed" };
    const settings = { store: "the store", lockTable: "locks", lockName: "name", logTable: "log" };
    const api = createClientApi(node, systemClock(), limits, node.core, settings, tokens);
    return { node, listeners: opened.use(await ClientListeners.open(node, { api, tokens })) };
  };
  const leader = await start("a:1");
  await until("the first node leads", () => leader.node.isLeader);
  const follower = await start("b:1");
  await until("both know both", () =>
    [leader, follower].every(({ node }) => node.members().length === 2 && node.status().leader),
  );
  const resources = opened.move();
  return {
    leader,
    follower,
    logger,
    listShop,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

export type ScopedCluster = Awaited<ReturnType<typeof startScopedCluster>>;
