import { expect, setDefaultTimeout, test } from "bun:test";
import { countIdleCalls, IDLE_MS } from "./attach/idle-cluster.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "./timeout.ts";
import type { SimulatedNode } from "./world/cluster.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

test.each([1, 3])(
  "%i idle nodes with attached processes make exactly the store calls of library nodes",
  (nodes) => {
    const library = countIdleCalls({ seed: 1, nodes, service: "library" });
    expect(library["renew a session"]).toBeGreaterThan(0);
    expect(countIdleCalls({ seed: 1, nodes, service: "attached" })).toEqual(library);
  },
);

test("control: if an attached node reads one key in all that time, the counts differ", () => {
  const onIdle = ({ core, machine }: SimulatedNode) =>
    machine.schedule(IDLE_MS / 2, () => void core.log.get("key"));
  const library = countIdleCalls({ seed: 1, nodes: 1, service: "library" });
  const attached = countIdleCalls({ seed: 1, nodes: 1, service: "attached", onIdle });
  expect(attached).toEqual({ ...library, get: 1 });
});
