import { expect, setDefaultTimeout, test } from "bun:test";
import { PeerService } from "../../../src/gen/hedgerow/v1/peer_pb.ts";
import { hintToWire } from "../../../src/rpc/leader-hint.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { LifetimeStory } from "./lifetime-kit.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

test("a node hears of its takeover from another before the database responds: it still expires keys", () => {
  const story = new LifetimeStory();
  const { cluster, observer } = story;
  const [former, ...others] = story.leaderFirst();
  cluster.storeFaults.lateMs = (_, what) => (what === "acquire answer" ? 200 : 0);
  cluster.crash(former);
  story.until("the takeover is committed", 3 * LEASE_MS, () => observer.tokens.length === 2);
  const hint = { address: observer.holder ?? "", token: observer.tokens[1] ?? 0, released: false };
  const reader = others.find(({ address }) => address !== hint.address) ?? former;
  const peers = cluster.network.peersOf(reader.address, reader.machine);
  story.value(peers.unary(hint.address, PeerService.method.announce, { leader: hintToWire(hint) }));
  expect(cluster.leaders()).toEqual([]);

  story.put(story.settledLeader(), "key", "value", { ttl: 1_000 });
  story.until("the key expires", 2_000, () => story.history().at(-1) === "purged");
  expect(story.wrong).toEqual([]);
});
