// The generators of each language, for `bun run generate` and `bun run check generated`.
import { join } from "node:path";
import { root } from "./bun.ts";

export interface Generator {
  /** Folders of the generated code, relative to the repository. */
  readonly folders: readonly string[];
  /** Program that must be on the PATH, with the way to install it. */
  readonly needs?: { readonly program: string; readonly fix: string };
  /** Commands that write `folders` below `output`. They run in the repository's root. */
  commands(output: string): string[][];
}

function bufCommand(template: string, output: string): string[] {
  const buf = join(root, "node_modules/.bin/buf");
  return [buf, "generate", "--clean", "--template", template, "--output", output];
}

export const GENERATORS: Readonly<Record<string, Generator>> = {
  typescript: {
    folders: ["src/gen", "clients/node/lib", "lib"],
    commands: (output) => [
      bufCommand("buf.gen.yaml", output),
      [process.execPath, "scripts/generate-package.ts", output],
    ],
  },
  go: {
    folders: ["clients/go/hedgerowv1"],
    needs: { program: "go", fix: "install Go" },
    commands: (output) => [bufCommand("clients/go/buf.gen.yaml", output)],
  },
  python: {
    folders: ["clients/python/src/hedgerow/_gen"],
    needs: { program: "python3", fix: "install Python 3.15 or later" },
    commands: (output) => [
      [process.execPath, "scripts/python.ts"],
      bufCommand("clients/python/buf.gen.yaml", output),
    ],
  },
};

/** One line about the program that the generator lacks; null if the generator can run. */
export function missingProgram({ needs }: Generator): string | null {
  if (needs === undefined || Bun.which(needs.program) !== null) return null;
  return `${needs.program} is missing: ${needs.fix}, or name only the other languages`;
}
