import { join } from "node:path";
import { installPythonClient } from "../../kit/python.ts";
import { goBinaryOf } from "../../repo/docs/go-programs.ts";
import { programsOf } from "../../repo/docs/examples.ts";
import type { PrepareDriver } from "../client-trial/drivers.ts";
import { buildGoProgram } from "../go-kit.ts";

export const LANGUAGES = ["Node", "Python", "Go"] as const;
export type Language = (typeof LANGUAGES)[number];
type Command = readonly string[];

/** In this folder Node finds `hedgerow/client`. */
export const ROOT = join(import.meta.dir, "../../..");

const here = (file: string) => join(import.meta.dir, file);

export const WATCHING_DRIVERS: Readonly<Record<Language, PrepareDriver>> = {
  Node: async () => ["node", here("driver.mjs")],
  Python: async () => [await installPythonClient(), here("driver.py")],
  Go: async () => [await buildGoProgram(here("driver.go"))],
};

/** Returns the command that runs the manual's mailer against a node. */
export async function prepareMailer(language: Language, url: string): Promise<Command> {
  const fence = { Node: "js", Python: "python", Go: "go" }[language];
  const block = programsOf("docs/reference/clients.md").find(
    (block) => block.name === "tour" && block.language === fence,
  );
  if (block === undefined) throw new Error(`the manual has no mailer in ${language}`);
  const program = block.source.replaceAll(/http:\/\/127\.0\.0\.1:\d+/g, url);
  if (language === "Node") return ["node", "--input-type=module", "-e", program];
  if (language === "Python") return [await installPythonClient(), "-uc", program];
  return ["env", `TEST_NODE_PORT=${new URL(url).port}`, await goBinaryOf(block)];
}
