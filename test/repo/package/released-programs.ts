// Programs that users wrote for older releases. They must compile against today's declarations.
import { expect } from "bun:test";
import {
  RELEASE_0BEBC475,
  RELEASE_32E72245,
  RELEASE_3CA1CB9,
  RELEASE_104A0BD9,
  RELEASE_57A2479A,
  RELEASE_91C23CB3,
  RELEASE_DD91C41B,
  RELEASE_FAB46E51,
  RELEASE_30618175,
  RELEASE_18001A7E6,
  type Release,
} from "../../kit/released.ts";

/** The folders in which releases have their declarations. */
const DECLARATIONS = ["src/gen/package", "lib", "clients/node/lib"];

/** Compiles only if today's library accepts all that a release accepted, and returns all that it returned. */
const SUBSTITUTION = `
import * as today from "hedgerow";
import * as todaysClient from "hedgerow/client";
import type * as released from "./index.js";
import type * as releasedClient from "./client.js";
import type { E as ReleasedCode } from "./released-errors.js";

declare const options: released.HedgerowOptions;
export const node: released.Hedgerow = await today.Hedgerow.start(options);
export const library: Omit<typeof released, "Hedgerow"> = today;
declare const clientOptions: releasedClient.ClientOptions;
export const client: releasedClient.HedgerowClient = todaysClient.createClient(clientOptions);
declare const code: ReleasedCode;
export const todaysCode: today.ErrorCode = code;
`;

/** The same for the functions of a release that has attached processes and test nodes. */
const CLIENT_SUBSTITUTION = `
import * as client from "hedgerow/client";
import * as testing from "hedgerow/testing";
import type * as releasedClient from "./client.js";
import type * as releasedTesting from "./testing.js";

export const connect: typeof releasedClient.connect = client.connect;
export const attach: typeof releasedClient.attach = client.attach;
export const testNodes: typeof releasedTesting = testing;
`;

/** Members that steps have gained up to 0.8.0. An older program that builds a `KeyStep` of its own must add these. */
const NEW_STEP_MEMBERS = `
interface KeyStep<Node> { readonly time: Date; setAlarmAt(time: Date): void; alarmTimeOf(name: string): Date | null }
`;

/** The same for clusters and the handles of actors. Since 0.8.0 no interface may gain a required member. */
const NEW_ACTOR_MEMBERS = `
interface Cluster { listActors: import("hedgerow").Cluster["listActors"] }
interface ActorKey<State, Methods> { findState: import("hedgerow").ActorHandle<State, {}>["findState"] }
`;

/** Programs and the files that they import, by path. */
export function releasedPrograms(): Record<string, string> {
  const examples = [
    ...examplesOf(RELEASE_3CA1CB9, ["README.md"], 4),
    ...examplesOf(RELEASE_104A0BD9, ["README.md", ...RELEASE_104A0BD9.files("docs")], 20),
    ...examplesOf(RELEASE_57A2479A, ["README.md", ...RELEASE_57A2479A.files("docs")], 28),
    ...examplesOf(RELEASE_91C23CB3, ["README.md", ...RELEASE_91C23CB3.files("docs")], 15),
    ...examplesOf(RELEASE_DD91C41B, ["README.md", ...RELEASE_DD91C41B.files("docs")], 15),
  ];
  return {
    ...programsOf(RELEASE_32E72245, 14),
    ...programsOf(RELEASE_0BEBC475, 15),
    ...programsOf(RELEASE_FAB46E51, 19),
    ...programsOf(RELEASE_30618175, 20),
    ...programsOf(RELEASE_18001A7E6, 20),
    "vitest.d.ts": 'declare module "vitest" { export * from "bun:test"; }',
    ...Object.fromEntries(examples.map((text, i) => [`released/example-${i}.ts`, text])),
    ...substitutionOf(RELEASE_104A0BD9, "errors.d.ts", {
      "errors.d.ts":
        'export { type ErrorCode as E, HedgerowError as H, type LeaderHint as L, type LostRecords as a } from "hedgerow";',
    }),
    ...clusterSubstitutionOf(RELEASE_57A2479A),
    ...clusterSubstitutionOf(RELEASE_91C23CB3),
    [`${RELEASE_91C23CB3.name}/testing.d.ts`]: declarationsOf(RELEASE_91C23CB3, "testing.d.ts"),
    [`${RELEASE_91C23CB3.name}/client-substitution.ts`]: CLIENT_SUBSTITUTION,
    ...packageSubstitutionOf(RELEASE_DD91C41B, { library: NEW_STEP_MEMBERS }),
    ...packageSubstitutionOf(RELEASE_32E72245, {
      library: NEW_STEP_MEMBERS + NEW_ACTOR_MEMBERS,
      client: NEW_ACTOR_MEMBERS,
    }),
    ...packageSubstitutionOf(RELEASE_0BEBC475),
    ...packageSubstitutionOf(RELEASE_FAB46E51),
    ...packageSubstitutionOf(RELEASE_30618175),
    ...packageSubstitutionOf(RELEASE_18001A7E6),
  };
}

/**
 * Programs that use all names of a release, and its declarations. Errors may get new codes, so `withTodaysCodes` replaces
 * the file `errors`, which declares them.
 */
function substitutionOf(
  release: Release,
  errors: string,
  withTodaysCodes: Record<string, string>,
): Record<string, string> {
  const library = declarationsOf(release, "index.d.ts");
  const client = declarationsOf(release, "client.d.ts");
  const files = {
    "names.ts": reexports(library, "hedgerow"),
    "client-names.ts": reexports(client, "hedgerow/client"),
    "substitution.ts": SUBSTITUTION,
    "index.d.ts": library,
    "client.d.ts": client,
    "released-errors.d.ts": declarationsOf(release, errors),
    ...withTodaysCodes,
  };
  return Object.fromEntries(
    Object.entries(files).map(([name, text]) => [`${release.name}/${name}`, text]),
  );
}

/** The same for a release that declares its errors in cluster.d.ts. */
function clusterSubstitutionOf(release: Release): Record<string, string> {
  return substitutionOf(release, "cluster.d.ts", {
    "cluster.d.ts": declarationsWithTodaysCodes(release, "cluster.d.ts"),
  });
}

/** The same for a release whose library and client each declare the errors. `library` and `client` extend its declarations. */
function packageSubstitutionOf(
  release: Release,
  { library = "", client = "" } = {},
): Record<string, string> {
  return substitutionOf(release, "index.d.ts", {
    "released-errors.d.ts": `${declarationsOf(release, "index.d.ts")}export type E = ErrorCode;`,
    "index.d.ts": declarationsWithTodaysCodes(release, "index.d.ts") + library,
    "client.d.ts": declarationsWithTodaysCodes(release, "client.d.ts") + client,
    "testing.d.ts": declarationsOf(release, "testing.d.ts"),
    "client-substitution.ts": CLIENT_SUBSTITUTION,
  });
}

function declarationsWithTodaysCodes(release: Release, file: string): string {
  return declarationsOf(release, file).replace(
    /^type ErrorCode = .*/m,
    'type ErrorCode = import("hedgerow").ErrorCode;',
  );
}

/** Leaves out private members, since classes that have some are never equal to a copy. */
function declarationsOf(release: Release, file: string): string {
  const paths = DECLARATIONS.map((folder) => `${folder}/${file}`);
  return release
    .text(paths.find((path) => release.files(path).includes(path)) ?? file)
    .replace(/^ *(#private;|private (?!constructor).*)\n/gm, "");
}

function examplesOf(release: Release, pages: readonly string[], count: number): string[] {
  const blocks = pages.flatMap((page) => [
    ...release.text(page).matchAll(/```ts\n(import .*?)```/gs),
  ]);
  expect(blocks).toHaveLength(count);
  return blocks.map(([, text = ""]) => text);
}

/** The programs of a release that keeps them in examples/. They keep their paths, since some import others. */
function programsOf(release: Release, count: number): Record<string, string> {
  const paths = release.files("examples").filter((path) => path.endsWith(".ts"));
  expect(paths).toHaveLength(count);
  // Bun and bundlers find a module without its ending. The project's `nodenext` needs one.
  const textOf = (path: string) => release.text(path).replace(/(from "\.\/[\w-]+)"/g, '$1.js"');
  return Object.fromEntries(paths.map((path) => [`${release.name}/${path}`, textOf(path)]));
}

/** A program that imports each name that the declarations export. */
function reexports(declarations: string, from: string): string {
  const lists = Array.from(
    declarations.matchAll(/^export (?:type )?\{(.*?)\}/gm),
    ([, list]) => list,
  );
  const names = lists.join(",").replace(/[\w$]+ as /g, "");
  expect(names.split(",").length).toBeGreaterThan(40);
  return `export type { ${names} } from "${from}";`;
}
