// Builds all Go programs of the manual in one module, with one `go build`.
import { join } from "node:path";
import { $ } from "bun";
import { cachedFolder } from "../../../scripts/cache.ts";
import { GO_CLIENT, goInputsOf } from "../../interop/go-kit.ts";
import { programsOf } from "./examples.ts";
import { type CodeBlock, PAGES, ROOT } from "./manual.ts";

const MODULE = `module example.com/manual

go 1.27.0

replace hedgerow => ${JSON.stringify(join(ROOT, "clients/go"))}

replace examples => ${JSON.stringify(join(ROOT, "examples"))}
`;

/** String literals with a port of the manual. A built program gets the test's ports from its environment. */
const WITH_PORT = /"[^"\n]*:(909\d|3000)\b[^"\n]*"/g;
const PORTS = `package main

import ("os"; "regexp"; "strings")

func withTestPorts(text string) string {
	text = strings.ReplaceAll(text, ":3000", ":"+os.Getenv("TEST_OWN_PORT"))
	return regexp.MustCompile(":909[0-9]\\\\b").ReplaceAllString(text, ":"+os.Getenv("TEST_NODE_PORT"))
}
`;

const packageOf = ({ page, name }: CodeBlock): string => `${page}-${name}`.replace(/\W+/g, "-");

/** Returns the folder with the binaries. */
async function buildAll(): Promise<string> {
  const programs = PAGES.flatMap((page) => programsOf(page)).filter(
    ({ language, name, source }) =>
      language === "go" &&
      name !== null &&
      /^package main$/m.test(source) &&
      source.includes('"hedgerow"\n'),
  );
  const files = programs.flatMap((program): [path: string, text: string][] => [
    [`${packageOf(program)}/main.go`, program.source.replace(WITH_PORT, "withTestPorts($&)")],
    [`${packageOf(program)}/ports.go`, PORTS],
  ]);
  const inputs = [...files.flat(), ...(await goInputsOf(GO_CLIENT, join(ROOT, "examples")))];
  const cached = await cachedFolder("go-manual", inputs, async (folder) => {
    await Bun.write(join(folder, "go.mod"), MODULE);
    for (const [path, text] of files) await Bun.write(join(folder, "programs", path), text);
    // With the lock, only one of several test processes compiles.
    await $`go mod tidy && flock ${import.meta.path} go build -buildvcs=false -ldflags=-w -o bin/ ./programs/...`
      .cwd(folder)
      .quiet()
      .catch((error: $.ShellError) => Promise.reject(new Error(`go build: ${error.stderr}`)));
  });
  return join(cached, "bin");
}

let built: Promise<string> | null = null;

/** Returns the path of a program's binary. */
export async function goBinaryOf(program: CodeBlock): Promise<string> {
  built ??= buildAll();
  return join(await built, packageOf(program));
}

if (import.meta.main) await buildAll();
