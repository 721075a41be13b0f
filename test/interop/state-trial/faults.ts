import type { Prng } from "../../simulation/world/prng.ts";
import { ATTACH_FAULTS, LEASE_MS } from "../attach-trial/faults.ts";
import type { BusyVictim, FaultScene } from "./fault-scene.ts";

/** Acts on the victim, its pod or the database, and ends its own effect. */
type StateFault = (scene: FaultScene, victim: BusyVictim, prng: Prng) => Promise<void>;

/** The faults of attached processes, and those of the network and the database. */
export const STATE_FAULTS: Readonly<Record<string, StateFault>> = {
  ...ATTACH_FAULTS,

  async "the node is split from its peers"(scene, { service }) {
    const { network, trial } = scene;
    const { address } = service.pod.node;
    const other = trial.nodes.find((node) => node.address !== address);
    network.split([scene.numberOf(service)]);
    await trial.until("a peer misses the node", async () => {
      const members = (await other?.status())?.members;
      return members?.every((each) => each.address !== address || each.state === "suspect");
    });
    await Bun.sleep(LEASE_MS);
    network.heal(scene.numberOf(service));
  },

  // The kernel delivers the node's statements after the next owner's.
  async "the node is cut off from the database"(scene, { service, replaced }) {
    scene.network.cut(scene.numberOf(service), "store");
    await replaced();
    scene.network.heal(scene.numberOf(service));
  },

  async "the database crashes and restarts"({ postgres }) {
    await postgres.stop("SIGQUIT");
    await postgres.restart();
  },

  async "the database stops for longer than a lease"({ postgres }) {
    await postgres.stop("SIGINT");
    await Bun.sleep(1.5 * LEASE_MS);
    await postgres.restart();
  },

  async "the leader steps down"({ trial }) {
    const leader = await trial.leader();
    await trial.until("another node leads", async () => {
      await leader.call("StepDown", {});
      return (await trial.leader()) !== leader;
    });
  },

  async "the states are written directly during their steps"({ trial }, { service, keys }) {
    const put = (key: string) => () => trial.calls.writeDirectly(service.pod.node, "Put", key);
    await Promise.all(keys.map((key) => trial.until(`a put of ${key}`, put(key))));
  },
};
