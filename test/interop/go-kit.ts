import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { $ } from "bun";
import { cachedFolder } from "../../scripts/cache.ts";

export const GO_CLIENT = join(import.meta.dir, "../../clients/go");

/** The `go.mod` of the tests' Go programs. */
export const MODULE = `module example.com/app

go 1.27.0

require (
	google.golang.org/grpc v1.84.0
	google.golang.org/protobuf v1.36.12
)
`;

/** Throws the command's output if it fails. */
export function run(command: readonly string[], cwd: string): void {
  const { success, stdout, stderr } = Bun.spawnSync([...command], { cwd });
  if (!success) throw new Error(`${command.join(" ")}: ${stdout}${stderr}`);
}

/** Another client than today's. */
export interface GoClientVariant {
  /** Part of the binary's name. */
  readonly name: string;
  readonly folder: string;
  /** Files that replace those of the client, by the paths of the originals. */
  readonly overlay?: Readonly<Record<string, string>>;
}

/** All that a binary depends on besides its own files: Go's settings, and the source of these modules. */
export async function goInputsOf(...modules: string[]): Promise<string[]> {
  const settings = await $`go env GOVERSION GOOS GOARCH GOFLAGS GOEXPERIMENT CGO_ENABLED`.text();
  const sources = modules.flatMap((module) =>
    [...new Bun.Glob("**/*.{go,mod,sum}").scanSync(module)]
      .filter((file) => !file.endsWith("_test.go"))
      .sort()
      .flatMap((file) => [file, readFileSync(join(module, file), "utf8")]),
  );
  return [settings, ...sources];
}

/** Builds a program that imports the client, unless the cache has it. Returns the binary's path. */
export async function buildGoProgram(
  files: string | readonly [string, ...string[]],
  { name, folder, overlay = {} }: GoClientVariant = { name: "current", folder: GO_CLIENT },
): Promise<string> {
  const path = typeof files === "string" ? files : files[0];
  const binary = `${basename(dirname(path))}-${basename(path, ".go")}-${name}`;
  const own = [files, Object.values(overlay)].flat().map((file) => readFileSync(file, "utf8"));
  const inputs = [...own, ...(await goInputsOf(folder))];
  const cached = await cachedFolder(`go-${binary}`, inputs, async (to) => {
    const [output, overlayFile] = [join(to, binary), join(to, "overlay.json")];
    await Bun.write(overlayFile, JSON.stringify({ Replace: overlay }));
    // With the lock, only one of several test processes compiles.
    await $`flock ${path} go build -buildvcs=false -ldflags=-w -overlay ${overlayFile} -o ${output} ${files}`
      .cwd(folder)
      .quiet()
      .catch((error: $.ShellError) => Promise.reject(new Error(`go build: ${error.stderr}`)));
  });
  return join(cached, binary);
}

/** Builds a program in a module of its own, with the commands of the Go client's README. Returns the binary's path. */
export async function buildWithGoClient(
  program: string,
  folder: string,
  client = GO_CLIENT,
): Promise<string> {
  await Bun.write(join(folder, "main.go"), program);
  await $`go mod init example.com/app && go mod edit -replace hedgerow=${client} && go mod tidy && go build -o app`
    .cwd(folder)
    .quiet();
  return join(folder, "app");
}
