import { basename, dirname, join } from "node:path";
import { $ } from "bun";

export const GO_CLIENT = join(import.meta.dir, "../../clients/go");

/** Stays between runs: `go build` leaves a current binary as it is. */
export const GO_OUTPUT = join(import.meta.dir, "../../.tmp/go");

/** The `go.mod` of the tests' Go programs. */
export const MODULE = `module example.com/app

go 1.24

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
  /** Flags of `go build`. */
  readonly flags?: readonly string[];
}

/** Builds a program that imports the client, unless prebuild.ts has. Returns the binary's path. */
export async function buildGoProgram(
  files: string | readonly [string, ...string[]],
  { name, folder, flags = [] }: GoClientVariant = { name: "current", folder: GO_CLIENT },
): Promise<string> {
  const path = typeof files === "string" ? files : files[0];
  const binary = join(GO_OUTPUT, `${basename(dirname(path))}-${basename(path, ".go")}-${name}`);
  await $`flock ${path} go build -buildvcs=false -ldflags=-w ${flags} -o ${binary} ${files}`
    .cwd(folder)
    .quiet()
    .catch((error: $.ShellError) => Promise.reject(new Error(`go build: ${error.stderr}`)));
  return binary;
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
