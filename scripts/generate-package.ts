// Writes the package's files for compilers other than Bun's: `bun scripts/generate-package.ts [FOLDER]`. These are declarations,
// the client and the test helper as JavaScript, a module that tells Node's users to install Bun, and the command. The files are
// committed, because Bun runs no scripts of a package that it installs from a git URL.
import { chmod, mkdir, rm } from "node:fs/promises";
import { builtinModules } from "node:module";
import { dirname, join } from "node:path";
import type { BunPlugin } from "bun";
import { rollup } from "rollup";
import { dts } from "rollup-plugin-dts";

const root = join(import.meta.dir, "..");
const entries = {
  index: "src/index.ts",
  client: "src/client/index.ts",
  testing: "src/testing/index.ts",
};
const out = join(process.argv[2] ?? root, "src/gen/package");
const declarations = join(root, "dist/declarations");

const NEEDS_BUN =
  "hedgerow runs on Bun: install Bun by npm install -g bun, or use hedgerow/client, which runs everywhere";

/** Rejects imports of built-in modules. Browsers have none, and Bun would replace some of Node's without an error. */
const WITHOUT_BUILTINS: BunPlugin = {
  name: "without built-in modules",
  setup(builder) {
    const names = builtinModules.map((name) => name.replace(/^node:/, ""));
    builder.onResolve({ filter: new RegExp(`^(node:|bun:|(${names.join("|")})$)`) }, (found) => {
      throw new Error(`${found.importer} imports ${found.path}, which browsers lack`);
    });
  },
};

/** Replacements for functions that Node 20 or browsers lack. They change no global. */
const SHIMS = {
  define: {
    "Promise.withResolvers": "promiseWithResolvers",
    "Buffer.byteLength": "utf8Length",
    "Symbol.dispose": "disposeSymbol",
  },
  banner: `var disposeSymbol = Symbol.dispose ?? Symbol.for("Symbol.dispose");
function promiseWithResolvers() {
  let resolve, reject;
  const promise = new Promise((res, rej) => { resolve = res; reject = rej; });
  return { promise, resolve, reject };
}
function utf8Length(text) {
  return new TextEncoder().encode(text).length;
}`,
};

/** In CommonJS, Bun would replace `import.meta.url` by the source's path on this machine. */
const MODULE_URL_SHIM = {
  define: { "import.meta.url": "moduleUrl" },
  banner: 'var moduleUrl = require("node:url").pathToFileURL(__filename).href;',
};

/** Writes the client for browsers, and for Node as an ES module and as CommonJS. */
async function writeClient(): Promise<void> {
  const common = { outdir: out, packages: "external", ...SHIMS } as const;
  const forNode = {
    ...common,
    entrypoints: [join(root, "src/client/node.ts")],
    target: "node" as const,
  };
  const forBrowsers = {
    ...common,
    entrypoints: [join(root, entries.client)],
    target: "browser" as const,
  };
  await Promise.all([
    Bun.build({ ...forBrowsers, naming: "client.js", format: "esm", plugins: [WITHOUT_BUILTINS] }),
    Bun.build({ ...forNode, naming: "client-node.js", format: "esm" }),
    Bun.build({ ...forNode, naming: "client-node.cjs", format: "cjs" }),
  ]);
  await writeCommonJsDeclarations("client");
}

/** Writes `hedgerow/testing` as an ES module and as CommonJS. */
async function writeTesting(): Promise<void> {
  const entrypoints = [join(root, entries.testing)];
  const common = { entrypoints, outdir: out, packages: "external", target: "node" } as const;
  await Promise.all([
    Bun.build({ ...common, naming: "testing.js", format: "esm" }),
    Bun.build({ ...common, ...MODULE_URL_SHIM, naming: "testing.cjs", format: "cjs" }),
    writeCommonJsDeclarations("testing"),
  ]);
}

/** TypeScript before 5.8 reports this import of an ES module, but resolves it. */
async function writeCommonJsDeclarations(entry: keyof typeof entries): Promise<void> {
  await Bun.write(join(out, `${entry}.d.cts`), `// @ts-ignore\nexport * from "./${entry}.js";\n`);
}

/** Writes a module with all exports of the library, since Node reports missing exports before it runs the module. */
async function writeLibraryForNode(): Promise<void> {
  const names = Object.keys(await import(join(root, entries.index)));
  const text = `throw new Error(${JSON.stringify(NEEDS_BUN)});\nexport let ${names.join(", ")};\n`;
  await Bun.write(join(out, "index.js"), text);
}

/**
 * The command for a shell. It takes an installed Bun of version 1.4 or later, also beside the command, or else lets Node fetch one.
 * Bun then replaces the shell, so signals and exit codes need no forwarding.
 */
const SHELL_LINES = `self=$(PATH="$PATH:/usr/bin:/bin"; readlink -f "$0")
bun=$(PATH="$PATH:\${0%/*}"; command -v bun) && case $("$bun" --version </dev/null) in "" | 0.* | 1.[0-3].*) ;; *) exec "$bun" "$self" "$@" ;; esac
command -v node >/dev/null || { echo "hedgerow needs Bun 1.4 or later, or Node to fetch it: put one on the PATH" >&2; exit 127; }
bun=$(node "\${self%/*}/fetch-bun.js" </dev/null) && exec "$bun" "$self" "$@"; exit`;

/** The command for Bun, and for Node, with which Yarn starts each package's command. */
const SCRIPT_LINE = 'await import("Bun" in globalThis ? "../../main.ts" : "./run-command.js");';

/** Writes the command as one file for a shell, Bun and Node. For these two, the lines with ":" are strings and comments. */
async function writeCommand(): Promise<void> {
  const path = join(out, "hedgerow.js");
  const shell = SHELL_LINES.replace(/^/gm, '":" //; ');
  await Bun.write(path, `#!/bin/sh\n${shell}\n${SCRIPT_LINE}\n`);
  await chmod(path, 0o755);
  const bundles = { "fetch-bun.js": "main.ts", "run-command.js": "node-main.ts" };
  for (const [naming, source] of Object.entries(bundles)) {
    const entrypoints = [join(root, "src/launcher", source)];
    await Bun.build({ entrypoints, outdir: out, naming, target: "node" });
  }
}

/** Writes a declaration file for each source file. */
async function compileDeclarations(): Promise<void> {
  await rm(declarations, { recursive: true, force: true });
  await mkdir(declarations, { recursive: true });
  const compilerOptions = {
    noEmit: false,
    declaration: true,
    emitDeclarationOnly: true,
    stripInternal: true,
    noCheck: true, // `bun check` does that
    rootDir: root,
    outDir: ".",
  };
  const files = Object.values(entries).map((path) => join(root, path));
  const config = { extends: join(root, "tsconfig.json"), compilerOptions, include: [], files };
  await Bun.write(join(declarations, "tsconfig.json"), JSON.stringify(config));
  const compiler = join(root, "node_modules/.bin/tsc");
  const { success, stdout } = Bun.spawnSync([compiler, "--project", declarations]);
  if (!success) throw new Error(`tsc: ${stdout}`);
}

/** Writes one declaration file per entry, with only the types that its exports use. */
async function writeDeclarations(): Promise<void> {
  await compileDeclarations();
  const declarationOf = (path: string) => path.replace(/\.ts$/, ".d.ts");
  const inputs = Object.entries(entries).map(([name, path]) => {
    return [name, join(declarations, declarationOf(path))];
  });
  const bundle = await rollup({
    input: Object.fromEntries(inputs),
    external: /^[^./]/,
    treeshake: { moduleSideEffects: false },
    plugins: [
      {
        name: "declarations of TypeScript files",
        resolveId: (path, importer) =>
          importer === undefined ? null : join(dirname(importer), declarationOf(path)),
        // The library uses only this declaration of Connect, whose other declarations need TypeScript 5.7.
        transform: (code) => code.replace(/^ *readonly connect: Code\.\w+;\n/gm, ""),
      },
      dts(),
    ],
  });
  await bundle.write({
    dir: out,
    chunkFileNames: "cluster.d.ts", // the declarations that the library and the client share
    // Programs that compile for ES2022 lack AsyncDisposable.
    banner: '/// <reference lib="esnext.disposable" />',
  });
}

await rm(out, { recursive: true, force: true });
await Promise.all([
  writeClient(),
  writeTesting(),
  writeLibraryForNode(),
  writeCommand(),
  writeDeclarations(),
]);
