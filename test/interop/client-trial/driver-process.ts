import { TcpProxy } from "../../kit/tcp-proxy.ts";
import type { DriverEvent } from "./checks.ts";
import { Driver } from "./driver.ts";

/** Starts a proxy before each host:port. */
export async function proxiesBefore(
  hosts: readonly string[],
  resources: AsyncDisposableStack,
): Promise<TcpProxy[]> {
  const proxies: TcpProxy[] = [];
  for (const host of hosts) proxies.push(resources.use(await TcpProxy.before(host)));
  return proxies;
}

/** A driver of DRIVER.md. */
export class DriverProcess extends Driver<DriverEvent> {
  readonly key = `trial/${this.name}`;

  /** Token of the lock, while the driver has reported no loss. */
  get token(): string | null {
    const last = this.events.findLast(({ event }) => event === "held" || event === "lost");
    return last?.event === "held" ? last.token : null;
  }

  /** Starts the driver's lock, schedule, puts and watches. */
  compete(): void {
    this.send({ method: "Compete" });
  }
}
