import { testFolder } from "../../../kit/cli/process-kit.ts";
import { type ServedNode, serve } from "../../../kit/cli/serve-kit.ts";
import { type Api, apiAt } from "./raw-process.ts";

export const SHARDS = 7;
export const WITH_SHARDS = ["--shards", `${SHARDS}`];
/** For a test that waits for an attachment to expire. Other attachments outlast a stall of 5 s. */
export const EXPIRING = ["--lease", "6s"];
export const WITHOUT_STORE = ["--store", "none", "--tls", "none"];

export interface AttachingNode extends ServedNode {
  /** A client that is not attached. */
  readonly api: Api;
}

/** Starts `serve --attach`. Nodes in one folder form a cluster. */
export async function attachingNode(
  flags: readonly string[] = [],
  folder?: string,
): Promise<AttachingNode> {
  const node = await serve(folder ?? (await testFolder()), ["--attach", ...flags]);
  return { ...node, api: apiAt(node.url) };
}
