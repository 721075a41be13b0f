import { expect, test } from "bun:test";
import { type Source, sourcesOf } from "./sources.ts";

const EXPORTED_TYPE = /^export (?:abstract )?(?:class|interface|type|enum) (\w+)/gm;

/** Names that several files may export, with those files. */
const SHARED_NAMES: Readonly<Record<string, readonly string[]>> = {
  // A public interface and the class that implements it.
  HeldLock: ["src/api/locks.ts", "src/claims/locks/held-lock.ts"],
  HeldPermit: ["src/api/locks.ts", "src/claims/permits/held-permit.ts"],
  MemberSharder: ["src/api/members.ts", "src/node/member-sharder.ts"],
  // The same role in the adapters of different databases.
  Connection: [
    "src/store/postgres/connection/connection.ts",
    "src/store/spanner/connection.ts",
    "src/store/sqlite/connection.ts",
  ],
  HeartbeatWriter: ["src/store/postgres/heartbeats.ts", "src/store/sqlite/heartbeats.ts"],
  Row: ["src/store/postgres/connection/connection.ts", "src/store/spanner/values.ts"],
};

/** Names of classes, interfaces and types that more than one file exports, with those files. */
function sharedNames(sources: readonly Source[]): Record<string, readonly string[]> {
  const paths = new Map<string, string[]>();
  for (const { path, text } of sources) {
    for (const [, name = ""] of text.matchAll(EXPORTED_TYPE)) {
      paths.set(name, [...(paths.get(name) ?? []), path]);
    }
  }
  return Object.fromEntries(paths.entries().filter(([, files]) => files.length > 1));
}

test("no two exported classes, interfaces or types share a name", async () => {
  expect(sharedNames(await sourcesOf("src"))).toEqual(SHARED_NAMES);
});

test("a name that two files export is found, a private one is not", () => {
  const sources = [
    { path: "src/a.ts", text: "export abstract class Claim {}\nexport type Term = number;\n" },
    { path: "src/b.ts", text: "export interface Claim {}\ninterface Term {}\n" },
  ];
  expect(sharedNames(sources)).toEqual({ Claim: ["src/a.ts", "src/b.ts"] });
});
