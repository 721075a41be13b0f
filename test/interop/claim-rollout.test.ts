// A client whose claims are renewed in groups, behind one address, while all nodes change their release.
import { expect, test } from "bun:test";
import { connect } from "../../src/client/node.ts";
import { LAST_RELEASE } from "../kit/released.ts";
import { BINARY } from "../process/processes.ts";
import { BalancedCluster } from "./balanced-cluster.ts";

const NAMES = Array.from({ length: 100 }, (_, i) => `customer-${i}`);
const LEASE_SECONDS = 20;
const OLDER = await LAST_RELEASE.binary();

test.each([
  ["a rollback to the last release", BINARY, OLDER],
  ["an update from the last release", OLDER, BINARY],
])(
  "%s loses none of a client's 200 locks and permits",
  async (_, before, after) => {
    await using nodes = await BalancedCluster.start({
      binary: before,
      lease: `${LEASE_SECONDS / 2}s`,
    });
    await using holder = connect(nodes.url);
    await using rival = connect(nodes.url);
    const claimsOf = (client: typeof holder) =>
      NAMES.flatMap((name) => [
        client.lock(name, { leaseMs: LEASE_SECONDS * 1_000 }),
        client.semaphore(name, 1),
      ]);
    const held = await Promise.all(claimsOf(holder).map((claim) => claim.acquire()));

    await nodes.rollOut({ binary: after });
    await Bun.sleep((LEASE_SECONDS + 5) * 1_000); // a claim that the new nodes do not renew has expired by now

    expect(held.filter(({ signal }) => signal.aborted).map(({ signal }) => signal.reason)).toEqual(
      [],
    );
    const refusals = claimsOf(rival).map((claim) => claim.tryAcquire().catch(({ code }) => code));
    expect(new Set(await Promise.all(refusals))).toEqual(new Set(["taken"]));
    await Promise.all(held.map((claim) => claim.release()));
  },
  300_000,
);
