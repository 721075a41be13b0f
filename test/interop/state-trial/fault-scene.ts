import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { Network } from "../../process/faults/network.ts";
import { BINARY, Node, type Place } from "../../process/processes.ts";
import { postgresSettings } from "../../process/stores.ts";
import { LEASE_MS, type Victim } from "../attach-trial/faults.ts";
import type { Pod, Service } from "../attach-trial/pod.ts";
import { STATE_FLAGS, StateTrial } from "./state-trial.ts";
import { HOT_KEYS } from "./step-load.ts";

/** Three pods, and one that joins. */
const PLACES = 4;
/** Milliseconds of the two steps that a fault interrupts. */
const SLOW_STEP_MS = 1_500;

/** A process that has just begun the step of an alarm, and the step of a message. */
export interface BusyVictim extends Victim {
  readonly keys: readonly [alarm: string, message: string];
}

/** Three pods in network namespaces, on a PostgreSQL server of their own. */
export class FaultScene implements AsyncDisposable {
  private constructor(
    readonly trial: StateTrial,
    readonly network: Network,
    readonly postgres: PostgresServer,
    private readonly newNode: (place: Place) => Node,
    private readonly resources: AsyncDisposableStack,
  ) {}

  /** `command`: the driver's. Returns when all pods work. */
  static async start(command: readonly string[]): Promise<FaultScene> {
    const resources = new AsyncDisposableStack();
    try {
      const postgres = resources.use(await PostgresServer.start());
      const network = resources.use(await Network.make(PLACES));
      const relay = resources.use(await TcpProxy.before(postgres.host, network.storeAddress));
      const folder = await mkdtemp(join(tmpdir(), "hedgerow-pods-"));
      resources.defer(() => rm(folder, { recursive: true, force: true }));
      const flags = [...STATE_FLAGS, "--lease", `${LEASE_MS}ms`];
      const { env } = postgresSettings(relay.host);
      const newNode = (place: Place) => new Node(folder, place, flags, BINARY, env);
      const trial = resources.use(new StateTrial(command));
      const scene = new FaultScene(trial, network, postgres, newNode, resources);
      await Promise.all([scene.addPod(), scene.addPod(), scene.addPod()]);
      await trial.watched();
      await scene.recovered();
      return scene;
    } catch (error) {
      await resources.disposeAsync();
      throw error;
    }
  }

  /** Returns when its service is attached. */
  async addPod(): Promise<Pod> {
    const { trial } = this;
    const isFree = ({ peer }: Place) => trial.nodes.every(({ address }) => address !== peer);
    const pod = trial.addNode(this.newNode(this.network.places.find(isFree) as Place));
    await trial.addService(pod);
    return pod;
  }

  addService(pod: Pod): Promise<Service> {
    return this.trial.addService(pod);
  }

  /** The number of the process's node in the network. */
  numberOf({ pod }: Service): number {
    return this.network.places.findIndex(({ peer }) => peer === pod.node.address);
  }

  /** Waits until each process gets a reply from each hot key. */
  async recovered(): Promise<void> {
    const { trial } = this;
    await Promise.all(
      trial.serving.flatMap((sender) =>
        HOT_KEYS.map((key) => trial.untilReplied(sender, key, { verb: "read" })),
      ),
    );
  }

  /** Begins two slow steps at the leader's pod, or at another. Takes any pod if those own no keys, as after a crash loop. */
  victim(role: "leader" | "follower"): Promise<BusyVictim> {
    const { trial } = this;
    return trial.until("a process runs two steps", async () => {
      const leader = await trial.leader();
      const wanted = trial.nodes.filter((node) => (node === leader) === (role === "leader"));
      const alarm = (await trial.newKeyAt(wanted)) ?? trial.newKey();
      const { pod } = await trial.untilReplied(trial.serving[0] as Service, alarm, {
        verb: "read",
      });
      const message = await trial.newKeyAt([pod.node]);
      return message === null ? null : await this.#beginSteps(alarm, message);
    });
  }

  /** Returns null if the keys have different owners, or the message's step has ended already. */
  async #beginSteps(alarm: string, message: string): Promise<BusyVictim | null> {
    const { trial } = this;
    await trial.untilReplied(trial.serving[0] as Service, alarm, {
      verb: "set",
      nextWaitMs: SLOW_STEP_MS,
    });
    const service = await trial.until(`the alarm of ${alarm} rings`, () => {
      const run = trial.runs.find((each) => each.key === alarm && each.message === undefined);
      return trial.serviceOf(run?.id ?? "");
    });
    // The sender is at another pod, so it outlives the fault, and its result is checked.
    const sender = trial.serving.find(({ pod }) => pod !== service.pod) as Service;
    let hasEnded = false;
    void trial.calls
      .send(sender, message, { verb: "set", waitMs: SLOW_STEP_MS })
      .then(() => (hasEnded = true));
    const hasBegun = () => service.events.some((each) => "key" in each && each.key === message);
    await trial.until(`the step of ${message} begins`, () => hasBegun() || hasEnded);
    const replaced = () =>
      trial.until(`another process has ${message}`, async () => {
        const owner = await trial.untilReplied(sender, message, { verb: "write" });
        return owner === service ? null : owner;
      });
    return hasEnded ? null : { service, replaced, keys: [alarm, message] };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }
}
