// Options of the sockets at which this process listens. Bun exposes neither the options nor a server's descriptor.
import { dlopen } from "bun:ffi";
import { readdirSync } from "node:fs";

const SOL_SOCKET = 1;
const SO_ACCEPTCONN = 30;
const SO_BINDTOIFINDEX = 62;
/** The index of no network interface. */
const NO_INTERFACE = 2 ** 31 - 1;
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
  for (let descriptor = 0; descriptor < MAX_DESCRIPTOR; descriptor++) {
    if (listeningPort(libc, descriptor) !== port) continue;
    return (
      libc.setsockopt(descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, value, value.byteLength) === 0
    );
  }
  return false;
}

/**
 * Makes the kernel refuse new connections to the port, while this process can still accept those that are established. It
 * binds the socket to an interface that does not exist. Returns false if nothing has changed: on other systems, before
 * Linux 5.7, or if the process listens at that port of several addresses.
 */
export function refuseNewConnections(port: number): boolean {
  if (process.platform !== "linux") return false;
  libc ??= openLibc();
  const calls = libc;
  const [descriptor, ...others] = openDescriptors().filter(
    (each) => listeningPort(calls, each) === port,
  );
  if (descriptor === undefined || others.length > 0) return false;
  const value = Int32Array.of(NO_INTERFACE);
  return calls.setsockopt(descriptor, SOL_SOCKET, SO_BINDTOIFINDEX, value, value.byteLength) === 0;
}

/** Empty if they cannot be listed, as when no descriptor is free. */
function openDescriptors(): number[] {
  try {
    return readdirSync("/proc/self/fd").map(Number);
  } catch {
    return [];
  }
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
