// Two directories, of which one reads the other's list through the wire format.
import { expect, test } from "bun:test";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import {
  checkListLimits,
  type WorkerDeclaration,
  serviceNameOf,
} from "../../../../src/actors/workers/list-limits.ts";
import { WorkerDirectory } from "../../../../src/actors/workers/worker-directory.ts";
import { type OwnGroup, signatureOf } from "../../../../src/actors/workers/worker-group.ts";
import { workerTiming } from "../../../../src/actors/workers/worker-timing.ts";
import { StateHandlerSchema } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import {
  type SyncWorkersRequest,
  SyncWorkersRequestSchema,
  type SyncWorkersResponse,
  SyncWorkersResponseSchema,
} from "../../../../src/gen/hedgerow/v1/workers_pb.ts";
import { Machine } from "../../../simulation/world/machine.ts";
import { Scheduler } from "../../../simulation/world/scheduler.ts";

const LEASE_MS = 5_000;

function groupOf(id: number, methods = 1_200, prefix = "wide/"): OwnGroup {
  const names = Array.from({ length: methods }, (_, i) => `m${i}w${id}`);
  return { handlers: [create(StateHandlerSchema, { prefix, methods: { names } })], ids: [id] };
}

class TwoNodes {
  readonly #scheduler = new Scheduler();
  groups: OwnGroup[] = [];
  /** Bytes of all responses of the home. */
  bytes = 0;
  home = this.directoryOf("home", 1);
  readonly reader = this.directoryOf("reader", 1);

  /** `isMixed`: the fields that 0.11.0 lacks are dropped in both directions. */
  constructor(private readonly isMixed = false) {}

  directoryOf(self: string, incarnation: number): WorkerDirectory {
    return new WorkerDirectory({
      ...{ self, incarnation, leaseMs: LEASE_MS, timing: workerTiming(LEASE_MS) },
      clock: new Machine(this.#scheduler),
      peers: {
        unary: (_: string, __: unknown, request: SyncWorkersRequest) => this.#read(request),
      } as never,
      stepLeases: { renew: () => undefined } as never,
      members: () => (self === "reader" ? [{ address: "home" } as never] : []),
      ownGroups: () => (self === "home" ? this.groups : []),
      onOwnerLost: () => {},
    });
  }

  /** Returns the bytes that the reader has got for the change. */
  change(groups: OwnGroup[]): number {
    this.groups = groups;
    this.bytes = 0;
    this.#scheduler.runUntil(this.#scheduler.now + LEASE_MS / 4);
    return this.bytes;
  }

  expectInSync(): void {
    const read = this.reader.groups.map(({ ids, signature }) => `${ids} ${signature}`);
    const listed = this.groups.map(({ ids, handlers }) => `${ids} ${signatureOf(handlers)}`);
    expect(read.toSorted()).toEqual(listed.toSorted());
  }

  async #read(given: SyncWorkersRequest): Promise<SyncWorkersResponse> {
    const request = create(SyncWorkersRequestSchema, { ...given, own: undefined });
    if (this.isMixed) request.keepsHandlers = false;
    const init = await this.home.route.handle(request, { timeoutMs: LEASE_MS });
    const bytes = toBinary(
      SyncWorkersResponseSchema,
      create(SyncWorkersResponseSchema, init as never),
    );
    this.bytes += bytes.length;
    const response = fromBinary(SyncWorkersResponseSchema, bytes);
    if (this.isMixed) for (const group of response.groups) group.number = 0;
    return response;
  }
}

test("among 300 workers with 1,200 methods of their own, a change costs about its own size, and leaves other prefixes alone", () => {
  const nodes = new TwoNodes();
  const all = [groupOf(0, 3, "shop/"), ...Array.from({ length: 299 }, (_, i) => groupOf(i + 1))];
  const eachBytes = nodes.change(all) / 299;
  const before = new Set(nodes.reader.groups);
  const shop = nodes.reader.workersOf("shop/");

  expect(nodes.change([...all, groupOf(300)])).toBeLessThan(1.5 * eachBytes);
  expect(nodes.reader.groups.filter((group) => !before.has(group)).length).toBe(1);
  expect(nodes.reader.workersOf("wide/").count).toBe(300);
  expect(nodes.change(all)).toBeLessThan(eachBytes / 2);
  expect(nodes.reader.workersOf("wide/").count).toBe(299);
  expect(nodes.reader.workersOf("shop/") === shop).toBe(true);
});

test.each([
  ["of today's release", false],
  ["of which one runs 0.11.0", true],
])("nodes %s agree while groups come, change, go and return, and after a restart", (_, isMixed) => {
  const nodes = new TwoNodes(isMixed);
  const [a, b, c] = [groupOf(1, 2), groupOf(2, 2), groupOf(3, 2)];
  for (const groups of [[a], [a, b], [{ ...a, ids: [1, 9] }, b], [b, c], [a, c], [], [c]]) {
    nodes.change(groups);
    nodes.expectInSync();
  }
  nodes.home.stop();
  nodes.home = nodes.directoryOf("home", 2);
  nodes.change([b, a]);
  nodes.expectInSync();
});

/** Attaches workers with 12 KiB of their own names until one is refused. Returns its error. */
function fill(attached: WorkerDeclaration[], service: string): unknown {
  for (;;) {
    const added = { service, signature: `${attached.length}`.padEnd(16 * 1024) };
    try {
      checkListLimits(added, attached);
    } catch (error) {
      return error;
    }
    attached.push(added);
  }
}

test.each([
  ["a scope", serviceNameOf("reports", ["wide/"]), "the scope reports"],
  ["a prefix without a scope", serviceNameOf(null, ["z/", "wide/"]), '"wide/"'],
])("the differing workers of %s have 512 KiB, and equal workers count once", (_, service, name) => {
  const attached: WorkerDeclaration[] = [];
  expect(fill(attached, service)).toMatchObject({
    code: "too_large",
    message: expect.stringContaining(name),
  });
  expect(attached).toHaveLength(42);
  expect(() => checkListLimits(attached[0] as WorkerDeclaration, attached)).not.toThrow();
});

test("many large services fill less than a call between nodes, and leave capacity for a small one", () => {
  const attached: WorkerDeclaration[] = [];
  const errors = Array.from({ length: 12 }, (_, i) => fill(attached, `service ${i}`));
  expect(errors.at(-1)).toMatchObject({ code: "overloaded" });
  expect(attached.length * 12).toBeLessThanOrEqual(3 * 1024);
  expect(() =>
    checkListLimits({ service: "shop", signature: "x".repeat(4_000) }, attached),
  ).not.toThrow();
});
