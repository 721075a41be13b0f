import { createClient } from "../../src/client/client.ts";

/** Stores a state as an import does, so also one that a put would refuse. */
export async function restoreState(
  url: string,
  key: string,
  value: string,
  token?: string,
): Promise<void> {
  const client = createClient({ addresses: url, token, timeoutMs: 60_000 });
  await client.transact({ puts: [{ key, value }], restores: true });
}
