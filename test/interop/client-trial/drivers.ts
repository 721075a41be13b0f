import { join } from "node:path";
import { installPythonClient } from "../../kit/python.ts";
import { buildWithGoClient } from "../go-kit.ts";

/** Returns the command of a driver, after it has built what that needs in an empty folder. */
export type PrepareDriver = (folder: string) => Promise<readonly string[]>;

const here = (file: string) => join(import.meta.dir, file);

export const DRIVERS: Readonly<Record<string, PrepareDriver>> = {
  Node: async () => ["node", here("driver.mjs")],
  "Python with threads": async () => [await installPythonClient(), here("driver_threads.py")],
  "Python with asyncio": async () => [await installPythonClient(), here("driver_asyncio.py")],
  Go: async (folder) => [await buildWithGoClient(await Bun.file(here("driver.go")).text(), folder)],
};

/** Changes of the client's code after which it counts from the reply: for renewals, and for grants. */
const FROM_REPLY = [
  [/return sentAt \+ this\.#forMs;/, "return this.options.clock.now() + this.#forMs;"],
  [/\{ id, lease, sentAt \}/, "{ id, lease, sentAt: runtime.clock.now() }"],
] as const;

/** The driver for Node, with a client that counts each lease from the reply. */
export const CONTROL: PrepareDriver = async (folder) => {
  const { outputs } = await Bun.build({ entrypoints: [here("driver.mjs")], target: "node" });
  let code = (await outputs[0]?.text()) ?? "";
  for (const [right, wrong] of FROM_REPLY) {
    if (!right.test(code)) throw new Error(`the client has no ${right}: correct FROM_REPLY`);
    code = code.replace(right, wrong);
  }
  await Bun.write(join(folder, "control.mjs"), code);
  return ["node", join(folder, "control.mjs")];
};
