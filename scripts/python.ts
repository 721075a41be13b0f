// Runs a tool in clients/python, as in `bun scripts/python.ts pytest`. Without arguments it only installs the tools.
import { existsSync } from "node:fs";
import { copyFile, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { cachedFolder } from "./cache.ts";
import { isFreeThreaded, PYTHON_INTERPRETER, VIRTUAL_ENVIRONMENT } from "./python-environment.ts";

/** The requirements that have no wheel for free-threaded Python. */
const NEEDING_GIL = /^(gevent|grpcio|psycopg).*\n/gm;
const PIP_INSTALL = ["-m", "pip", "install", "-q", "--disable-pip-version-check"];
/** Prints what an interpreter's packages depend on. */
const DESCRIBE_INTERPRETER = "import sys; print(sys.version, sys.base_prefix)";

const folder = join(import.meta.dir, "../clients/python");
const tool = (name: string, environment = VIRTUAL_ENVIRONMENT) => join(environment, "bin", name);

class CommandFailed extends Error {
  constructor(readonly exitCode: number) {
    super(`exit code ${exitCode}`);
  }
}

async function run(...command: string[]): Promise<void> {
  const child = Bun.spawn(command, { cwd: folder, stdio: ["inherit", "inherit", "inherit"] });
  if ((await child.exited) === 0) return;
  if (child.signalCode !== null) console.error(`${command[0]} was ended by ${child.signalCode}`);
  throw new CommandFailed(child.exitCode ?? 1);
}

/** Returns a virtual environment with these requirements and their bytecode, without the client. All clones share it. */
function sharedEnvironment(requirements: string): Promise<string> {
  const interpreter = Bun.spawnSync([PYTHON_INTERPRETER, "-c", DESCRIBE_INTERPRETER]).stdout;
  return cachedFolder("python", [`${interpreter}`, requirements], async (environment) => {
    await run(PYTHON_INTERPRETER, "-m", "venv", environment);
    const list = join(environment, "requirements.txt");
    await Bun.write(list, requirements);
    await run(tool("python", environment), ...PIP_INSTALL, "-r", list);
  });
}

/** Replaces the clone's virtual environment by a copy of another. */
async function copyEnvironment(from: string): Promise<void> {
  await run(PYTHON_INTERPRETER, "-m", "venv", "--clear", "--without-pip", VIRTUAL_ENVIRONMENT);
  // Bytecode is valid only while its source keeps its time of modification.
  await run("cp", "-pR", join(from, "lib"), VIRTUAL_ENVIRONMENT);
  for (const name of await readdir(join(from, "bin"))) {
    if (existsSync(tool(name))) continue;
    const program = Bun.file(tool(name, from));
    if ((await program.slice(0, 2).text()) !== "#!") await copyFile(tool(name, from), tool(name));
    else {
      const script = (await program.text()).replace(/\/.*\/bin\/python[\d.]*/, tool("python"));
      await writeFile(tool(name), script, { mode: 0o755 });
    }
  }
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
      `${PYTHON_INTERPRETER} is missing: install Python 3.15 or later, with its module venv`,
    );
    process.exit(1);
  }
  const chosen = isFreeThreaded() ? requirements.replace(NEEDING_GIL, "") : requirements;
  await copyEnvironment(await sharedEnvironment(chosen));
  await run(tool("python"), ...PIP_INSTALL, "--editable", ".");
  await Bun.write(installed, wanted);
}

const [name, ...rest] = process.argv.slice(2);
try {
  await installTools();
  if (name !== undefined) await run(tool(name), ...rest);
} catch (error) {
  if (!(error instanceof CommandFailed)) throw error;
  process.exit(error.exitCode); // the command has printed its error
}
