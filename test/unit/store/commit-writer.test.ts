// PostgreSQL's `CommitWriter` on scripted connections, which decide when an abandoned commit has ended.
import { expect, mock, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import type { ConnectionLane } from "../../../src/store/postgres/connection/connection-lane.ts";
import { CommitWriter } from "../../../src/store/postgres/keys/commit-writer.ts";
import { qualifyTables } from "../../../src/store/postgres/schema/tables.ts";
import { entry } from "../../contract/world.ts";
import { commitOf } from "../../kit/append.ts";
import { expectCode } from "../../kit/errors.ts";

const LEADER = { name: "leader", token: 1 };
const LIMITS = { timeoutMs: 60_000 };
const CONDITIONAL = commitOf([entry("k", "2", "v")], { expected: [{ key: "k", id: "1" }] });

/** The first commit's connection breaks, and later commits are refused. The raise after it ends at `endRaise`. */
function start() {
  const raised = Promise.withResolvers<void>();
  let commits = 0;
  const write = async (what: string, _: unknown, __: string, values: readonly unknown[]) => {
    if (what === "commit") {
      if (commits++ === 0) throw new HedgerowError("outcome_unknown", "the connection broke");
      return [{ list: "commit", number: null, time: null }];
    }
    const former = Number(values[1]);
    if (former > 0) await raised.promise;
    return [{ token: former + 1 }];
  };
  const writer = new CommitWriter(
    { runtime: systemRuntime(), write } as unknown as ConnectionLane,
    qualifyTables({ lockTable: "locks", logTable: "log" }, null),
  );
  return { writer, endRaise: raised.resolve };
}

test.each([
  ["a direct commit", null, LEADER],
  ["a leader's commit", LEADER, null],
])(
  "while %s that was abandoned may still take effect, the other writer's commits carry no lookup",
  async (_, abandonedFence, otherFence) => {
    const { writer, endRaise } = start();
    const lookup = mock(() => ({ keys: ["k"], ids: [], locks: [] }));
    const options = { ...LIMITS, shortcuts: { lookup, parts: () => null } };
    await expectCode(writer.commit(CONDITIONAL, abandonedFence, LIMITS), "outcome_unknown");

    expect(await writer.commit(CONDITIONAL, otherFence, options)).toMatchObject({
      kind: "refused",
    });
    expect(lookup).not.toHaveBeenCalled();

    endRaise();
    await writer.settle("lookUp", () => LIMITS);
    await writer.commit(CONDITIONAL, otherFence, options);
    expect(lookup).toHaveBeenCalledTimes(1);
  },
);
