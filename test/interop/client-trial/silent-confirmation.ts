// The race in which a node falls silent between a grant and its first renewal.
import { TIMED } from "../../kit/real-time.ts";
import type { TcpProxy } from "../../kit/tcp-proxy.ts";
import { type FailedWait, lateWaits } from "./checks.ts";
import type { DriverProcess } from "./driver-process.ts";
import type { Scene } from "./races.ts";

/** Over an eighth of the drivers' leases, so a renewal must confirm the grant. Below the timeout of its request. */
const GRANT_DELAY_MS = 7_000;
/** A client's first request for the claim times out 2 s before the wait ends. The delayed grant must arrive before that. */
const WAIT_LIMIT_MS = 11_000;
/** Time for the driver's pipes, and in an untimed run for a busy machine. A client that awaits its release needs over 10 s. */
const MARGIN_MS = TIMED ? 250 : 5_000;

async function waitAtSilentNode(
  scene: Scene,
  driver: DriverProcess,
  method: "Lock" | "Permit",
  end: FailedWait["end"],
): Promise<void> {
  const proxy = driver.proxies[0] as TcpProxy;
  const name = `silent-${method}-${end}`;
  // Node ends a connection after 10 s without a byte, which must not happen before the grant arrives.
  await driver.call("Get", { key: "any", limit: "0" });
  const grant = proxy.loseReplyTo(name);
  const call =
    end === "timeout"
      ? driver.call(method, { name }, WAIT_LIMIT_MS)
      : driver.call(method, { name }, 10 * WAIT_LIMIT_MS, AbortSignal.timeout(WAIT_LIMIT_MS));
  await Promise.race([grant.passed, call]);
  await Bun.sleep(GRANT_DELAY_MS);
  let isSilent = false;
  void proxy.nextRequest(name).then(() => {
    proxy.blackHole();
    isSilent = true;
  });
  grant.release();
  const answer = await call;
  if (answer.ok) scene.violations.push(`${name} is held without a renewal`);
  else if (answer.code === "internal") scene.violations.push(answer.message);
  else if (!isSilent) scene.leak(`${name} has ended before its first renewal: ${answer.message}`);
  for (const late of lateWaits(driver.failedWaits, MARGIN_MS)) scene.leak(late);
}

/** Waits for a lock and a permit end by their timeout and by a cancellation, each in a driver of its own. */
export async function silentConfirmation(scene: Scene): Promise<void> {
  const waits: (() => Promise<void>)[] = [];
  for (const method of ["Lock", "Permit"] as const) {
    for (const end of ["timeout", "cancellation"] as const) {
      const driver = await scene.startDriver(scene.leader);
      waits.push(() => waitAtSilentNode(scene, driver, method, end));
    }
  }
  await Promise.all(waits.map((wait) => wait()));
}
