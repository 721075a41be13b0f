// Builds all Go programs of the manual in one module, with one `go build`.
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { $ } from "bun";
import { programsOf } from "./examples.ts";
import { type CodeBlock, PAGES, ROOT } from "./manual.ts";

/** Stays between runs: Go then links only the programs that have changed. */
const FOLDER = join(ROOT, "node_modules/.cache/manual-go");

const MODULE = `module example.com/manual

go 1.24.0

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

async function buildAll(): Promise<void> {
  const programs = PAGES.flatMap((page) => programsOf(page)).filter(
    ({ language, name, source }) =>
      language === "go" &&
      name !== null &&
      /^package main$/m.test(source) &&
      source.includes('"hedgerow"\n'),
  );
  await rm(join(FOLDER, "programs"), { recursive: true, force: true });
  await Bun.write(join(FOLDER, "go.mod"), MODULE);
  for (const program of programs) {
    const folder = join(FOLDER, "programs", packageOf(program));
    await Bun.write(
      join(folder, "main.go"),
      program.source.replace(WITH_PORT, "withTestPorts($&)"),
    );
    await Bun.write(join(folder, "ports.go"), PORTS);
  }
  await $`go mod tidy && go build -buildvcs=false -ldflags=-w -o bin/ ./programs/...`.cwd(FOLDER);
}

let built: Promise<unknown> | null = null;

/** Returns the path of a program's binary. Test processes take turns to build. */
export async function goBinaryOf(program: CodeBlock): Promise<string> {
  built ??= $`flock ${import.meta.path} ${process.execPath} ${import.meta.path}`
    .quiet()
    .catch((error: $.ShellError) => Promise.reject(new Error(`go build: ${error.stderr}`)));
  await built;
  return join(FOLDER, "bin", packageOf(program));
}

if (import.meta.main) await buildAll();
