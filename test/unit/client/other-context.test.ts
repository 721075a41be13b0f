// The client in a context of its own, as under Jest. Node's errors and buffers are then of foreign classes.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { freePortRange } from "../../kit/ports.ts";
import { serving } from "./client-kit.ts";

/** Gives a new context Node's globals and modules, but not the classes of the language. */
const PROGRAM = `
  const vm = require("node:vm");
  const [bundle, nobody, node] = process.argv.slice(1);
  const context = vm.createContext();
  const own = new Set(vm.runInContext("Object.getOwnPropertyNames(globalThis)", context));
  for (const name of Object.getOwnPropertyNames(globalThis)) if (!own.has(name)) context[name] = globalThis[name];
  Object.assign(context, { require, module: { exports: {} } });
  context.exports = context.module.exports;
  vm.runInContext(require("node:fs").readFileSync(bundle, "utf8"), context);
  const { connect, createClient } = context.module.exports;
  const outcomeOf = (call) => call.then(() => "ok", (error) => error.code);
  const alone = connect(nobody, { timeoutMs: 5000 });
  const both = connect([nobody, node]);
  Promise.all([
    alone.send("x"),
    both.send(Buffer.from("x")),
    createClient({ addresses: nobody, retries: 0 }).send({}),
    createClient({ addresses: [nobody, node] }).send({}),
  ].map(outcomeOf)).then((codes) => {
    console.log(codes.join());
    return Promise.all([alone.close(), both.close()]);
  });`;

test("an address refuses the connection: the call is unavailable, and a send continues at the next", async () => {
  const outdir = await testFolder();
  await Bun.build({
    entrypoints: [join(import.meta.dir, "../../../src/client/node.ts")],
    target: "node",
    format: "cjs",
    outdir,
    naming: "client.cjs",
  });
  const nobody = `http://127.0.0.1:${freePortRange(1)}`;
  const bundle = join(outdir, "client.cjs");
  const printed =
    await Bun.$`node --no-warnings -e ${PROGRAM} ${bundle} ${nobody} ${serving()}`.text();
  expect(printed.trim()).toBe("unavailable,ok,unavailable,ok");
});
