// Random and damaged responses to the renewal of a group of claims.
import { expect } from "bun:test";
import { fromBinary } from "@bufbuild/protobuf";
import { claimRenewals } from "../../src/client/claims/claim-renewals.ts";
import type { Calls } from "../../src/client/transport/calls.ts";
import { RENEW_CLAIMS } from "../../src/rpc/client-services.ts";
import { hostileBytes } from "./kit/messages.ts";
import { rounds, test } from "./kit/rounds.ts";

const POSITIONS = [0, 1, 2];
const LEASE_MS = 10_000;

/** What the response means for each claim of a group. */
async function outcomesOf(response: Uint8Array): Promise<string[]> {
  const calls = { callInBatch: async () => response } as unknown as Calls;
  const claims = POSITIONS.map((position) => ({
    request: { locks: [{ name: `lock-${position}`, leaseMs: LEASE_MS, token: "1" }] },
  }));
  const call = { onlyAt: "http://node.test", timeoutMs: LEASE_MS / 2 };
  const outcomes = await claimRenewals(calls).send(claims, call);
  if (outcomes === "alone") return POSITIONS.map(() => "alone");
  return outcomes.map((each) => {
    if (typeof each === "number") return "renewed";
    return each === "alone" ? each : "failed";
  });
}

test("any response gives each claim one outcome, and renews only with a lease that does not except the claim", async () => {
  const seen = await rounds(300, async (prng) => {
    const response = hostileBytes(prng, RENEW_CLAIMS.output, {
      sendAlone: POSITIONS,
      failed: POSITIONS,
    });
    const outcomes = await outcomesOf(response);
    expect(outcomes).toHaveLength(POSITIONS.length);
    for (const position of POSITIONS.filter((each) => outcomes[each] === "renewed")) {
      const { lease, sendAlone, failed } = fromBinary(RENEW_CLAIMS.output, response);
      expect(lease).toBeDefined();
      expect([...sendAlone, ...failed]).not.toContain(position);
    }
    return outcomes;
  });
  expect(new Set(seen.flat())).toEqual(new Set(["renewed", "failed", "alone"]));
});
