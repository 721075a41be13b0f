import { isIP } from "node:net";
import { networkInterfaces } from "node:os";
import { HedgerowError, usageError } from "../errors.ts";
import { bind } from "../rpc/bind.ts";
import { parseHostPort } from "../runtime/hosts.ts";
import { withoutInterfacesError } from "../runtime/sandbox.ts";

export const DEFAULT_PEER_PORT = 8080;
const LOOPBACK = "127.0.0.1";

/** Address to listen on, and address for other nodes. */
export interface PeerAddress {
  readonly host: string;
  readonly port: number;
  /** `host:port`, IPv6 in brackets. */
  readonly address: string;
}

/**
 * Resolves `ip:port`, `name:port`, `:port` (this machine's first usable address) and the empty string (`:8080`). Port
 * 0 selects a free port, which stays occupied until `reservation` is disposed. Throws `invalid_argument` with the fix.
 */
export async function resolvePeerAddress(
  given: string,
  reservation?: DisposableStack,
): Promise<PeerAddress> {
  const { host, port } = splitAddress(given === "" ? `:${DEFAULT_PEER_PORT}` : given);
  // Without a network, the processes of this machine can still form a cluster.
  const ip =
    host === "" ? (advertisedIp(machineInterfaces()) ?? LOOPBACK) : await resolve(host, given);
  const problem = unreachableReason(ip);
  if (problem !== null) {
    throw usageError(
      `no node can reach a peer at ${ip}, which ${problem}: give the address that other nodes can reach, or :${port}`,
    );
  }
  const bound = port === 0 ? freePort(ip, reservation) : port;
  return { host: ip, port: bound, address: joinAddress(ip, bound) };
}

/** `ip:port` of all nodes behind a `host:port`. Throws `unavailable` if the name does not resolve. */
export async function resolveAll(address: string): Promise<string[]> {
  const { host, port } = splitAddress(address);
  if (isIP(host) !== 0) return [address];
  const { lookup } = await import("node:dns/promises");
  try {
    const found = await lookup(host, { all: true });
    return found.map((one) => joinAddress(one.address, port));
  } catch (cause) {
    throw new HedgerowError(
      "unavailable",
      `${host} cannot be resolved: check the name and the DNS server`,
      { cause },
    );
  }
}

/** Host and port of `host:port` or `[v6]:port`. The host may be empty. Throws `invalid_argument`. */
export function splitAddress(address: string): { host: string; port: number } {
  const parsed = parseHostPort(address);
  if (parsed === null) throw usageError(`${address} is not an address: give host:port or :port`);
  return parsed;
}

export function joinAddress(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

async function resolve(host: string, given: string): Promise<string> {
  const { lookup } = await import("node:dns/promises"); // loaded late: the HTTP listener starts first and does not need it
  try {
    return (await lookup(host)).address;
  } catch (cause) {
    throw new HedgerowError(
      "invalid_argument",
      `${given} cannot be resolved: give an IP address or a name that the resolver knows`,
      { cause },
    );
  }
}

/** Without a reservation, any other socket can take the port before this node binds it. */
function freePort(host: string, reservation: DisposableStack | undefined): number {
  const probe = bind({ host, port: 0, fetch: () => new Response(null, { status: 503 }) });
  const port = probe.port as number;
  const release = () => void probe.stop(true); // closes the port before it returns
  if (reservation === undefined) release();
  else reservation.defer(release);
  return port;
}

/** Network interfaces as os.networkInterfaces returns them, in the system's order. */
export type Interfaces = Readonly<
  Record<string, readonly { readonly address: string; readonly internal: boolean }[] | undefined>
>;

/** Throws `not_supported` if a sandbox hides the interfaces. */
export function machineInterfaces(): Interfaces {
  try {
    return networkInterfaces();
  } catch (error) {
    throw withoutInterfacesError(error);
  }
}

/** Interfaces that container engines and virtual machines create for their own guests. */
const LOCAL_BRIDGE = /^(docker|br-|virbr|veth|cni|flannel|cali|lxc|podman|vmnet|bridge)/;

/**
 * The address at which other machines reach this one; null if there are only loopback and link-local addresses. IPv4
 * comes before IPv6. Addresses of bridges to local containers come last. ckit's package advertise ranks them in the
 * same way, but reads only eth0 and en0.
 */
export function advertisedIp(interfaces: Interfaces): string | null {
  const usable = Object.entries(interfaces)
    .flatMap(([name, addresses]) => (addresses ?? []).map((found) => ({ name, ...found })))
    .filter(({ address, internal }) => !internal && unreachableReason(address) === null);
  const rank = ({ name, address }: { name: string; address: string }) =>
    Number(LOCAL_BRIDGE.test(name)) * 2 + Number(address.includes(":"));
  return usable.sort((a, b) => rank(a) - rank(b))[0]?.address ?? null;
}

/** Why no peer can reach this IP address; null if some peer can, even if only on this machine. */
export function unreachableReason(ip: string): string | null {
  if (ip === "::" || ip.startsWith("0.")) return "stands for all addresses";
  if (ip.startsWith("169.254.") || /^fe[89ab]/i.test(ip)) return "is link-local";
  if (/^(22[4-9]|2[345]\d)\./.test(ip) || /^ff/i.test(ip)) return "is not a unicast address";
  return null;
}
