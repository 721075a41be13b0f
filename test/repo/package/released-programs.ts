import { expect } from "bun:test";
import { LAST_RELEASE } from "../../kit/released.ts";

/** The programs of the last release's manual, which must compile against today's declarations, by path. */
export function releasedPrograms(): Record<string, string> {
  const paths = LAST_RELEASE.files("examples").filter((path) => path.endsWith(".ts"));
  expect(paths).toHaveLength(20);
  // Bun and bundlers find a module without its ending. The project's `nodenext` needs one.
  const textOf = (path: string) =>
    LAST_RELEASE.text(path).replace(/(from "\.\/[\w-]+)"/g, '$1.js"');
  return {
    // They keep their paths, since some import others.
    ...Object.fromEntries(paths.map((path) => [`released/${path}`, textOf(path)])),
    "vitest.d.ts": 'declare module "vitest" { export * from "bun:test"; }',
  };
}
