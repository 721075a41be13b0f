// Runs a tool in clients/python, as in `bun scripts/python.ts pytest`. Without arguments it only installs the tools.
import { join } from "node:path";
import { isFreeThreaded, PYTHON_INTERPRETER, VIRTUAL_ENVIRONMENT } from "./python-environment.ts";

/** The requirements that have no wheel for free-threaded Python. */
const NEEDING_GIL = /^(gevent|grpcio|psycopg).*\n/gm;

const folder = join(import.meta.dir, "../clients/python");
const tool = (name: string) => join(VIRTUAL_ENVIRONMENT, "bin", name);

/** Ends this process if the command fails. */
async function run(...command: string[]): Promise<void> {
  const child = Bun.spawn(command, { cwd: folder, stdio: ["inherit", "inherit", "inherit"] });
  if ((await child.exited) !== 0) process.exit(child.exitCode ?? 1);
}

/** Creates the virtual environment, unless it has the present requirements and the client's present entry points. */
async function installTools(): Promise<void> {
  const read = (name: string) => Bun.file(join(folder, name)).text();
  const requirements = await read("requirements-dev.txt");
  const wanted = requirements + (await read("pyproject.toml"));
  const installed = Bun.file(join(VIRTUAL_ENVIRONMENT, "installed.txt"));
  if ((await installed.exists()) && (await installed.text()) === wanted) return;
  if (Bun.which(PYTHON_INTERPRETER) === null) {
    console.error(
      `${PYTHON_INTERPRETER} is missing: install Python 3.11 or later, with its module venv`,
    );
    process.exit(1);
  }
  await run(PYTHON_INTERPRETER, "-m", "venv", "--clear", VIRTUAL_ENVIRONMENT);
  const chosen = join(VIRTUAL_ENVIRONMENT, "requirements.txt");
  await Bun.write(chosen, isFreeThreaded() ? requirements.replace(NEEDING_GIL, "") : requirements);
  await run(
    tool("pip"),
    "install",
    "-q",
    "--disable-pip-version-check",
    "--no-compile",
    "-r",
    chosen,
  );
  await Bun.write(installed, wanted);
}

const [name, ...rest] = process.argv.slice(2);
await installTools();
if (name !== undefined) await run(tool(name), ...rest);
