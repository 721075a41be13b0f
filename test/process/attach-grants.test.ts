// Real nodes with --attach, and processes that make the raw calls and confirm only when the test says so.
import { expect, test } from "bun:test";
import { atEnd } from "../kit/at-end.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { serve, type ServedNode, startProcess } from "../kit/cli/serve-kit.ts";
import { LONG } from "../kit/long.ts";
import { until } from "../kit/wait.ts";
import { BINARY, callApi, UNPROTECTED_BINARY } from "./processes.ts";
import { POSTGRES, SPANNER, SQLITE, type StoreKind } from "./stores.ts";

const SHARDS = 31;
/** No granted time runs out during a test. */
const FLAGS = ["--attach", "--shards", `${SHARDS}`, "--lease", "120s"];
/** Longer than a node waits for its own work, or for other nodes at a stop. */
const HOLD_MS = 2_300;
const ALL_ROLES = { leads: true, owns: true };

interface Attached {
  readonly attachment: string;
  readonly leaderLock: string;
  readonly shardLockPrefix: string;
}

interface Grants {
  readonly leaderToken?: string;
  readonly shardTokens?: Readonly<Record<string, string>>;
}

/** Renews every 25 ms. While it withholds its confirmations, it lists lost grants as in use. */
class RawProcess {
  /** Tokens by shard, or "leader". */
  held = new Map<string, string>();
  #inUse = new Map<string, string>();
  #confirms = true;
  #isOver = false;

  private constructor(
    readonly node: ServedNode,
    private readonly attached: Attached,
    public roles: object,
  ) {}

  static async attach(node: ServedNode, roles: object = ALL_ROLES): Promise<RawProcess> {
    const answer = await callApi<Attached>(node.url, "Attach", { process: "raw" });
    if (!answer.ok) throw new Error(answer.message);
    const process = new RawProcess(node, answer.value, roles);
    const renewing = process.#renewAll();
    atEnd(() => {
      process.#isOver = true;
      return renewing;
    });
    return process;
  }

  /** The grants that the process uses, also those that it has lost. */
  get used(): string[] {
    return [...this.#inUse.keys()];
  }

  /** The grants that the process has lost, and still uses. */
  get lost(): string[] {
    return this.used.filter((what) => !this.held.has(what));
  }

  withholdConfirmations(): void {
    this.#confirms = false;
  }

  confirm(): void {
    this.#confirms = true;
  }

  async putWith(what: string, token = this.#inUse.get(what)): Promise<boolean> {
    const { leaderLock, shardLockPrefix } = this.attached;
    const fence = { name: what === "leader" ? leaderLock : shardLockPrefix + what, token };
    const response = await this.#post("Put", { key: "key", value: "value", fence });
    return response.ok;
  }

  async #renewAll(): Promise<void> {
    const { attachment } = this.attached;
    for (let [sequence, applied] = [1, 0]; !this.#isOver; sequence++) {
      if (this.#confirms) this.#inUse = new Map(this.held);
      const { leader: leaderToken, ...shardTokens } = Object.fromEntries(this.#inUse);
      const inUse = { leaderToken, shardTokens };
      const request = { attachment, sequence, applied, inUse, roles: this.roles };
      // Fails when the node has ended.
      const response = await this.#post("RenewAttachment", request).catch(() => null);
      if (response?.ok === true) {
        const { held = {} } = (await response.json()) as { held?: Grants };
        this.held = new Map(Object.entries(held.shardTokens ?? {}));
        if (held.leaderToken) this.held.set("leader", held.leaderToken);
        this.#inUse = new Map([...this.#inUse, ...this.held]);
        applied = sequence;
      }
      await Bun.sleep(25);
    }
  }

  #post(method: string, request: object): Promise<Response> {
    return fetch(`${this.node.url}/hedgerow.v1.HedgerowService/${method}`, {
      method: "POST",
      headers: {
        "content-type": "application/json",
        "hedgerow-attachment": this.attached.attachment,
      },
      body: JSON.stringify(request),
    });
  }
}

/** Starts a node whose process has everything, and withholds its confirmations. */
async function startFirst(store: StoreKind, program: readonly string[]) {
  const folder = await testFolder();
  const database = await store.make();
  atEnd(() => database[Symbol.asyncDispose]());
  const flags = [...database.flags, ...FLAGS];
  const startNode = () => serve(folder, flags, program, database.env);
  const first = await RawProcess.attach(await startNode());
  // Does not wait until the node is ready, since it knows no leader.
  const restartFirst = () => {
    const addresses = ["--peer-addr", first.node.peer, "--http-addr", "127.0.0.1:0"];
    const process = startProcess(["serve", ...addresses, ...flags], folder, database.env, program);
    return until("the node serves", () => process.stderr.includes("serving"));
  };
  await until("the process has everything", () => first.held.size === SHARDS + 1);
  first.withholdConfirmations();
  return { first, startNode, restartFirst };
}

interface Path {
  readonly name: string;
  /** Whether the next process is attached to the same node. */
  readonly isLocal?: true;
  readonly nextRoles: object;
  readonly begin: (first: RawProcess) => unknown;
}

const PATHS: readonly Path[] = [
  {
    name: "a stop",
    nextRoles: ALL_ROLES,
    begin: ({ node }) => node.process.child.kill("SIGTERM"),
  },
  {
    name: "a step-down",
    nextRoles: { leads: true },
    // Refused until the leader has heard of the other node's process.
    begin: ({ node }) =>
      until("the step-down", async () => (await callApi(node.url, "StepDown", {}, null)).ok),
  },
  { name: "a move", nextRoles: { owns: true }, begin: () => {} },
  {
    name: "a standby",
    isLocal: true,
    nextRoles: ALL_ROLES,
    begin: (first) => (first.roles = {}),
  },
];

async function begin(store: StoreKind, program: readonly string[], path: Path) {
  const { first, startNode } = await startFirst(store, program);
  const tokens = first.held;
  const next = await RawProcess.attach(
    path.isLocal ? first.node : await startNode(),
    path.nextRoles,
  );
  const begun = path.begin(first);
  // Shards also move without the path's cause, so the leadership is what counts if it moves.
  const isMoving = (what: string): boolean => what === "leader" || !("leads" in path.nextRoles);
  return { first, next, tokens, begun, isMoving };
}

for (const store of LONG ? [POSTGRES, SPANNER] : [SQLITE]) {
  store.describe(`grants on ${store.name}`, () => {
    test.each([...PATHS])("$name waits for the confirmation", async (path) => {
      const { first, next, tokens, begun, isMoving } = await begin(store, [BINARY], path);
      await until("the loss", () => first.lost.some(isMoving));
      await Bun.sleep(HOLD_MS);
      const { lost } = first;
      expect([...next.held.keys()]).toEqual([]);
      const written = await Promise.all(lost.map((what) => first.putWith(what)));
      expect(written).not.toContain(false);
      first.confirm();
      await until("the hand-over", () => lost.every((what) => next.held.has(what)));
      for (const what of lost) {
        expect(Number(next.held.get(what))).toBeGreaterThan(Number(tokens.get(what)));
      }
      const [what = ""] = lost;
      expect(await next.putWith(what, tokens.get(what))).toBe(false);
      await begun;
    });

    test.each([...PATHS])("control: in $name an unprotected node does not wait", async (path) => {
      const { first, next, begun, isMoving } = await begin(store, [UNPROTECTED_BINARY], path);
      // The first process may never see its loss, since an unprotected node can end between two renewals.
      await until("two processes use one grant", () =>
        first.used.some((what) => isMoving(what) && next.held.has(what)),
      );
      await begun;
    });

    test("a killed node that restarts at its address releases nothing of its process", async () => {
      const { first, startNode, restartFirst } = await startFirst(store, [BINARY]);
      const other = await startNode();
      first.node.process.child.kill("SIGKILL");
      await first.node.process.ended();
      await restartFirst();
      const next = await RawProcess.attach(other);
      await Bun.sleep(HOLD_MS);
      expect([...next.held.keys()]).toEqual([]);
    });
  });
}
