import { join } from "node:path";
import { $ } from "bun";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { PgBouncer } from "../../kit/postgres/pooler.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { BINARY, freePlaces, Node, type Place } from "../../process/processes.ts";
import type { Pod, Service } from "../attach-trial/pod.ts";
import { type Line, parseLine } from "../ledger-trial/checks.ts";
import { PREFIX } from "../ledger-trial/drivers.ts";
import { PodGroup } from "../state-trial/pod-group.ts";
import {
  type InboxHistory,
  inboxViolations,
  type QueuedCall,
} from "../../kit/histories/inbox-checks.ts";
import type { NodeChange } from "./control-node.ts";
import { INBOX_FUNCTION, TEAM_ROLE, TEAM_SETUP, TeamDatabase } from "./team-database.ts";

export const SERVICE_FILE = join(import.meta.dir, "service.mjs");
const CONTROL_NODE = join(import.meta.dir, "control-node.ts");
const FLAGS = ["--attach", "--shards", "31", "--state-prefix", PREFIX];
const DRAINER_LINES = /(no longer )?draining the inbox/g;

export interface PodOptions {
  /** The service's command. Default: that of service.mjs. */
  readonly command?: readonly string[];
  /** The node's binary. Default: today's. */
  readonly binary?: string;
  /** Runs control-node.ts with this change, in place of a binary. */
  readonly change?: NodeChange;
  readonly place?: Place;
}

/** A call in the operator's list. */
export interface ListedCall {
  readonly id: string;
  readonly key: string;
  readonly message: string;
  readonly phase: string;
}

export function serviceOf({ services }: Pod): Service {
  return services.at(-1) as Service;
}

/** A PostgreSQL server with an inbox and a team's table, and the pods that use it. All end with the test. */
export class InboxScene {
  readonly group = new PodGroup();
  /** The length of a node's log at its last restart. */
  readonly #logStarts = new Map<Node, number>();
  readonly #removed = new Set<string>();

  private constructor(
    readonly postgres: PostgresServer,
    readonly team: TeamDatabase,
    private readonly folder: string,
    private readonly flags: readonly string[],
  ) {
    atEnd(() => team[Symbol.asyncDispose]());
    atEnd(() => this.group[Symbol.asyncDispose]());
  }

  /**
   * Starts no pod. With `isPooled`, nodes and team connect through PgBouncer. The binary `creator` creates the nodes' tables,
   * and `inboxCreator` the inbox.
   */
  static async start({
    lease = "3s",
    isPooled = false,
    creator = BINARY,
    inboxCreator = BINARY,
  } = {}): Promise<InboxScene> {
    const postgres = await PostgresServer.start();
    atEnd(() => postgres[Symbol.asyncDispose]());
    const pooling = { users: ["postgres", TEAM_ROLE], settings: { server_login_retry: "1" } };
    const pooler = isPooled ? await PgBouncer.start(postgres, pooling) : null;
    atEnd(() => pooler?.[Symbol.asyncDispose]());
    const { url, host } = pooler ?? postgres;
    const store = ["--store", `${url}?schema=hedgerow`];
    await postgres.sql(await $`${creator} schema print ${store}`.text());
    await postgres.sql(
      await $`${inboxCreator} schema inbox ${PREFIX} ${INBOX_FUNCTION} ${store}`.text(),
    );
    await postgres.sql(TEAM_SETUP);
    const flags = [...FLAGS, ...store, "--lease", lease];
    return new InboxScene(postgres, new TeamDatabase(host), await temporaryFolder(), flags);
  }

  /** Returns when the new pod owns keys. */
  async addPod(options: PodOptions = {}): Promise<Pod> {
    const { command = ["node", SERVICE_FILE], binary = BINARY, change } = options;
    const { folder, flags, group } = this;
    const place = options.place ?? (freePlaces(1)[0] as Place);
    const node =
      change === undefined
        ? new Node(folder, place, flags, binary)
        : new Node(folder, { ...place, within: [process.execPath] }, flags, CONTROL_NODE, {
            TEST_CHANGE: change,
          });
    const pod = group.addPod(node, command);
    await group.addService(pod);
    await this.untilOwnsKeys(pod);
    return pod;
  }

  restartNode({ node }: Pod): void {
    this.#logStarts.set(node, node.stderr.length);
    node.start();
  }

  async untilOwnsKeys(pod: Pod): Promise<void> {
    await this.group.until(`${pod.name} owns keys`, async () =>
      (await this.#ownersSeenBy(pod)).includes(pod),
    );
  }

  /** Waits until the other pods own all keys. It does not call this pod, which may be paused. */
  async untilReplaced(pod: Pod): Promise<void> {
    const other = this.group.pods.find((each) => each !== pod && each.node.running) as Pod;
    await this.group.until(`${pod.name} has lost its keys`, async () => {
      const owners = await this.#ownersSeenBy(other);
      return owners.length > 0 && !owners.includes(pod);
    });
  }

  /** Waits until the log of exactly one node says that it drains. The log of `paused` does not count. */
  drainer(paused?: Pod): Promise<Pod> {
    const drains = ({ node }: Pod): boolean => {
      const lines = node.stderr.slice(this.#logStarts.get(node)).match(DRAINER_LINES);
      return node.running && lines?.at(-1) === "draining the inbox";
    };
    return this.group.until("one node drains", () => {
      const drainers = this.group.pods.filter((pod) => pod !== paused && drains(pod));
      return drainers.length === 1 ? drainers[0] : null;
    });
  }

  /** How often service.mjs has started the handlers of these calls. */
  countRuns(calls: readonly QueuedCall[]): number {
    const labels = new Set(calls.map(({ label }) => label));
    const events = this.group.services.flatMap((service) => service.events);
    return events.filter((each) => each.event === "handled" && labels.has(each.id)).length;
  }

  /** The number of calls that can run without an operator. It only paces the tests: the checks do not read the inbox's table. */
  async countWaiting(): Promise<number> {
    const [row] = await this.postgres.sql(`SELECT count(*) FROM hedgerow.logtable_inbox
      WHERE NOT rejected AND key NOT IN (SELECT key FROM hedgerow.logtable_inbox WHERE stopped)`);
    return Number(row?.count);
  }

  /** Waits until at most `rest` calls wait. Only a lack of progress fails the wait, so a busy machine does not. */
  async untilDrained(rest = 0): Promise<void> {
    let waiting = await this.countWaiting();
    while (waiting > rest) {
      const before = waiting;
      await Bun.sleep(200);
      await this.group.until(`fewer than ${before} calls wait`, async () => {
        waiting = await this.countWaiting();
        return waiting < before;
      });
    }
  }

  /** Runs an operator's command at the pod's node. None of these calls of one key may have an effect afterwards. */
  async remove(
    how: "discard" | "erasure",
    calls: readonly QueuedCall[],
    { node }: Pod,
  ): Promise<void> {
    const { key } = calls[0] as QueuedCall;
    const words = how === "discard" ? ["inbox", "discard", key, "--all"] : ["actor", "erase", key];
    await $`${BINARY} ${words} --server ${node.url}`.quiet();
    for (const { label } of calls) this.#removed.add(label);
  }

  /** The operator's list of all calls. */
  async listCalls(): Promise<ListedCall[]> {
    const { url, headers } = this.group.nodes.at(-1) as Node;
    const calls: ListedCall[] = [];
    let after: string | undefined;
    do {
      const response = await fetch(`${url}/hedgerow.v1.InboxService/ListQueuedCalls`, {
        method: "POST",
        headers: { "content-type": "application/json", ...headers },
        body: JSON.stringify({ after }),
      });
      if (!response.ok) throw new Error(`ListQueuedCalls: ${await response.text()}`);
      const page = (await response.json()) as { calls?: ListedCall[]; next?: string };
      calls.push(...(page.calls ?? []));
      after = page.next;
    } while (after);
    return calls;
  }

  /**
   * Waits for all calls that can run, and returns the history with the broken promises. End all writers first.
   * The checks skip the lines for which `isForeign` holds.
   */
  async finish(
    isForeign: (line: Line) => boolean = () => false,
  ): Promise<InboxHistory & { violations: string[] }> {
    await this.untilDrained();
    const states = await this.group.readStates<{ lines: string[] }>(PREFIX);
    const labelsOf = (lines: string[]): string[] =>
      lines.map(parseLine).flatMap((line) => (isForeign(line) ? [] : [line.subject]));
    const history: InboxHistory = {
      calls: this.team.calls,
      committed: await this.team.readLabels(),
      ledgers: new Map([...states].map(([key, { lines }]) => [key, labelsOf(lines)])),
      listed: new Set((await this.listCalls()).map(({ message }) => JSON.parse(message).args[0])),
      removed: this.#removed,
    };
    return { ...history, violations: inboxViolations(history) };
  }

  async #ownersSeenBy({ node }: Pod): Promise<Pod[]> {
    const answer = await node.call("Shards", {});
    const shards = answer.ok ? JSON.stringify(answer.value) : "";
    return this.group.pods.filter((pod) => shards.includes(`"${pod.node.address}"`));
  }
}
