var moduleUrl = require("node:url").pathToFileURL(__filename).href;
var __defProp = Object.defineProperty;
var __getOwnPropNames = Object.getOwnPropertyNames;
var __getOwnPropDesc = Object.getOwnPropertyDescriptor;
var __hasOwnProp = Object.prototype.hasOwnProperty;
function __accessProp(key) {
  return this[key];
}
var __toCommonJS = (from) => {
  var entry = (__moduleCache ??= new WeakMap).get(from), desc;
  if (entry)
    return entry;
  entry = __defProp({}, "__esModule", { value: true });
  if (from && typeof from === "object" || typeof from === "function") {
    for (var key of __getOwnPropNames(from))
      if (!__hasOwnProp.call(entry, key))
        __defProp(entry, key, {
          get: __accessProp.bind(from, key),
          enumerable: !(desc = __getOwnPropDesc(from, key)) || desc.enumerable
        });
  }
  __moduleCache.set(from, entry);
  return entry;
};
var __moduleCache;
var __export = (target, all) => {
  for (var name in all)
    __defProp(target, name, {
      get: all[name],
      enumerable: true,
      configurable: true
    });
};

// src/testing/index.ts
var exports_index = {};
__export(exports_index, {
  startNode: () => startNode
});
module.exports = __toCommonJS(exports_index);

// src/testing/start-node.ts
var import_node2 = require("#client");

// src/testing/find-command.ts
var import_node_fs = require("node:fs");
var import_node_module = require("node:module");
var import_node_path = require("node:path");
var import_node_url = require("node:url");
var IS_PNP = "pnp" in process.versions;
function findCommand(env) {
  const { HEDGEROW_BINARY: given, PATH = "", BERRY_BIN_FOLDER: yarnFolder } = env;
  const onPath = (name) => PATH.split(import_node_path.delimiter).filter((folder) => folder !== "").map((folder) => import_node_path.join(folder, name)).filter(isProgram);
  if (given) {
    const [path] = given.includes(import_node_path.sep) ? [given].filter(isProgram) : onPath(given);
    if (path !== undefined)
      return [path];
    const fix = "give the absolute path of the hedgerow binary";
    throw new Error(`HEDGEROW_BINARY=${given} is not a program: ${fix}`);
  }
  const hasBun = onPath("bun").length > 0;
  const isOfPackage = (path) => path.includes(import_node_path.join("node_modules", ".bin")) || import_node_path.dirname(path) === yarnFolder;
  const path = onPath("hedgerow").find((each) => hasBun || !isOfPackage(each));
  if (path !== undefined)
    return [path];
  const script = findPackageCommand();
  if (script !== undefined)
    return IS_PNP ? [process.execPath, script] : [script];
  throw new Error("the command hedgerow is missing: install hedgerow-VERSION.tgz of a release as a development dependency, " + "put the binary on the PATH, or set HEDGEROW_BINARY to its path");
}
function findPackageCommand() {
  return [import_node_path.dirname(import_node_url.fileURLToPath(moduleUrl)), process.cwd(), ...pnpFolders()].flatMap(withParents).flatMap((folder) => [folder, import_node_path.join(folder, "node_modules/hedgerow")]).map(commandOfPackage).find((command) => command !== undefined);
}
function pnpFolders() {
  if (!IS_PNP)
    return [];
  try {
    return [import_node_path.dirname(import_node_module.createRequire(import_node_path.join(process.cwd(), "package.json")).resolve("hedgerow"))];
  } catch {
    return [];
  }
}
function withParents(folder) {
  const parent = import_node_path.dirname(folder);
  return parent === folder ? [folder] : [folder, ...withParents(parent)];
}
function commandOfPackage(folder) {
  try {
    const { name, bin } = JSON.parse(import_node_fs.readFileSync(import_node_path.join(folder, "package.json"), "utf8"));
    return name === "hedgerow" && bin?.hedgerow ? import_node_path.join(folder, bin.hedgerow) : undefined;
  } catch {
    return;
  }
}
function isProgram(path) {
  try {
    import_node_fs.accessSync(path, import_node_fs.constants.X_OK);
    return import_node_fs.statSync(path).isFile();
  } catch {
    return false;
  }
}

// src/testing/test-node-call.ts
var import_node_http = require("node:http");
var import_consumers = require("node:stream/consumers");
var import_node = require("#client");
async function callTestNode(address, route, argument = "") {
  const options = { method: "POST", headers: { accept: "application/json" }, agent: false };
  const response = await new Promise((resolve, reject) => {
    import_node_http.request(`${address}/test/${route}`, options, resolve).on("error", reject).end(argument);
  });
  const body = await import_consumers.json(response);
  if (response.statusCode === 200)
    return body;
  const { code, message } = body;
  if (!message.startsWith("no route"))
    throw new import_node.HedgerowError(code, message);
  const problem = "the command hedgerow is older than this client";
  throw new import_node.HedgerowError("not_supported", `${problem}: install release 0.6.0 or later`);
}

// src/testing/test-node-process.ts
var import_node_child_process = require("node:child_process");
var import_node_readline = require("node:readline");
var MAX_LOG = 4000;

class TestNodeProcess {
  #child;
  #ended;
  #log = "";
  constructor([program, ...words], env) {
    const child = import_node_child_process.spawn(program, words, { env, detached: true });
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
    const lines = import_node_readline.createInterface(this.#child.stdout);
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
  const client = import_node2.connect(address);
  const stop = () => client.close().finally(() => child.stop());
  return {
    address,
    client,
    async revokeLock(name) {
      await import_node2.createClient({ addresses: address }).revokeLock({ name });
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
      throw new import_node2.HedgerowError("not_found", `${problem}: do not delete the schedule meanwhile`);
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
// Annotate the CommonJS export names for ESM import in node:
0 && (module.exports = { startNode: null });
