// Writes the built files of both npm packages: `bun scripts/generate-package.ts [FOLDER]`. They are committed, because Bun runs
// no scripts of a package that it installs from a git URL.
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
  "socket-io": "src/socket-io/index.ts",
};
/** How the test helper imports the client. */
const CLIENT_IMPORT = /\/client\/node\.ts$/;
/** The client, the test helper and the adapter for Socket.IO, as JavaScript and declarations. Both packages have this folder. */
const CLIENT_FOLDER = "clients/node/lib";
/** The command, the library's declarations, and a module that tells Node's users to install Bun. Only in the full package. */
const FULL_FOLDER = "lib";
const out = process.argv[2] ?? root;
const clientOut = join(out, CLIENT_FOLDER);
const fullOut = join(out, FULL_FOLDER);
const declarations = join(root, "dist/declarations");

const NEEDS_BUN =
  "hedgerow runs on Bun: install Bun by npm install -g --allow-scripts=bun bun, or use hedgerow/client, which runs everywhere";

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

/** Keeps a second copy of the client out of the test helper. clients/node/package.json maps `#client` to a bundle. */
const WITH_EXTERNAL_CLIENT: BunPlugin = {
  name: "with external client",
  setup(builder) {
    builder.onResolve({ filter: CLIENT_IMPORT }, () => ({
      path: "#client",
      external: true,
    }));
  },
};

/** Replacements for functions that browsers lack. They change no global. */
const SHIMS = {
  define: {
    "Buffer.byteLength": "utf8Length",
    "Symbol.dispose": "disposeSymbol",
  },
  banner: `var disposeSymbol = Symbol.dispose ?? Symbol.for("Symbol.dispose");
var utf8Length = globalThis.Buffer?.byteLength ?? ((text) => new TextEncoder().encode(text).length);`,
};

/** In CommonJS, Bun would replace `import.meta.url` by the source's path on this machine. */
const MODULE_URL_SHIM = {
  define: { "import.meta.url": "moduleUrl" },
  banner: 'var moduleUrl = require("node:url").pathToFileURL(__filename).href;',
};

/** Writes the client for browsers, and for Node as an ES module and as CommonJS. */
async function writeClient(): Promise<void> {
  const common = { outdir: clientOut, packages: "external", ...SHIMS } as const;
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

/** Writes the test helper as an ES module and as CommonJS. */
async function writeTesting(): Promise<void> {
  const common = {
    entrypoints: [join(root, entries.testing)],
    outdir: clientOut,
    packages: "external" as const,
    target: "node" as const,
    plugins: [WITH_EXTERNAL_CLIENT],
  };
  await Promise.all([
    Bun.build({ ...common, naming: "testing.js", format: "esm" }),
    Bun.build({ ...common, ...MODULE_URL_SHIM, naming: "testing.cjs", format: "cjs" }),
    writeCommonJsDeclarations("testing"),
  ]);
}

/** Writes the adapter for Socket.IO as an ES module and as CommonJS. */
async function writeSocketIo(): Promise<void> {
  const common = {
    entrypoints: [join(root, entries["socket-io"])],
    outdir: clientOut,
    packages: "external" as const,
    target: "node" as const,
    ...SHIMS,
  };
  await Promise.all([
    Bun.build({ ...common, naming: "socket-io.js", format: "esm" }),
    Bun.build({ ...common, naming: "socket-io.cjs", format: "cjs" }),
    writeCommonJsDeclarations("socket-io"),
  ]);
}

/** TypeScript before 5.8 reports this import of an ES module, but resolves it. */
async function writeCommonJsDeclarations(entry: keyof typeof entries): Promise<void> {
  await Bun.write(
    join(clientOut, `${entry}.d.cts`),
    `// @ts-ignore\nexport * from "./${entry}.js";\n`,
  );
}

/** Writes a module with all exports of the library, since Node reports missing exports before it runs the module. */
async function writeLibraryForNode(): Promise<void> {
  const names = Object.keys(await import(join(root, entries.index)));
  const text = `throw new Error(${JSON.stringify(NEEDS_BUN)});\nexport let ${names.join(", ")};\n`;
  await Bun.write(join(fullOut, "index.js"), text);
}

/**
 * The command for a shell. It takes an installed Bun of version 1.4.4 or later, also beside the command, or else lets Node fetch one.
 * Bun then replaces the shell, so signals and exit codes need no forwarding.
 */
const SHELL_LINES = `self=$(PATH="$PATH:/usr/bin:/bin"; readlink -f "$0")
bun=$(PATH="$PATH:\${0%/*}"; command -v bun) && case $("$bun" --version </dev/null) in "" | 0.* | 1.[0-3].* | 1.4.[0-3]) ;; *) exec "$bun" "$self" "$@" ;; esac
command -v node >/dev/null || { echo "hedgerow needs Bun 1.4.4 or later, or Node to fetch it: put one on the PATH" >&2; exit 127; }
bun=$(node "\${self%/*}/fetch-bun.js" </dev/null) && exec "$bun" "$self" "$@"; exit`;

/** The command for Bun, and for Node, with which Yarn starts each package's command. */
const SCRIPT_LINE = 'await import("Bun" in globalThis ? "../src/main.ts" : "./run-command.js");';

/** Writes the command as one file for a shell, Bun and Node. For these two, the lines with ":" are strings and comments. */
async function writeCommand(): Promise<void> {
  const path = join(fullOut, "hedgerow.js");
  const shell = SHELL_LINES.replace(/^/gm, '":" //; ');
  await Bun.write(path, `#!/bin/sh\n${shell}\n${SCRIPT_LINE}\n`);
  await chmod(path, 0o755);
  const bundles = { "fetch-bun.js": "main.ts", "run-command.js": "node-main.ts" };
  for (const [naming, source] of Object.entries(bundles)) {
    const entrypoints = [join(root, "src/launcher", source)];
    await Bun.build({ entrypoints, outdir: fullOut, naming, target: "node" });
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

/** The library's only use of Connect's declarations, which need TypeScript 5.7. */
const CONNECT_CODES = /^(import \{ Code \} .*| *readonly connect: Code\.\w+;)\n/gm;

const declarationOf = (path: string): string => path.replace(/\.ts$/, ".d.ts");

/** Writes an entry's declarations as one file, with only the types that its exports use. */
async function bundleDeclarations(entry: keyof typeof entries, folder: string): Promise<void> {
  const bundle = await rollup({
    input: join(declarations, declarationOf(entries[entry])),
    external: /^[^./]/,
    treeshake: { moduleSideEffects: false },
    plugins: [
      {
        name: "declarations of TypeScript files",
        resolveId(path, importer) {
          if (importer === undefined) return null;
          if (CLIENT_IMPORT.test(path)) return { id: "./client.js", external: true };
          return join(dirname(importer), declarationOf(path));
        },
        transform: (code, path) =>
          path.endsWith("/src/errors.d.ts") ? code.replace(CONNECT_CODES, "") : null,
      },
      dts(),
    ],
  });
  await bundle.write({
    file: join(folder, `${entry}.d.ts`),
    // Programs that compile for ES2022 lack AsyncDisposable.
    banner: '/// <reference lib="esnext.disposable" />',
  });
}

/** The library and the client each get a copy of the types that both use, since the client is a package of its own. */
async function writeDeclarations(): Promise<void> {
  await compileDeclarations();
  await bundleDeclarations("index", fullOut);
  await bundleDeclarations("client", clientOut);
  await bundleDeclarations("testing", clientOut);
  await bundleDeclarations("socket-io", clientOut);
}

for (const folder of [clientOut, fullOut]) await rm(folder, { recursive: true, force: true });
await Promise.all([
  writeClient(),
  writeTesting(),
  writeSocketIo(),
  writeLibraryForNode(),
  writeCommand(),
  writeDeclarations(),
]);
