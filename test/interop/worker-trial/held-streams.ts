// Promises 18 and 33 for a worker that no stream reaches while its step's key moves.
import type { TcpProxy } from "../../kit/tcp-proxy.ts";
import { serviceEventsOf } from "../attach-trial/checks.ts";
import type { Service } from "../attach-trial/pod.ts";
import { findWay } from "./busy-step.ts";
import { LEASE_MS, type WorkerScene } from "./worker-scene.ts";

/** Breaks the worker's stream, and holds back the responses of all later ones. The home sees each as open. */
function holdStreams(proxy: TcpProxy): Disposable & { readonly count: number } {
  let next = proxy.loseReplyTo("WatchAttachment");
  let isOver = false;
  const held = {
    count: 0,
    [Symbol.dispose]() {
      isOver = true;
      next.release();
    },
  };
  void (async () => {
    for (await next.passed; !isOver; await next.passed) {
      held.count++;
      next = proxy.loseReplyTo("WatchAttachment");
    }
  })();
  proxy.breakAll();
  return held;
}

/** Pauses the owner of a step in this worker, and holds back the worker's streams. Returns the broken promises. */
export async function pauseOwnerBehindHeldStreams(
  scene: WorkerScene,
  worker: Service,
): Promise<string[]> {
  const { trial, balanced } = scene;
  const { owner, sender, newKey } = await findWay(scene, worker);
  const key = await newKey();
  const runs = () => trial.runs.filter((run) => run.key === key);
  const earlier = new Set(runs().map(({ id }) => id));
  void trial.calls.send(sender, key, { verb: "read", waitMs: 3 * LEASE_MS, awaitsSignal: true });
  const step = await trial.until("the step begins", () =>
    runs().find(({ id }) => !earlier.has(id)),
  );
  earlier.add(step.id);
  {
    using streams = holdStreams(worker.proxy);
    await trial.until("the proxy holds a stream", () => streams.count > 0);
    owner.signal("SIGSTOP");
    await balanced.avoid(owner);
    sender.proxy.breakAll(); // its connections may lead to the paused node
    await trial.until("the key's next step begins", async () => {
      void trial.calls.send(sender, key, { verb: "read" });
      await Bun.sleep(200);
      return runs().some(({ id }) => !earlier.has(id));
    });
  }
  owner.signal("SIGCONT");
  await balanced.useWhenReady(owner);
  await scene.recovered(); // the worker has printed later events
  const nextAt = Math.min(...runs().flatMap(({ id, at }) => (earlier.has(id) ? [] : at)));
  const signal = serviceEventsOf(worker, "signaled").find(({ id }) => id === step.id);
  if (signal !== undefined && signal.at <= nextAt) return [];
  return [`18 no signal: ${step.id} had it at ${signal?.at}, and ${key} went on at ${nextAt}`];
}
