import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { printedCommand } from "../../../src/runtime/printed-command.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { sourcesOf } from "../../repo/house/sources.ts";

const NAMES = [
  "bill/Ca$h $(touch marker)",
  "a`touch marker`!!*",
  "O'Brien'; touch marker; '",
  'a\\"; touch marker #',
  "line\nbreak\u001b[2J\u202e",
  "~",
  "größe/日本",
  "",
];

/** Returns the arguments that the command gets in bash. */
function pasted(command: string, folder: string): string[] {
  const script = `hedgerow() { printf '%s\\0' "$@"; }; ${command}`;
  const { stdout } = Bun.spawnSync(["bash", "-c", script], { cwd: folder });
  return stdout.toString().split("\0").slice(0, -1);
}

test.each(NAMES)(
  "a pasted command gets the name %j as one argument, and runs nothing else",
  async (name) => {
    const folder = await temporaryFolder();
    const command = printedCommand("spill read", [name], "--from 3");
    expect(command).not.toMatch(/\p{C}/u);
    expect(pasted(command, folder)).toEqual(["spill", "read", name, "--from", "3"]);
    pasted(JSON.stringify(command).slice(1, -1), folder); // as in a JSON log
    expect(readdirSync(folder)).toEqual([]);
  },
);

test("a name that looks like a flag comes after the flags", () => {
  expect(printedCommand("spill read", ["--all"], "--from 3")).toBe(
    "hedgerow spill read --from 3 -- --all",
  );
});

/** A command of Hedgerow whose next word is an unquoted value. */
const UNQUOTED = /["`: ]hedgerow( [a-z][a-z-]*){1,2}( --[a-z-]+)? \$\{(?!shellWord\()/;
/** These values are no users' text, but for the dashboard's, which quotes by itself. */
const OWN_VALUES = [
  "src/cli/dev/view.ts",
  "src/http/dashboard/browser/actor.ts",
  "src/store/postgres/trial.ts",
  "src/tls/certificates.ts",
];

test("no message builds a command from an unquoted value", async () => {
  expect(`run "hedgerow locks revoke \${name}"`).toMatch(UNQUOTED);
  const found = (await sourcesOf("src")).filter(({ text }) => UNQUOTED.test(text));
  expect(found.map(({ path }) => path).sort()).toEqual(OWN_VALUES);
});
