// Compiles the program to one file, for `bun run build` and `bun run release`.
import { join } from "node:path";
import type { BuildOutput, BunPlugin, CompileBuildOptions } from "bun";
import { version } from "../package.json";

const root = join(import.meta.dir, "..");

export interface Binary {
  readonly name: string;
  readonly define: Readonly<Record<string, string>>;
  readonly plugins?: readonly BunPlugin[];
  /** The Bun that the binary contains. Default: the running one. */
  readonly runtime?: Pick<CompileBuildOptions, "target" | "executablePath">;
}

export const PROTECTED: Binary = { name: "hedgerow", define: { HEDGEROW_UNPROTECTED: "false" } };

/** Factor by which the JIT compiles less during the start. process.ts resets it. */
const JIT_RELUCTANCE = 32;
const START_DEADLINE_MS = 20_000;

/** OpenTelemetry's exporter loads gRPC by `createRequire`, which the bundler does not follow. The binary could not find it. */
const WITH_BUNDLED_GRPC: BunPlugin = {
  name: "bundled gRPC",
  setup(builder) {
    builder.onLoad({ filter: /otlp-grpc-exporter-base\/dist\/.*\.mjs$/ }, async ({ path }) => ({
      contents: (await Bun.file(path).text()).replaceAll(
        "(/* @__PURE__ */ __require())(",
        "require(",
      ),
      loader: "js",
    }));
  },
};

/** Records the functions that `serve` uses at its start. Returns the path of the profile in the empty folder. */
export async function profileOfStart(folder: string): Promise<string> {
  const outfile = join(folder, "hedgerow");
  await compile(PROTECTED, outfile, null);
  const profile = join(folder, "start.order");
  const anyPort = "127.0.0.1:0";
  const node = Bun.spawn(
    [outfile, "serve", "--peer-addr", anyPort, "--http-addr", anyPort, "--log-format", "json"],
    {
      cwd: folder,
      env: { BUN_BYTECODE_ORDER_OUT: profile },
      stdin: "ignore",
      stdout: "ignore",
      stderr: "pipe",
      timeout: START_DEADLINE_MS,
    },
  );
  let log = "";
  const decoder = new TextDecoder();
  for await (const chunk of node.stderr) {
    log += decoder.decode(chunk, { stream: true });
    if (log.includes('"leading"')) node.kill("SIGTERM"); // Bun writes the profile when the process ends
  }
  if ((await node.exited) !== 0) {
    const end = node.signalCode ?? `exit code ${node.exitCode}`;
    throw new Error(`the binary does not start, and ended with ${end}:\n${log}`);
  }
  return profile;
}

/** Returns the paths of a binary's source files. */
export function sourcesOf(metafile: BuildOutput["metafile"]): string[] {
  if (metafile === undefined) throw new Error("the build lists no sources: set its metafile");
  return Object.keys(metafile.inputs);
}

/** The result's metafile lists the binary's sources. */
export function compile(
  binary: Binary,
  outfile: string,
  profile: string | null,
): Promise<BuildOutput> {
  return Bun.build({
    entrypoints: [join(root, "src/main.ts")],
    target: "bun",
    // Bytecode starts in a third of the time of source code, and needs this format.
    format: "esm",
    bytecode: true,
    // Each command loads only its own modules.
    splitting: true,
    minify: true,
    // Stack traces name source files and lines.
    sourcemap: "linked",
    metafile: true,
    plugins: [WITH_BUNDLED_GRPC, ...(binary.plugins ?? [])],
    define: { ...binary.define, HEDGEROW_VERSION: JSON.stringify(version) },
    compile: {
      ...binary.runtime,
      outfile,
      // Functions that a start uses are stored together, so a start reads less.
      bytecodeOrder: profile,
      // A start runs most functions only once. Compiling these would take 4 MB.
      jitPolicy: JIT_RELUCTANCE,
      // Files in the working directory must not change the binary's behaviour.
      autoloadDotenv: false,
      autoloadBunfig: false,
      autoloadTsconfig: false,
      autoloadPackageJson: false,
    },
  });
}
