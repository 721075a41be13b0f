import {
  type AttachedClient,
  type AttachOptions,
  attach,
  silentLogger,
} from "../../../../../src/client/node.ts";
import { atEnd } from "../../../../kit/at-end.ts";
import { testFolder } from "../../../../kit/cli/process-kit.ts";
import { type ServedNode, serve } from "../../../../kit/cli/serve-kit.ts";

export const ATTACH = ["--attach", "--shards", "251"];

/** Starts a node in a folder of its own. */
export async function serveAlone(flags = ATTACH): Promise<ServedNode> {
  return await serve(await testFolder(), flags);
}

/** Attaches until the test ends. */
export async function attachTo(url: string, options: AttachOptions = {}): Promise<AttachedClient> {
  const node = await attach(url, { logger: silentLogger, timeoutMs: 60_000, ...options });
  atEnd(() => node.close());
  return node;
}

export const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
