import { expect, test } from "bun:test";
import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

const root = join(import.meta.dir, "../../..");
/** The options that `bun init` writes, without types of browsers. */
const OPTIONS = {
  lib: ["ESNext"],
  target: "ESNext",
  module: "Preserve",
  moduleResolution: "bundler",
  moduleDetection: "force",
  types: ["bun"],
  allowImportingTsExtensions: true,
  verbatimModuleSyntax: true,
  strict: true,
  skipLibCheck: true,
  noEmit: true,
};

/** The programs of the docs that use the library. */
async function documentedPrograms(): Promise<string[]> {
  const pages = await Array.fromAsync(new Bun.Glob("docs/**/*.md").scan(root));
  const texts = await Promise.all(
    ["README.md", ...pages].map((page) => Bun.file(join(root, page)).text()),
  );
  const programs = texts.flatMap((text) => [...text.matchAll(/^```ts\n(.*?)^```/gms)]);
  return programs.flatMap(([, program = ""]) => (program.startsWith("import") ? [program] : []));
}

test("a project created by `bun init` passes the type check with the library and the programs of the docs, also with the types of browsers", async () => {
  const folder = await mkdtemp(join(tmpdir(), "hedgerow-types-"));
  try {
    await mkdir(join(folder, "node_modules/@types"), { recursive: true });
    await symlink(root, join(folder, "node_modules/hedgerow"));
    await symlink(join(root, "clients/node"), join(folder, "node_modules/hedgerow-client"));
    await symlink(join(root, "node_modules/@types/bun"), join(folder, "node_modules/@types/bun"));
    await writeFile(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions: OPTIONS }));
    const check = async (program: string) => {
      await writeFile(join(folder, "index.ts"), `import { Hedgerow } from "hedgerow";\n${program}`);
      const words = [process.execPath, "check", "--no-script"];
      const child = Bun.spawn(words, { cwd: folder, stdout: "pipe", stderr: "pipe" });
      const texts = [new Response(child.stdout).text(), new Response(child.stderr).text()];
      return { code: await child.exited, said: (await Promise.all(texts)).join("") };
    };
    const wrong = await check("export const node: number = await Hedgerow.start();\n");
    expect(wrong.code).not.toBe(0); // the check works
    const { code, said } = await check("export const node = await Hedgerow.start();\n");
    expect([code, said]).toEqual([0, expect.stringContaining("No type errors")]);
    const programs = await documentedPrograms();
    expect(programs.length).toBeGreaterThan(10);
    await Promise.all(programs.map((text, i) => writeFile(join(folder, `docs-${i}.ts`), text)));
    expect((await check("")).said).toContain("No type errors");
    const compilerOptions = { ...OPTIONS, lib: ["ESNext", "DOM"] };
    await writeFile(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions }));
    expect((await check("")).said).toContain("No type errors");
  } finally {
    await rm(folder, { recursive: true });
  }
});
