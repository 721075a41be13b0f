import { expect, test } from "bun:test";
import { LeaderDirectory } from "../../../src/leader/directory.ts";

test("a hint counts only while no other cluster's node is at its address", () => {
  const foreign = new Set<string>();
  const directory = new LeaderDirectory((address) => foreign.has(address));
  const first = { address: "a:1", token: 1, released: false };
  directory.learn(first);
  expect(directory.leader).toEqual(first);
  foreign.add("a:1");
  expect([directory.leader, directory.newest]).toEqual([null, null]);
  const next = { address: "b:1", token: 2, released: false };
  directory.learn(next);
  expect(directory.leader).toEqual(next);
});

test("a Go leader's successor that becomes a member only after its announcement ends Go's term", () => {
  const members = new Set<string>();
  const directory = new LeaderDirectory(undefined, (address) => members.has(address));
  directory.learnGoTerm({ writer: "go:1", token: 1 });
  directory.learn({ address: "a:1", token: 2, released: false });
  expect(directory.goLeader).toBe("go:1");
  members.add("a:1");
  expect(directory.goLeader).toBeNull();
});

test("with hedge's protocol a Go leader counts, even if its token is smaller than its predecessor's", () => {
  const directory = new LeaderDirectory(undefined, (address) => address === "own:1", true);
  directory.learn({ address: "own:1", token: 5, released: true });
  directory.learnGoTerm({ writer: "go:1", token: 4 });
  expect(directory.leader).toEqual({ address: "go:1", token: 4, released: false });
  expect(directory.unreachedGoLeader).toBeNull();
  directory.learnGoTerm({ writer: "an id of spindle", token: 3 });
  expect([directory.leader, directory.unreachedGoLeader]).toEqual([null, "an id of spindle"]);
  directory.learnGoTerm({ writer: "go:1", token: 4 });
  const next = { address: "own:1", token: 6, released: false };
  directory.learn(next);
  expect(directory.leader).toEqual(next);
});

test("an own term counts as released only if another address has held its token", () => {
  const own = { address: "own:1", token: 5, released: false };
  const leaderAfter = (address: string) => {
    const directory = new LeaderDirectory();
    directory.learn({ ...own, address });
    directory.learnOwnTerm(own);
    return directory.leader;
  };
  expect([leaderAfter("own:1"), leaderAfter("other:1")]).toEqual([own, null]);
});
