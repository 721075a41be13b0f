import { expect, setDefaultTimeout, test } from "bun:test";
import type { MembersChange } from "../../../../src/api/members.ts";
import { LONG } from "../../../kit/long.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import type { SimulatedNode } from "../../world/cluster.ts";
import { LEASE_MS, Story } from "../world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const PODS = LONG ? 100 : 20;

/** Replaces pods like a Kubernetes rolling update: new pods become ready, then as many old pods stop at the same time. */
class RollingRestart {
  readonly story: Story;
  /** Running pods that a node removed from its list. */
  readonly lost: string[] = [];
  /** Longest time without a leader. */
  longestLeaderlessMs = 0;
  takeovers = 0;
  readonly #serving = new Set<string>();
  #born = 0;

  constructor(pods: number) {
    this.story = new Story({
      nodes: pods,
      configure: (address) => ({
        onMembersChanged: (change: MembersChange) => this.#note(address, change),
      }),
    });
    this.story.settledLeader(30_000);
    for (const { address } of this.story.cluster.nodes) this.#serving.add(address);
    this.#watchLeaders();
  }

  /** Replaces pods. In the control the old pods crash. */
  replace(old: readonly SimulatedNode[], end: "stop" | "crash" = "stop"): void {
    const { story } = this;
    const fresh = old.map(() => story.cluster.add(`10.1.0.${++this.#born}:8080`));
    story.until("the new pods are ready", 30_000, () => fresh.every(isReady));
    for (const { address } of fresh) this.#serving.add(address);
    for (const node of old) {
      this.#serving.delete(node.address);
      story.cluster[end](node);
    }
    story.until("the old pods have ended", 30_000, () =>
      old.every(({ machine }) => !machine.alive),
    );
  }

  get living(): SimulatedNode[] {
    return this.story.cluster.nodes.filter(({ machine }) => machine.alive);
  }

  #note(address: string, { left, joined }: MembersChange): void {
    const back = new Set(joined.map((member) => member.address));
    for (const member of left) {
      const isLost = this.#serving.has(member.address) && !back.has(member.address);
      if (isLost) this.lost.push(`${address} dropped ${member.address}`);
    }
  }

  #watchLeaders(): void {
    const { scheduler } = this.story.cluster;
    const check = scheduler.afterEach;
    let ledAt = scheduler.now;
    let leader: string | undefined;
    scheduler.afterEach = () => {
      check();
      const [leads] = this.story.cluster.leaders();
      if (leads !== undefined) ledAt = scheduler.now;
      if (leads !== undefined && leads.address !== leader) this.takeovers++;
      leader = leads?.address ?? leader;
      this.longestLeaderlessMs = Math.max(this.longestLeaderlessMs, scheduler.now - ledAt);
    };
  }
}

function isReady({ core, machine }: SimulatedNode): boolean {
  if (!machine.alive || !core.running) return false;
  return core.members().some(({ address }) => address === core.leader);
}

test.each([
  ["a quarter at a time", PODS / 4, 0],
  ["all at once", PODS, 0],
  ["a tenth at a time, with 1 % message loss", PODS / 10, 0.01],
])(
  `${PODS} pods are replaced %s: no member is lost, and a leader is missing for less than the lease`,
  (_, surge, loss) => {
    const rolling = new RollingRestart(PODS);
    const { story } = rolling;
    story.cluster.network.faults.loss = loss;
    const all = [...story.cluster.nodes];
    for (let i = 0; i < all.length; i += surge) rolling.replace(all.slice(i, i + surge));
    const { living } = rolling;
    expect(living.length).toBe(PODS);
    const isWhole = () => living.every(({ core }) => core.members().length === PODS);
    story.until("all nodes know exactly the new pods", 10_000, isWhole);
    story.pass(5_000);
    expect(isWhole()).toBe(true);
    expect(rolling.takeovers).toBeGreaterThan(0);
    expect(rolling.longestLeaderlessMs).toBeLessThan(LEASE_MS);
    expect(rolling.lost).toEqual([]);
    expect(story.violations).toEqual([]);
  },
);

test("control: if pods crash instead, a leader is missing for longer than the lease", () => {
  const rolling = new RollingRestart(12);
  const { story } = rolling;
  const all = [...story.cluster.nodes];
  rolling.replace(all, "crash");
  story.settledLeader();
  expect(rolling.longestLeaderlessMs).toBeGreaterThan(LEASE_MS);
});
