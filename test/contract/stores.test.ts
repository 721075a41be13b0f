import { contract } from "./contract.ts";
import { memoryWorld, sqliteWorld } from "./worlds.ts";

contract("memory", memoryWorld);
contract("memory with one version of a key in a commit", () =>
  memoryWorld({ versionsPerKey: "one" }),
);
contract("memory with one timestamp a commit", () => memoryWorld({ versionsPerKey: "rising-ids" }));
contract("SQLite", sqliteWorld);
