import { usageError } from "../errors.ts";
import { type EndpointOptions, PeerEndpoint } from "../peers/endpoint.ts";
import { startPeerListener } from "../peers/listener.ts";
import type { ProcessNetwork } from "../peers/memory-network.ts";
import type { HostPort } from "../router/application.ts";
import { isPortInUse } from "../rpc/bind.ts";
import type { Credentials } from "../tls/tls.ts";
import { isAddress, isLoopback, parseHostPort } from "../runtime/hosts.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { findAdapter } from "../store/open.ts";
import { type PeerAddress, resolvePeerAddress, splitAddress } from "./address.ts";
import type { GoNodes } from "./go-nodes.ts";
import type { CheckedOptions } from "./options/check-options.ts";

/** The open endpoint for requests from peers: a listener, or an entry in a memory network. */
export interface OpenEndpoint {
  readonly endpoint: PeerEndpoint;
  stop(): void | Promise<void>;
}

/**
 * Finds the address at which other nodes reach this one. Dispose `reservation` just before `openEndpoint`. Throws
 * `invalid_argument` with the fix.
 */
export async function findAddress(
  choice: CheckedOptions,
  reservation: DisposableStack,
): Promise<PeerAddress> {
  const { address: given, network, listen } = choice;
  if (network !== undefined) return addressIn(network, given);
  if (!listen && (given === null || given === "" || splitAddress(given).port === 0)) {
    throw usageError(
      "listen: false needs the address at which others reach your server: give address as host:port or :port",
    );
  }
  const address = given ?? ":8080";
  const found = await resolvePeerAddress(address, reservation);
  checkReachable(choice, address, found);
  return found;
}

/**
 * Whether another socket took the port that was selected for port 0. Bun cannot hand a bound port to a listener, so the
 * port is free for a moment after its reservation.
 */
export function isSelectedPortTaken({ address }: CheckedOptions, error: unknown): boolean {
  return isPortInUse(error) && parseHostPort(address ?? "")?.port === 0;
}

/** Opens the listener or the memory network. A listener of the node's own always uses the current certificates. */
export function openEndpoint(
  serving: Omit<EndpointOptions, "clock">,
  { network, listen }: CheckedOptions,
  { address, host, port }: PeerAddress,
  credentials: Credentials,
  runtime: Runtime,
  goNodes?: GoNodes,
): OpenEndpoint {
  if (network === undefined && listen) {
    const open = (at: HostPort) => {
      const listener = startPeerListener({
        ...serving,
        ...at,
        runtime,
        tls: credentials.current(),
      });
      credentials.onRenewed((material) => listener.renew(material));
      return listener;
    };
    return goNodes?.listen({ host, port }, serving.routes, open) ?? open({ host, port });
  }
  const endpoint = new PeerEndpoint({ ...serving, clock: runtime.clock });
  const close = network?.listen(address, endpoint) ?? (() => endpoint.stop());
  return { endpoint, stop: close };
}

function addressIn(network: ProcessNetwork, given: string | null): PeerAddress {
  const address = given ?? network.nextAddress();
  if (isAddress(address)) return { ...splitAddress(address), address };
  throw usageError(
    `${address} is not an address in a memory network: give host:port, such as a:1, or omit the address`,
  );
}

/** Throws if only a loopback address was found, but the cluster may include other machines. */
function checkReachable(
  { store }: CheckedOptions,
  given: string,
  { host, port }: PeerAddress,
): void {
  const isDetected = given === "" || given.startsWith(":");
  if (!isDetected || !isLoopback(host) || findAdapter(store)?.isLocal) return;
  throw usageError(
    `this machine has no address that other machines can reach: give one as --peer-addr (address in the library), or 127.0.0.1:${port} for nodes on this machine alone`,
  );
}
