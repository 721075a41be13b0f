import { expect, test } from "bun:test";
import { temporaryFolder } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";

test("if several callers wait for a lock at one node, locks counts each, until it leaves", async () => {
  const store = `sqlite:${await temporaryFolder()}/hedgerow.db`;
  const options = { store, address: "127.0.0.1:0", ...STALL_PROOF };
  const leader = await start({ ...options, http: "127.0.0.1:0" });
  await until("the first node leads", () => leader.isLeader);
  const follower = await start(options);
  await until("the second node knows the leader", () => follower.leader !== null);
  const untilWaiting = (count: number) =>
    until(`${count} callers wait`, async () => {
      const { stdout } = await cli(["locks", "--json", "--server", leader.httpUrl ?? ""]);
      return JSON.parse(stdout).locks[0]?.waiting === count;
    });
  await using _ = await leader.lock("job").acquire();
  const callers = Array.from({ length: 5 }, () => new AbortController());
  const ends = Promise.allSettled(
    callers.map(({ signal }) => follower.lock("job").acquire({ signal })),
  );
  await untilWaiting(5);
  callers[3]?.abort();
  await untilWaiting(4);
  callers[0]?.abort(); // the caller in the leader's queue
  await untilWaiting(3);
  for (const caller of callers) caller.abort();
  await untilWaiting(0);
  expect((await ends).map(({ status }) => status)).toEqual(Array(5).fill("rejected"));
});
