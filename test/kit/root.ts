import { describe } from "bun:test";

/** Runs a command with the first argument as /etc/hosts. */
export const WITH_HOSTS = [
  ...["unshare", "--mount", "--propagation", "private"],
  ...["sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"'],
];

/** Reason why tests that need root and these programs are skipped; null if they can run. */
export function missingTools(...programs: string[]): string | null {
  if (process.getuid?.() !== 0) return "it needs root";
  return missingPrograms(...programs);
}

/** Reason why tests that need these programs are skipped; null if they can run. */
export function missingPrograms(...programs: string[]): string | null {
  const missing = programs.filter((program) => Bun.which(program) === null);
  return missing.length === 0 ? null : `there is no ${missing.join(", no ")}`;
}

/** Runs the tests if nothing is missing. Otherwise one line on stderr says why they are skipped. */
export function describeUnless(missing: string | null, name: string, tests: () => void): void {
  if (missing !== null) process.stderr.write(`SKIPPED: ${name}: ${missing}\n`);
  describe.skipIf(missing !== null)(name, tests);
}
