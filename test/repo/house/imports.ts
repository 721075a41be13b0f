import { posix } from "node:path";
import { type Finding, importsOf, type Source } from "./sources.ts";

/** Folders and files of src, from low to high. Each imports only lower ones and itself. */
const RANKS: readonly (readonly string[])[] = [
  ["errors.ts", "gen", "hashing"],
  ["limits.ts"],
  ["runtime"],
  ["observe"],
  ["concurrency"],
  ["api"],
  ["portable"],
  ["rpc"],
  ["store"],
  ["tls"],
  ["peers"],
  ["lease"],
  ["leader"],
  ["members"],
  ["keys"],
  ["messaging", "topics"],
  ["claims/locks"],
  ["claims/permits"],
  ["claims/admin"],
  ["owners"],
  ["router"],
  ["schedules"],
  ["spill"],
  ["attach"],
  ["actors"],
  ["actors/workers"],
  ["node"],
  ["http", "hedge-peers"],
  ["client"],
  ["open-node.ts"],
  ["hedgerow.ts", "testing", "socket-io", "launcher"],
  ["sidecar"],
  ["cli"],
  ["index.ts", "process.ts"],
  ["main.ts"],
];

/** The highest part that nodes and clients share. The parts between it and `client` are the server. */
const HIGHEST_SHARED = "rpc";

/** The names of this repository's own packages. They lead to built files, which stand above all of src. */
const OWN_PACKAGE = /^(hedgerow(-client)?($|\/)|#)/;

/** Packages that only one folder may know. */
const OWNERS: Readonly<Record<string, string>> = {
  "@google-cloud/spanner": "src/store/spanner/",
  "@google-cloud/spanner-api": "src/store/spanner/",
  "socket.io-adapter": "src/socket-io/",
};

function rankOf(part: string): number {
  return RANKS.findIndex((parts) => parts.includes(part));
}

function isServer(part: string): boolean {
  return rankOf(part) > rankOf(HIGHEST_SHARED) && rankOf(part) < rankOf("client");
}

/** `src/lease/lease.ts` belongs to `lease`, `src/errors.ts` to itself. A subfolder with a rank is a part of its own. */
function partOf(path: string): string {
  const [, folder = "", subfolder] = path.split("/");
  return rankOf(`${folder}/${subfolder}`) < 0 ? folder : `${folder}/${subfolder}`;
}

/** Path of a relative import; null for a package. */
function resolved(from: string, specifier: string): string | null {
  return specifier.startsWith(".") ? posix.join(posix.dirname(from), specifier) : null;
}

/** Imports that point up or sideways, lead from the client into the server, or leave src, also by a package's name. */
export function wrongDirections(sources: readonly Source[]): Finding[] {
  const findings: Finding[] = [];
  for (const source of sources) {
    const own = partOf(source.path);
    const report = (problem: string) => findings.push({ path: source.path, problem });
    if (rankOf(own) < 0) report(`${own} has no rank: give it one in test/repo/house/imports.ts`);
    for (const specifier of importsOf(source)) {
      const target = OWN_PACKAGE.test(specifier) ? specifier : resolved(source.path, specifier);
      if (target === null || target === "package.json") continue;
      if (!target.startsWith("src/")) {
        report(`imports ${target}: use only files of src`);
      } else if (partOf(target) !== own && rankOf(partOf(target)) >= rankOf(own)) {
        report(`imports ${target}, which stands above it or beside it`);
      } else if (own === "client" && isServer(partOf(target))) {
        report(`imports ${target} of the server: move it to api/, portable/ or rpc/`);
      } else if (!/\.\w+$/.test(specifier)) {
        report(`imports ${specifier} without its file extension`);
      }
    }
  }
  return findings;
}

/** Built files in src: JavaScript, declarations, and anything in src/gen that is not the code of a protobuf file. */
export function builtFiles(paths: readonly string[]): string[] {
  return paths.filter((path) =>
    path.startsWith("src/gen/") ? !path.endsWith("_pb.ts") : /\.([cm]?js|d\.[cm]?ts)$/.test(path),
  );
}

/** Files that import each other in a ring, types included. */
export function cycles(sources: readonly Source[]): Finding[] {
  const targetsOf = (source: Source): string[] =>
    importsOf(source).flatMap((specifier) => resolved(source.path, specifier) ?? []);
  return ringsIn(new Map(sources.map((source) => [source.path, targetsOf(source)])));
}

/** `imports` has the paths that each file imports. */
export function ringsIn(imports: ReadonlyMap<string, readonly string[]>): Finding[] {
  const findings: Finding[] = [];
  const done = new Set<string>();
  const visit = (path: string, trail: readonly string[]): void => {
    const start = trail.indexOf(path);
    if (start >= 0) {
      findings.push({ path, problem: `a ring: ${[...trail.slice(start), path].join(" -> ")}` });
    } else if (!done.has(path)) {
      for (const next of imports.get(path) ?? []) visit(next, [...trail, path]);
      done.add(path);
    }
  };
  for (const path of imports.keys()) visit(path, []);
  return findings;
}

/** Packages imported elsewhere than in the folder that owns them. */
export function foreignPackages(sources: readonly Source[]): Finding[] {
  return sources.flatMap((source) =>
    importsOf(source).flatMap((specifier) => {
      const name = Object.keys(OWNERS).find(
        (owned) => specifier === owned || specifier.startsWith(`${owned}/`),
      );
      if (name === undefined || source.path.startsWith(OWNERS[name] as string)) return [];
      return { path: source.path, problem: `imports ${name}: only ${OWNERS[name]} may` };
    }),
  );
}
