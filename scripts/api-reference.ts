// Writes the reference of the Python and TypeScript APIs as web pages: `bun run docs`. Needs Python with venv.
// The generators are no development dependencies, since those would slow each first `bun run dev`.
import { copyFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { root, run, runBun } from "./bun.ts";
import { PYTHON_INTERPRETER } from "./python-environment.ts";

const PDOC = "pdoc==16.0.0";
const DJANGO = "Django~=5.2";
const TYPEDOC_PACKAGES = {
  typedoc: "0.28.20",
  typescript: "6.0.2", // TypeDoc does not support TypeScript 7
};

const settings = join(import.meta.dir, "api-reference");
const tools = join(root, ".tmp/api-reference");
const out = join(root, "dist/api");

function writePythonPages(): void {
  const environment = join(tools, "python");
  const python = join(environment, "bin/python");
  run([PYTHON_INTERPRETER, "-m", "venv", environment]);
  // pdoc imports the client, and so needs its dependencies and those of its Django app.
  const packages = [PDOC, DJANGO, "--editable", "clients/python[arrow]"];
  run([python, "-m", "pip", "install", "-q", "--disable-pip-version-check", ...packages]);
  run([python, join(settings, "python_pages.py"), join(out, "python")]);
}

async function writeTypeScriptPages(): Promise<void> {
  await Bun.write(join(tools, "package.json"), JSON.stringify({ dependencies: TYPEDOC_PACKAGES }));
  runBun(["install", "--cwd", tools, "--no-summary"]);
  const typedoc = join(tools, "node_modules/typedoc/bin/typedoc");
  const options = ["--options", join(settings, "typedoc.json")];
  runBun([typedoc, ...options, "--out", join(out, "typescript")]);
}

if (Bun.which(PYTHON_INTERPRETER) === null) {
  console.error(`${PYTHON_INTERPRETER} is missing: install Python 3.15 or later`);
  process.exit(1);
}
await rm(out, { recursive: true, force: true });
writePythonPages();
await writeTypeScriptPages();
const index = join(out, "index.html");
await copyFile(join(settings, "index.html"), index);
console.log(`open ${pathToFileURL(index)}`);
