import type { FakeMethods } from "../../kit/http/fake-node.ts";
import { serveNode } from "../../kit/http/serve-node.ts";
import { cli } from "../../kit/cli/cli-kit.ts";

/** Serves a fake node over HTTP while `use` runs. */
export async function withServer<T>(
  replaced: FakeMethods,
  use: (url: string) => Promise<T>,
): Promise<T> {
  const listener = serveNode(replaced);
  try {
    return await use(`http://${listener.address}`);
  } finally {
    await listener.stop();
  }
}

export const run = (replaced: FakeMethods, ...argv: string[]) =>
  withServer(replaced, (url) => cli([...argv, "--server", url]));
