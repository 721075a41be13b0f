import { type Finding, locate, type Source } from "./sources.ts";

// Concatenated, since this file is also checked.
const LEFT_FOR_LATER = new RegExp(
  `\\b(${["TO" + "DO", "FIX" + "ME", "X".repeat(3)].join("|")})\\b`,
);

export function leftForLater(sources: readonly Source[]): Finding[] {
  return matches(sources, LEFT_FOR_LATER, "leaves something for later: do it or drop it");
}

const MACHINE_PATH = /(?<![\w./}])\/(work|root|tmp|home\/\w+)\b/;

export function machinePaths(sources: readonly Source[]): Finding[] {
  return matches(sources, MACHINE_PATH, "names a path of one machine: ask the system or an option");
}

const RETRY_FLAG = /--retry\b(?!-)/;
/** As the option of a test, or as a setting in bunfig.toml. The options of Spanner's client are null or objects. */
const RETRY_OPTION = /[{,]\s*retry\s*(:(?!\s*(null|\{))|[,}])|^retry\s*=/m;

/** A test that passes at its second attempt hides what the first attempt found. */
export function retries(sources: readonly Source[]): Finding[] {
  const problem =
    "runs failed tests again: repeat only inconclusive runs, by test/kit/real-time.ts";
  return [RETRY_FLAG, RETRY_OPTION].flatMap((pattern) => matches(sources, pattern, problem));
}

function matches(sources: readonly Source[], pattern: RegExp, problem: string): Finding[] {
  return sources
    .filter((source) => pattern.test(source.text))
    .map((source) => ({ path: locate(source, pattern), problem }));
}

interface Manifest {
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

/** Dependencies that are neither pinned to one version, nor links to a folder of the repository. */
export function looseVersions(manifest: Manifest): string[] {
  const { dependencies, optionalDependencies, devDependencies } = manifest;
  return Object.entries({ ...dependencies, ...optionalDependencies, ...devDependencies })
    .filter(([, version]) => !/^\d+\.\d+\.\d+(-[\w.]+)?$/.test(version))
    .filter(([, version]) => !version.startsWith("link:./"))
    .map(([name, version]) => `${name}@${version}`);
}
