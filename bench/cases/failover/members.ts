import { join } from "node:path";
import { createClient } from "../../../src/client/index.ts";
import { freePort } from "../../../test/kit/ports.ts";
import { hedgerowBinary, serveArguments } from "../../harness/binary.ts";
import type { NodeStore } from "../../contenders/node.ts";
import { requireProgram } from "../../harness/processes.ts";
import type { Member } from "./cluster.ts";

const NODES = [0, 1, 2];
/** Timeout of a request, longer than Hedgerow's own. */
const REQUEST_MS = 15_000;
/** etcd drops the puts that it has sent to a dead leader, and lets them time out after 7 s. */
const ETCD_PUT_MS = 500;

async function post(
  url: string,
  body: object,
  timeoutMs = REQUEST_MS,
): Promise<Record<string, unknown> | null> {
  try {
    const response = await fetch(url, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(timeoutMs),
    });
    const result = (await response.json()) as Record<string, unknown>;
    return response.ok ? result : null;
  } catch {
    return null; // refused, reset or late
  }
}

/** Nodes with default settings. Puts are not repeated by the caller. */
export async function hedgerowMembers(
  { store, emulator }: NodeStore,
  program?: string,
  count = NODES.length,
): Promise<Member[]> {
  const binary = program ?? (await hedgerowBinary());
  const nodes = Array.from({ length: count }, () => ({
    store,
    peerPort: freePort(),
    httpPort: freePort(),
  }));
  return nodes.map((node) => {
    const url = `http://127.0.0.1:${node.httpPort}`;
    const api = `${url}/hedgerow.v1.HedgerowService`;
    const client = createClient({ addresses: url });
    return {
      url,
      peerPort: node.peerPort,
      command: [binary, ...serveArguments(node)],
      environment: { SPANNER_EMULATOR_HOST: emulator },
      ready: async () => (await post(`${api}/Status`, {})) !== null,
      leader: async () => {
        const status = await post(`${api}/Status`, {});
        const at = nodes.findIndex((each) => `127.0.0.1:${each.peerPort}` === status?.leader);
        return at < 0 ? null : at;
      },
      put: async (key, value) => (await post(`${api}/Put`, { key, value })) !== null,
      async *watch(key, signal) {
        for await (const { entry } of client.watchLog({ key, fromId: "" }, { signal })) {
          if (entry !== undefined) yield entry.value;
        }
      },
      history: async (key) =>
        (await client.get({ key, limit: -1n })).entries.map(({ value }) => value),
    };
  });
}

export async function etcdMembers(folder: string, program = "etcd"): Promise<Member[]> {
  requireProgram(program, "etcd-server");
  const nodes = NODES.map((number) => ({
    name: `node${number}`,
    client: `http://127.0.0.1:${freePort()}`,
    peer: `http://127.0.0.1:${freePort()}`,
  }));
  const cluster = nodes.map(({ name, peer }) => `${name}=${peer}`).join(",");
  const ids = new Map<unknown, number>();
  return nodes.map(({ name, client, peer }, number) => ({
    url: client,
    peerPort: Number(new URL(peer).port),
    command: [
      [program, `--name=${name}`, `--data-dir=${join(folder, name)}`, "--log-level=error"],
      [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
      [`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
      [`--initial-cluster=${cluster}`],
    ].flat(),
    ready: async () => (await post(`${client}/v3/maintenance/status`, {})) !== null,
    leader: async () => {
      const status = await post(`${client}/v3/maintenance/status`, {});
      const header = status?.header as { member_id?: string } | undefined;
      if (header?.member_id !== undefined) ids.set(header.member_id, number);
      return ids.get(status?.leader) ?? null;
    },
    put: async (key, value) => {
      const body = { key: btoa(key), value: btoa(value) };
      return (await post(`${client}/v3/kv/put`, body, ETCD_PUT_MS)) !== null;
    },
  }));
}
