import { TcpProxy } from "../../kit/tcp-proxy.ts";
import type { Answer } from "../../process/processes.ts";
import type { DriverEvent, FailedWait } from "./checks.ts";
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
  /** Without the waits during which the driver was paused. */
  readonly failedWaits: FailedWait[] = [];
  /** Time of the last SIGCONT; infinite during a pause. */
  #pausedUntil = 0;

  /** Token of the lock, while the driver has reported no loss. */
  get token(): string | null {
    const last = this.events.findLast(({ event }) => event === "held" || event === "lost");
    return last?.event === "held" ? last.token : null;
  }

  override async call<T>(
    method: string,
    request: object,
    timeoutMs?: number | null,
    cancel?: AbortSignal,
  ): Promise<Answer<T>> {
    const sentAt = performance.now();
    let canceledAt = Infinity;
    cancel?.addEventListener("abort", () => (canceledAt = performance.now()));
    const answer = await super.call<T>(method, request, timeoutMs, cancel);
    // After `claim_lost` the wait had succeeded.
    const isFailedWait = "name" in request && !answer.ok && answer.code !== "claim_lost";
    if (isFailedWait && this.#pausedUntil < sentAt) {
      const timeoutAt = sentAt + (timeoutMs ?? Infinity);
      this.failedWaits.push({
        name: `the wait for ${request.name}`,
        end: canceledAt < timeoutAt ? "cancellation" : "timeout",
        lateMs: performance.now() - Math.min(canceledAt, timeoutAt),
      });
    }
    return answer;
  }

  override signal(signal: NodeJS.Signals): void {
    if (signal === "SIGSTOP") this.#pausedUntil = Infinity;
    if (signal === "SIGCONT") this.#pausedUntil = performance.now();
    super.signal(signal);
  }

  /** Starts the driver's lock, schedule, puts and watches. */
  compete(): void {
    this.send({ method: "Compete" });
  }
}
