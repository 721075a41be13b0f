// Ports for the programs that tests start. They lie below the kernel's ephemeral ports, which any outgoing connection
// may take before the program listens. A process reserves a block of ports by listening at the block's first port.

import { randomInt } from "node:crypto";

const FIRST_PORT = 11_000;
const BLOCKS = 90;
const BLOCK_PORTS = 100;
/** The tests that used older blocks are over. */
const MAX_RESERVED_BLOCKS = 5;

const reservations: Bun.TCPSocketListener[] = [];
let unused: number[] = [];

/** Returns a free port of 127.0.0.1, which no other test gets. */
export function freePort(): number {
  return freePortRange(1);
}

export function freePorts(count: number): number[] {
  return Array.from({ length: count }, freePort);
}

/** Returns the first of `count` successive free ports. */
export function freePortRange(count: number): number {
  if (count >= BLOCK_PORTS) throw new Error(`${count} ports do not fit in a block: ask for fewer`);
  for (;;) {
    if (unused.length < count) unused = reserveBlock();
    const ports = unused.splice(-count);
    if (ports.every(isFree)) return ports[0] as number;
  }
}

function isFree(port: number): boolean {
  using listener = tryListen(port);
  return listener !== null;
}

function reserveBlock(): number[] {
  const offset = randomInt(BLOCKS); // without a seed, since test processes must differ
  for (let i = 0; i < BLOCKS; i++) {
    const first = FIRST_PORT + ((offset + i) % BLOCKS) * BLOCK_PORTS;
    const reservation = tryListen(first);
    if (reservation === null) continue;
    reservation.unref();
    if (reservations.push(reservation) > MAX_RESERVED_BLOCKS) reservations.shift()?.stop(true);
    return Array.from({ length: BLOCK_PORTS - 1 }, (_, index) => first + 1 + index);
  }
  throw new Error("all ports for tests are reserved: run fewer test processes at once");
}

/** Returns null if the port is in use. */
function tryListen(port: number): Bun.TCPSocketListener | null {
  try {
    return Bun.listen({ hostname: "127.0.0.1", port, exclusive: true, socket: { data() {} } });
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "EADDRINUSE") return null;
    throw error;
  }
}
