import { expect, test } from "bun:test";
import { join } from "node:path";
import { Command } from "commander";
import { declare, type CommandLine } from "../../../src/cli/command.ts";
import { COMMANDS, commandWords, findCommand } from "../../../src/cli/commands.ts";
import { flagName, resolveFlags } from "../../../src/cli/flag.ts";

const ROOT = join(import.meta.dir, "../../..");

/** The words that a shell would pass to the program, up to `|`, `<`, `>`, `;`, `&`, `)` or a comment. */
function argumentsOf(line: string): string[] {
  const words: string[] = [];
  const parts = /'([^']*)'|"((?:[^"\\]|\\.)*)"|([^\s'"|<>;&)#]+)|(\s+)|(.)/g;
  let word: string | null = null;
  for (const [, single, double, bare, space, end] of line.matchAll(parts)) {
    if (end !== undefined) break;
    if (space !== undefined) {
      if (word !== null) words.push(word);
      word = null;
    } else word = (word ?? "") + (single ?? double ?? bare);
  }
  return word === null ? words : [...words, word];
}

async function documentedCommands(): Promise<{ page: string; line: string }[]> {
  const found = [];
  for (const page of ["README.md", ...new Bun.Glob("docs/**/*.md").scanSync(ROOT)]) {
    const text = await Bun.file(join(ROOT, page)).text();
    for (const [, block = ""] of text.matchAll(/```sh\n(.*?)```/gs))
      for (const line of block.replace(/\\\n\s*/g, "").split("\n"))
        for (const [start] of line
          .replace(/(^|\s)#\s.*/, "")
          .matchAll(
            /(?<=^|[\s("'/])(?<!deployment\/|manage\.py |(?:--cwd|-C) \.\.\/)hedgerow (?=[a-z]+\b).*/g,
          ))
          found.push({ page, line: start });
  }
  return found;
}

function helpExamples(): { page: string; line: string }[] {
  return Object.values(COMMANDS)
    .flatMap((entry) => [entry, ...("commands" in entry ? Object.values(entry.commands) : [])])
    .flatMap(({ examples = [] }) => examples)
    .map((example) => ({ page: "--help", line: `hedgerow ${example}` }));
}

test("every command in the docs and every example in the help is valid", async () => {
  const commands = [...(await documentedCommands()), ...helpExamples()];
  expect(commands.length).toBeGreaterThan(30);
  for (const { page, line } of commands) {
    const typed = argumentsOf(line).slice(1);
    const words = commandWords(typed);
    const spec = (await findCommand(words)?.load())?.default;
    if (spec === undefined) throw new Error(`${page}: no such command: ${line}`);
    const target = new Command().exitOverride().configureOutput({ writeErr: () => {} });
    let taken: CommandLine | undefined;
    declare(target, spec, (found) => {
      taken = found;
    });
    try {
      target.parse(typed.slice(words.length), { from: "user" });
      resolveFlags(spec.flags, taken?.given ?? {}, {});
    } catch (error) {
      throw new Error(`${page}: ${line}`, { cause: error });
    }
  }
});

test("no command of the manual has a database's URL with a password in its arguments", async () => {
  const inArguments = /(--store|--from-literal)[ =]\S*(\$HEDGEROW_STORE|:PASSWORD@)/;
  for (const page of ["README.md", ...new Bun.Glob("docs/**/*.md").scanSync(ROOT)]) {
    const lines = (await Bun.file(join(ROOT, page)).text()).split("\n");
    expect(
      lines.filter((line) => inArguments.test(line)),
      page,
    ).toEqual([]);
  }
});

test("reference/cli.md names only commands and flags that exist", async () => {
  const page = await Bun.file(join(ROOT, "docs/reference/cli.md")).text();
  const commands = Object.entries(COMMANDS).flatMap(([name, entry]) => [
    [name],
    ...Object.keys("commands" in entry ? entry.commands : {}).map((word) => [name, word]),
  ]);
  const flags = new Set(["--help"]);
  for (const words of commands) {
    const spec = (await findCommand(words)?.load())?.default;
    for (const key of Object.keys(spec?.flags ?? {})) flags.add(flagName(key));
  }
  const namedFlags = page.match(/(?<=[` ])--[a-z][a-z-]+/g) ?? [];
  expect(namedFlags.length).toBeGreaterThan(15);
  expect(namedFlags.filter((flag) => !flags.has(flag))).toEqual([]);

  const usages = page.match(/(?<=`)[a-z][a-z -]+(?= (?:KEY|NAME|PREFIX)\b)/g) ?? [];
  expect(usages).not.toBeEmpty();
  expect(usages.filter((usage) => !commands.some((words) => words.join(" ") === usage))).toEqual(
    [],
  );
});
