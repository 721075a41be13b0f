// Real nodes and attached processes of services that differ in their handlers.
import { join } from "node:path";
import { type ServedNode, serve, startProcess } from "../kit/cli/serve-kit.ts";

const CLIENT = join(import.meta.dir, "../../src/client/node.ts");
const SERVICE = `
  const { attach } = await import(${JSON.stringify(CLIENT)});
  const { NODE_URL, PREFIXES } = process.env;
  const handlers = { initial: {}, onMessage: () => "done" };
  await attach(NODE_URL, { keyStates: Object.fromEntries(PREFIXES.split(",").map((each) => [each, handlers])) });
  console.log("attached");
  setInterval(() => {}, 60_000);
`;

export const STATE_FLAGS = [
  "--shards",
  "251",
  "--state-prefix",
  "orders/",
  "--state-prefix",
  "shows/",
];

/** Nodes in one folder form a cluster. */
export function serviceNode(folder: string): Promise<ServedNode> {
  return serve(folder, ["--attach", ...STATE_FLAGS]);
}

/** Starts a process with handlers for these prefixes. Returns a pattern of its name in messages. */
export async function startService(
  folder: string,
  node: ServedNode,
  ...prefixes: string[]
): Promise<string> {
  const environment = { NODE_URL: node.url, PREFIXES: prefixes.join() };
  const service = startProcess(["-e", SERVICE], folder, environment, [process.execPath]);
  await service.waitForOutput(/attached/);
  return `"[^"]+/${service.child.pid}" on ${node.peer}`;
}
