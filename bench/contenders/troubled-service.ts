// The service in trouble of `bench neighbors`. Its arguments are its role, its token, the number of callers, and the nodes' URLs.
import { attach, connect } from "../../src/client/node.ts";

const [, , role, token, count, ...urls] = process.argv as [string, string, string, ...string[]];
/** The callers begin over this time, which is their timeout. */
const RAMP_MS = 10_000;
/** A client sends at most 1,024 such calls at once. */
const CLIENTS = 21;
/** Milliseconds from a crashing worker's first step to its end. */
const CRASH_AFTER_MS = 100;

async function callForever(): Promise<void> {
  const clients = Array.from({ length: CLIENTS }, (_, n) =>
    connect(urls[n % urls.length] as string, { token, timeoutMs: RAMP_MS }),
  );
  const call = async (n: number): Promise<void> => {
    // Each call is expected to fail, and its caller makes the next at once.
    for (;;) await clients[n % clients.length]?.sendToOwner(`orders/${n}`, "0").catch(() => {});
  };
  const beganAt = performance.now();
  for (let n = 0; n < Number(count); n++) {
    const waitMs = beganAt + (n / Number(count)) * RAMP_MS - performance.now();
    if (waitMs > 5) await Bun.sleep(waitMs);
    void call(n);
  }
}

function fail(): Promise<never> {
  if (role === "crashes") setTimeout(() => process.kill(process.pid, "SIGKILL"), CRASH_AFTER_MS);
  return new Promise(() => {});
}

if (role === "callers") await callForever();
else {
  const keyStates = { "orders/": { initial: {}, onMessage: fail, onAlarm: fail } };
  await attach(urls[0] as string, { token, keyStates });
}
