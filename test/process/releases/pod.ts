// Applications on today's library or the last release's, each in a process of its own.
import { join } from "node:path";
import type { HedgerowOptions } from "../../../src/index.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { freePort } from "../../kit/ports.ts";
import { until } from "../../kit/wait.ts";
import { type ClusterStore, POSTGRES, SQLITE, type StoreKind } from "../stores.ts";
import { type Release, LAST_RELEASE } from "../../kit/released.ts";
import type { PodActions, PodEvent, PodMessage, PodRequest } from "./pod-program.ts";

const PROGRAM = join(import.meta.dir, "pod-program.ts");
const PACKAGES = join(import.meta.dir, "../../../node_modules");
const CURRENT_LIBRARY = join(import.meta.dir, "../../../src/index.ts");

/** The last release, on each store that needs no emulator. */
export const UPGRADES = [POSTGRES, SQLITE].map((kind) => ({ release: LAST_RELEASE, kind }));

/** Each order in which two versions follow each other: an update, and a rollback. */
export const DIRECTIONS = [
  ["released", "current"],
  ["current", "released"],
] as const;

export type Version = "released" | "current";
type PodOptions = Pick<HedgerowOptions, "shards" | "store"> & {
  readonly lease?: string | undefined;
  /** Whether the pod has handlers for the states under `carts/`. */
  readonly hasCarts?: boolean;
  /** Version of those states. Its `migrate` adds the item "migrated". */
  readonly cartVersion?: number;
  /** Gives the pod handlers for the states under `reminders/`, and says how their named alarm ends. */
  readonly reminders?: "fire" | "fail";
};

/** A running pod-program.ts. It is killed when the test is over. */
export class Pod {
  readonly events: PodEvent[] = [];
  address = "";
  /** The node's warnings and errors so far. */
  stderr = "";
  readonly #child: Bun.Subprocess<"ignore", "ignore", "pipe">;
  readonly #started = Promise.withResolvers<void>();
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>();
  #lastId = 0;

  constructor(
    readonly version: Version,
    command: string[],
    cwd: string,
    env: ClusterStore["env"],
  ) {
    this.#child = Bun.spawn(command, {
      cwd,
      env: { ...process.env, NODE_PATH: PACKAGES, ...env },
      stdio: ["ignore", "ignore", "pipe"],
      ipc: (message: PodMessage) => this.#receive(message),
    });
    atEnd(() => this.kill());
    void this.#failCallsAtExit();
  }

  get pid(): number {
    return this.#child.pid;
  }

  /** Resolves when the node has started. Rejects with the process's stderr if it ends before. */
  async ready(): Promise<void> {
    await this.#started.promise;
    this.address = (await this.call("status")).node;
  }

  /** Rejects with an error that has the `code` of the pod's error. */
  call<Action extends keyof PodActions>(
    action: Action,
    ...parameters: Parameters<PodActions[Action]>
  ): Promise<Awaited<ReturnType<PodActions[Action]>>> {
    const request: PodRequest = { id: ++this.#lastId, action, parameters };
    const call = Promise.withResolvers<unknown>();
    this.#child.send(request);
    this.#calls.set(request.id, call);
    return call.promise as Promise<Awaited<ReturnType<PodActions[Action]>>>;
  }

  /** Resolves when the calls in progress have ended. */
  async finishCalls(): Promise<void> {
    await Promise.allSettled(this.#calls.values().map(({ promise }) => promise));
  }

  /** Stops the node, and then ends the process. */
  async stop(): Promise<void> {
    await this.call("stop");
    await this.kill();
  }

  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.exited;
  }

  #receive(message: PodMessage): void {
    if (message === "started") this.#started.resolve();
    else if ("kind" in message) this.events.push(message);
    else {
      const call = this.#calls.get(message.id);
      this.#calls.delete(message.id);
      if ("code" in message) call?.reject(Object.assign(new Error(message.message), message));
      else call?.resolve(message.result);
    }
  }

  async #failCallsAtExit(): Promise<void> {
    for await (const text of this.#child.stderr.pipeThrough(new TextDecoderStream()))
      this.stderr += text;
    const error = new Error(`the ${this.version} pod has ended:\n${this.stderr}`);
    for (const waiting of [this.#started, ...this.#calls.values()]) waiting.reject(error);
  }
}

export type StartPod = (version: Version, options: PodOptions) => Promise<Pod>;

/** Makes a database, which is removed when the test is over. Returns a function that starts pods on it. */
export async function podsOn(kind: StoreKind, release: Release): Promise<StartPod> {
  const store = await kind.make();
  atEnd(() => store[Symbol.asyncDispose]());
  return podStarter(store.env, release);
}

/**
 * Returns a function that starts pods with these environment variables. Released pods run `release`. Their default lease
 * outlasts a stall. With `lease: undefined` a pod takes the lease of its cluster.
 */
export async function podStarter(
  env: ClusterStore["env"],
  release = LAST_RELEASE,
): Promise<StartPod> {
  const folder = await temporaryFolder();
  const released = await release.library();
  return async (version, options) => {
    const library = version === "released" ? released : CURRENT_LIBRARY;
    // With port 0, older releases choose a port long before they listen, and another socket can take it.
    const address = `127.0.0.1:${freePort()}`;
    const command = [
      process.execPath,
      PROGRAM,
      library,
      JSON.stringify({ address, lease: "60s", ...options }),
    ];
    const pod = new Pod(version, command, folder, env);
    await pod.ready();
    return pod;
  };
}

/** Waits until these pods, and no others, are one cluster. Returns its leader. */
export function leaderOf(pods: readonly Pod[]): Promise<Pod> {
  const addresses = pods.map(({ address }) => address).sort();
  return until(`a cluster of ${addresses}`, async () => {
    const seen = await Promise.all(pods.map((pod) => pod.call("status")));
    const leader = pods.find((_, i) => seen[i]?.isLeader);
    const agree = seen.every(
      (status) =>
        status.leader === leader?.address &&
        Bun.deepEquals(status.members.map(({ address }) => address).sort(), addresses),
    );
    return agree ? leader : undefined;
  });
}

/** Runs of the schedule on these pods. */
export function runsOf(...pods: Pick<Pod, "events">[]): Extract<PodEvent, { kind: "run" }>[] {
  return pods.flatMap(({ events }) => events.filter((event) => event.kind === "run"));
}

/** The history of a key, without the fields that older releases lack. */
export async function versionsOf(pod: Pod, key: string) {
  const history = await pod.call("history", key);
  return history.map(({ id, value, leader, timestamp }) => ({ id, value, leader, timestamp }));
}
