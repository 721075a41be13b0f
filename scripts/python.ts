// Runs a tool in clients/python, as in `bun scripts/python.ts pytest`. Without arguments it only installs the tools.
import { join } from "node:path";

const folder = join(import.meta.dir, "../clients/python");
const tool = (name: string) => join(folder, ".venv/bin", name);

/** Ends this process if the command fails. */
async function run(...command: string[]): Promise<void> {
  const child = Bun.spawn(command, { cwd: folder, stdio: ["inherit", "inherit", "inherit"] });
  if ((await child.exited) !== 0) process.exit(child.exitCode ?? 1);
}

/** Creates the virtual environment, unless it has the present requirements and the client's present entry points. */
async function installTools(): Promise<void> {
  const read = (name: string) => Bun.file(join(folder, name)).text();
  const wanted = (await read("requirements-dev.txt")) + (await read("pyproject.toml"));
  const installed = Bun.file(join(folder, ".venv/installed.txt"));
  if ((await installed.exists()) && (await installed.text()) === wanted) return;
  if (Bun.which("python3") === null) {
    console.error("python3 is missing: install Python 3.11 or later, with its module venv");
    process.exit(1);
  }
  await run("python3", "-m", "venv", "--clear", ".venv");
  await run(
    tool("pip"),
    "install",
    "-q",
    "--disable-pip-version-check",
    "--no-compile",
    "-r",
    "requirements-dev.txt",
  );
  await Bun.write(installed, wanted);
}

const [name, ...rest] = process.argv.slice(2);
await installTools();
if (name !== undefined) await run(tool(name), ...rest);
