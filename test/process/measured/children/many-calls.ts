// A process with a node, which makes many calls at once.
import { Failures, type Load, loadOf, serveParent } from "../../../unit/node/load-child.ts";

export interface Flood {
  readonly kind: "put" | "get" | "send";
  readonly calls: number;
  /** How many keys are written or read. */
  readonly keys: number;
}

export interface Outcome extends Load {
  readonly served: number;
  readonly failures: Record<string, number>;
}

await serveParent({ onSend: (data) => data }, async (node, { kind, calls, keys }: Flood) => {
  const call = {
    put: (i: number) => node.put(`key-${i % keys}`, `value ${i}`),
    get: (i: number) => node.get(`key-${i % keys}`),
    send: (i: number) => node.send(`message ${i}`),
  }[kind];
  const failures = new Failures();
  let served = 0;
  const load = await loadOf(() =>
    Promise.all(
      Array.from({ length: calls }, (_, i) => call(i).then(() => void served++, failures.add)),
    ),
  );
  return { ...load, served, failures: failures.counts } satisfies Outcome;
});
