import { connect as connectPlain, type Socket } from "node:net";
import { connect as connectTls, TLSSocket } from "node:tls";
import { isAddress, isWildcard } from "../../runtime/hosts.ts";
import type { MemberStatus, StatusResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { resolvePeerAddress, splitAddress } from "../../node/address.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { failed, failedBy, passed, type Finding } from "../../observe/finding.ts";

/** Milliseconds for a connection, and for the response of a listener. */
const DIAL_TIMEOUT_MS = 1_000;

/** The member that has sent this status. A crashed predecessor may still be listed at its address. */
export function ownMemberOf(status: StatusResponse | null): MemberStatus | undefined {
  return status?.members
    .filter(({ name, address }) => address === status.node || name === status.node)
    .sort((a, b) => Number(b.incarnation - a.incarnation))[0];
}

export function nodeNameOf(status: StatusResponse): string {
  return ownMemberOf(status)?.name ?? status.node;
}

/** Checks the HTTP listener's port: free, or used by the node with the status `running`. */
export async function checkHttpPort(
  address: string,
  running: StatusResponse | null,
  clock: Clock,
): Promise<Finding> {
  if (running !== null)
    return passed("http port", `${address} is served by the node ${nodeNameOf(running)}`);
  return checkPort("http port", withHost(address), "--http-addr", clock);
}

/** Checks the gRPC listener's port: free, or used by the node with the status `running`. */
export async function checkGrpcPort(
  address: string,
  running: StatusResponse | null,
  clock: Clock,
): Promise<Finding> {
  const found = await checkPort("grpc port", withHost(address), "--grpc-addr", clock);
  if (found.ok || running === null) return found;
  return passed("grpc port", `${withHost(address)} is in use by the running node`);
}

/** Names all interfaces if the address has no host. */
function withHost(address: string): string {
  return address.startsWith(":") ? `0.0.0.0${address}` : address;
}

export async function checkPeerPort(
  given: string,
  running: StatusResponse | null,
  clock: Clock,
): Promise<Finding> {
  try {
    const { address } = await resolvePeerAddress(given);
    const own = ownMemberOf(running);
    if (own?.address === address) return passed("peer port", `${address} is served by ${own.name}`);
    return await checkPort("peer port", address, "--peer-addr", clock);
  } catch (error) {
    return failedBy("peer port", error);
  }
}

async function checkPort(
  check: string,
  address: string,
  flag: string,
  clock: Clock,
): Promise<Finding> {
  const { host, port } = splitAddress(address);
  try {
    Bun.listen({ hostname: host, port, socket: { data() {} } }).stop(true);
    return passed(check, `${address} is free`);
  } catch (error) {
    const code = error instanceof Error && "code" in error ? error.code : undefined;
    if (code !== "EADDRINUSE")
      return failed(check, `${address} cannot be bound`, `choose another ${flag}`);
    if (await isNode(isWildcard(host) ? "127.0.0.1" : host, port, clock))
      return passed(check, `${address} is served by a node`);
    const problem = `${address} is in use by another program`;
    return failed(check, problem, `stop it, or choose another ${flag}`);
  }
}

/** Checks whether each peer accepts connections. */
export async function checkPeers(peers: ReadonlySet<string>, clock: Clock): Promise<Finding[]> {
  if (peers.size === 0) return [passed("peers", "no other node is known")];
  return Promise.all([...peers].sort().map((peer) => checkPeer(peer, clock)));
}

async function checkPeer(peer: string, clock: Clock): Promise<Finding> {
  if (!isAddress(peer)) {
    const fix = "check the lock's row and --join";
    return failed("peer", `${peer} is not a node's address`, fix);
  }
  if (await takesConnections(peer, clock)) return passed("peer", `${peer} accepts connections`);
  const fix = "check that it runs, and that no firewall or network policy blocks its port";
  return failed("peer", `${peer} accepts no connections`, fix);
}

/** Whether something listens at the address, as seen from this machine. */
export async function takesConnections(address: string, clock: Clock): Promise<boolean> {
  const { host, port } = splitAddress(address);
  using operation = new Operation(clock, "dial", {}, DIAL_TIMEOUT_MS);
  try {
    const socket = Bun.connect({ hostname: host, port, socket: { data() {} } });
    void socket.then((late) => late.end()).catch(() => {}); // a timely failure ends the race, too
    await operation.race(socket);
    return true;
  } catch {
    return false;
  }
}

/** Whether a Hedgerow node listens at `address`, which may be any text. */
export async function isNodeAt(address: string, clock: Clock): Promise<boolean> {
  if (!isAddress(address)) return false;
  const { host, port } = splitAddress(address);
  return await isNode(host, port, clock);
}

/** Text in the certificates of peer listeners, and in all listeners' rejections. */
const NAME = "hedgerow";

/** Whether the listening program is a node. A node names itself to the callers that it rejects. */
async function isNode(host: string, port: number, clock: Clock): Promise<boolean> {
  const at = { host, port };
  const responses = await Promise.all([
    probeListener(connectPlain(at), "connect", clock),
    probeListener(connectTls({ ...at, rejectUnauthorized: false }), "secureConnect", clock),
  ]);
  return responses.some((answer) => answer.includes(NAME));
}

/** The names in the listener's certificate, and its response to an empty request. */
async function probeListener(socket: Socket, connected: string, clock: Clock): Promise<string> {
  using operation = new Operation(clock, "ask the listener", {}, DIAL_TIMEOUT_MS);
  let answer = "";
  const ended = new Promise<void>((resolve) => {
    socket.once(connected, () => {
      if (socket instanceof TLSSocket) answer += socket.getPeerCertificate().subjectaltname ?? "";
      socket.write("GET / HTTP/1.1\r\nhost: 127.0.0.1\r\nconnection: close\r\n\r\n");
    });
    socket.on("data", (chunk: Buffer) => {
      answer += chunk.toString("latin1");
      if (answer.includes(NAME)) resolve();
    });
    socket.on("error", () => resolve()); // the program uses another protocol
    socket.on("close", () => resolve());
  });
  await operation.race(ended).catch(() => {}); // uses the data received so far
  socket.destroy();
  return answer;
}
