import { dlopen } from "bun:ffi";

const SOL_SOCKET = 1;
const SO_ACCEPTCONN = 30;
const IPPROTO_TCP = 6;
const TCP_NOTSENT_LOWAT = 25;
const INTERNET_FAMILIES = [2, 10];
/** Size of `sockaddr_storage`. */
const ADDRESS_BYTES = 128;
/** A new socket has the lowest free descriptor, so a search ends long before this one. */
const MAX_DESCRIPTOR = 2 ** 20;

const openLibc = () =>
  dlopen("libc.so.6", {
    getsockname: { args: ["i32", "ptr", "ptr"], returns: "i32" },
    getsockopt: { args: ["i32", "i32", "i32", "ptr", "ptr"], returns: "i32" },
    setsockopt: { args: ["i32", "i32", "i32", "ptr", "u32"], returns: "i32" },
  }).symbols;

let libc: ReturnType<typeof openLibc> | null = null;

/**
 * Limits the bytes that the kernel queues for a peer that does not read, on each connection that this process accepts at the
 * port. Linux would queue up to 4 MB each, which cgroup v2 charges to the container. Bytes in flight do not count, so a
 * distant peer keeps its throughput. Does nothing on other systems. Returns false if Linux has not taken the limit.
 */
export function limitUnsentBytes(port: number, bytes: number): boolean {
  if (process.platform !== "linux") return true;
  libc ??= openLibc();
  const value = Int32Array.of(bytes);
  // Bun does not expose a server's descriptor.
  for (let descriptor = 0; descriptor < MAX_DESCRIPTOR; descriptor++) {
    if (listeningPort(libc, descriptor) !== port) continue;
    return (
      libc.setsockopt(descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, value, value.byteLength) === 0
    );
  }
  return false;
}

/** null unless the descriptor is a listening TCP socket. */
function listeningPort(calls: ReturnType<typeof openLibc>, descriptor: number): number | null {
  const isListening = Int32Array.of(0);
  const length = Uint32Array.of(isListening.byteLength);
  calls.getsockopt(descriptor, SOL_SOCKET, SO_ACCEPTCONN, isListening, length);
  if (isListening[0] === 0) return null;
  const address = Buffer.alloc(ADDRESS_BYTES);
  calls.getsockname(descriptor, address, Uint32Array.of(ADDRESS_BYTES));
  return INTERNET_FAMILIES.includes(address.readUInt16LE(0)) ? address.readUInt16BE(2) : null;
}
