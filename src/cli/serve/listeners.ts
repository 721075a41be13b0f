import { usageError } from "../../errors.ts";
import { DEFAULT_PEER_PORT, resolvePeerAddress, splitAddress } from "../../node/address.ts";
import { isLoopback, isWildcard } from "../../runtime/hosts.ts";
import type { ServeConfig } from "../flags.ts";

// Checks of the addresses of serve's listeners.

type Addresses = Pick<ServeConfig, "peerAddr" | "httpAddr" | "grpcAddr">;

interface Listener {
  readonly flag: string;
  readonly address: string;
}

/** The listener for peers, then those for clients. */
function listenersOf({ peerAddr, httpAddr, grpcAddr }: Addresses): Listener[] {
  return [
    { flag: "--peer-addr", address: peerAddr },
    { flag: "--http-addr", address: httpAddr },
    ...(grpcAddr === null ? [] : [{ flag: "--grpc-addr", address: grpcAddr }]),
  ];
}

/** Throws `invalid_argument` if two listeners would need the same port of the same address. */
export async function checkListeners(addresses: Addresses): Promise<void> {
  const listeners = listenersOf(addresses);
  for (const [index, other] of listeners.entries())
    for (const one of listeners.slice(0, index)) await checkPair(one, other);
}

async function checkPair(one: Listener, other: Listener): Promise<void> {
  const port = portOf(other);
  if (port === 0 || port !== portOf(one)) return; // names are only resolved if the ports are equal
  if (!isOnAll(one) && !isOnAll(other)) {
    const { host } = await resolvePeerAddress(one.address);
    if (host !== (await resolvePeerAddress(other.address)).host) return;
  }
  throw usageError(
    `${one.flag} ${one.address} and ${other.flag} ${other.address} are one address: give each a port of its own`,
  );
}

function portOf({ address }: Listener): number {
  return address === "" ? DEFAULT_PEER_PORT : splitAddress(address).port;
}

/** Whether the listener uses its port on all addresses. The peer listener uses only one address. */
function isOnAll({ flag, address }: Listener): boolean {
  if (flag === "--peer-addr") return false;
  const { host } = splitAddress(address);
  return host === "" || isWildcard(host);
}

/** Throws `invalid_argument` if other machines can reach a listener for clients that has neither tokens nor `--open`. */
export function checkListenerAccess(config: ServeConfig): void {
  const hasTokens = config.clientTokenFile !== null || config.clientTokens !== null;
  if (hasTokens && config.open)
    throw usageError("the node is both open and has tokens: leave out --open or the tokens");
  if (hasTokens || config.open) return;
  const [, ...listeners] = listenersOf(config);
  const reachable = listeners
    .filter(({ address }) => !isLoopback(splitAddress(address).host))
    .map(({ flag, address }) => `${flag} ${address}`);
  if (reachable.length === 0) return;
  const problem = `other machines can reach ${reachable.join(" and ")}, and the node has no tokens`;
  throw usageError(
    `${problem}: give --client-token-file or HEDGEROW_CLIENT_TOKENS, listen on 127.0.0.1, or let anyone read and write with --open`,
  );
}
