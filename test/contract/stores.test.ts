import { contract } from "./contract.ts";
import { memoryWorld, sqliteWorld } from "./worlds.ts";

contract("memory", memoryWorld);
contract("memory without the table's order", () =>
  memoryWorld({ hasTableOrder: false, versionsPerKey: "one" }),
);
contract("memory with one timestamp a commit", () =>
  memoryWorld({ hasTableOrder: true, versionsPerKey: "rising-ids" }),
);
contract("SQLite", sqliteWorld);
