// src/testing/start-node.ts
import {
  connect,
  createClient,
  HedgerowError as HedgerowError2
} from "#client";

// src/testing/find-command.ts
import { accessSync, constants, readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { delimiter, dirname, join, sep } from "node:path";
import { fileURLToPath } from "node:url";
var IS_PNP = "pnp" in process.versions;
function findCommand(env) {
  const { HEDGEROW_BINARY: given, PATH = "", BERRY_BIN_FOLDER: yarnFolder } = env;
  const onPath = (name) => PATH.split(delimiter).filter((folder) => folder !== "").map((folder) => join(folder, name)).filter(isProgram);
  if (given) {
    const [path] = given.includes(sep) ? [given].filter(isProgram) : onPath(given);
    if (path !== undefined)
      return [path];
    const fix = "give the absolute path of the hedgerow binary";
    throw new Error(`HEDGEROW_BINARY=${given} is not a program: ${fix}`);
  }
  const hasBun = onPath("bun").length > 0;
  const isOfPackage = (path) => path.includes(join("node_modules", ".bin")) || dirname(path) === yarnFolder;
  const path = onPath("hedgerow").find((each) => hasBun || !isOfPackage(each));
  if (path !== undefined)
    return [path];
  const script = findPackageCommand();
  if (script !== undefined)
    return IS_PNP ? [process.execPath, script] : [script];
  throw new Error("the command hedgerow is missing: install hedgerow-VERSION.tgz of a release as a development dependency, " + "put the binary on the PATH, or set HEDGEROW_BINARY to its path");
}
function findPackageCommand() {
  return [dirname(fileURLToPath(import.meta.url)), process.cwd(), ...pnpFolders()].flatMap(withParents).flatMap((folder) => [folder, join(folder, "node_modules/hedgerow")]).map(commandOfPackage).find((command) => command !== undefined);
}
function pnpFolders() {
  if (!IS_PNP)
    return [];
  try {
    return [dirname(createRequire(join(process.cwd(), "package.json")).resolve("hedgerow"))];
  } catch {
    return [];
  }
}
function withParents(folder) {
  const parent = dirname(folder);
  return parent === folder ? [folder] : [folder, ...withParents(parent)];
}
function commandOfPackage(folder) {
  try {
    const { name, bin } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    return name === "hedgerow" && bin?.hedgerow ? join(folder, bin.hedgerow) : undefined;
  } catch {
    return;
  }
}
function isProgram(path) {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

// src/testing/test-node-call.ts
import { request } from "node:http";
import { json } from "node:stream/consumers";
import { HedgerowError } from "#client";
async function callTestNode(address, route, argument = "") {
  const options = { method: "POST", headers: { accept: "application/json" }, agent: false };
  const response = await new Promise((resolve, reject) => {
    request(`${address}/test/${route}`, options, resolve).on("error", reject).end(argument);
  });
  const body = await json(response);
  if (response.statusCode === 200)
    return body;
  const { code, message } = body;
  if (!message.startsWith("no route"))
    throw new HedgerowError(code, message);
  const problem = "the command hedgerow is older than this client";
  throw new HedgerowError("not_supported", `${problem}: install release 0.6.0 or later`);
}

// src/testing/test-node-process.ts
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
var MAX_LOG = 4000;

class TestNodeProcess {
  #child;
  #ended;
  #log = "";
  constructor([program, ...words], env) {
    const child = spawn(program, words, { env, detached: true });
    this.#child = child;
    child.stderr.setEncoding("utf8").on("data", (text) => {
      this.#log = (this.#log + text).slice(-MAX_LOG);
      process.stderr.write(text);
    });
    this.#ended = new Promise((resolve) => {
      child.once("error", ({ message }) => resolve(message));
      child.once("close", (code, signal) => resolve(code === 0 ? null : this.#log.trim() || `${program} ended with ${code ?? signal}`));
    });
  }
  async ready() {
    const lines = createInterface(this.#child.stdout);
    const printed = new Promise((resolve) => lines.once("line", resolve));
    const line = await Promise.race([printed, this.#ended.then(() => "")]);
    if (line.startsWith("http")) {
      for (const handle of this.#handles)
        handle.unref?.();
      return line;
    }
    const problem = await this.#end() ?? `${this.#child.spawnfile} printed no URL`;
    throw new Error(`the test node did not start: ${problem}`);
  }
  async stop() {
    const problem = await this.#end();
    if (problem !== null)
      throw new Error(`the test node has failed: ${problem}`);
  }
  #end() {
    for (const handle of this.#handles)
      handle.ref?.();
    this.#child.stdin.destroy();
    return this.#ended;
  }
  get #handles() {
    const { stdin, stdout, stderr } = this.#child;
    return [this.#child, stdin, stdout, stderr];
  }
}

// src/testing/start-node.ts
var ATTACH_FLAGS = ["--attach", "--shards", "251"];
async function startNode(options = {}) {
  const flags = flagsOf(options);
  const env = process.env;
  const child = new TestNodeProcess([...findCommand(env), "test-node", ...flags], env);
  const address = await child.ready();
  const client = connect(address);
  const stop = () => client.close().finally(() => child.stop());
  return {
    address,
    client,
    async revokeLock(name) {
      await createClient({ addresses: address }).revokeLock({ name });
    },
    async revokeLeadership() {
      await callTestNode(address, "revoke-leadership");
    },
    async revokeKey(key) {
      checkText("revokeKey: key", key);
      await callTestNode(address, "revoke-key", key);
    },
    async runSchedule(name) {
      checkText("runSchedule: name", name);
      const { time } = await callTestNode(address, "run-schedule", name);
      const runs = await client.runs(name);
      const run = runs.find((each) => each.manual && each.time.toISOString() === time);
      if (run !== undefined)
        return run;
      const problem = `the run has left the history of ${JSON.stringify(name)}`;
      throw new HedgerowError2("not_found", `${problem}: do not delete the schedule meanwhile`);
    },
    stop,
    [Symbol.asyncDispose]: stop
  };
}
function checkText(what, value) {
  if (typeof value !== "string")
    throw new TypeError(`${what} is ${typeof value}: give a string`);
}
function flagsOf({ attach = false, flags = [], ...others }) {
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new TypeError(`startNode: no option "${unknown}": there are attach, flags`);
  if (!Array.isArray(flags))
    throw new TypeError('startNode: flags is not an array: give one such as ["--keep-versions", "1"]');
  return [...attach ? ATTACH_FLAGS : [], ...flags];
}
export {
  startNode
};
