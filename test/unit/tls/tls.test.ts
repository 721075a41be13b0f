import { expect, test } from "bun:test";
import { clientTls, type TlsMaterial } from "../../../src/tls/tls.ts";
import { TestCluster, validity } from "../../kit/rpc/cluster.ts";
import { otherName } from "../../kit/rpc/edited-certificate.ts";
import { addressOf, bytes, deliver, deliverRoute, listen, peers } from "../../kit/rpc/nodes.ts";
import { failureOf } from "../../kit/wait.ts";

const cluster = new TestCluster();
const foreign = new TestCluster();

/** A listener that records its calls. Default: a member of the cluster. */
function guarded(tls: TlsMaterial | null = cluster.member("server")) {
  const calls: string[] = [];
  const route = deliverRoute(async ({ data }) => {
    calls.push(Buffer.from(data).toString());
    return { data };
  });
  return { calls, address: addressOf(listen({ tls, routes: [route] })) };
}

function callAs(material: TlsMaterial | null, address: string) {
  const clients = peers({ tls: () => material });
  return clients.unary(address, deliver, { data: bytes("x") }, { timeoutMs: 60_000 });
}

test("outsiders are rejected at the handshake, and reach no handler", async () => {
  const { calls, address } = guarded();
  for (const material of [
    { ...foreign.member("x"), ca: [cluster.authority.cert] },
    cluster.member("expired", validity(-7_200_000, -3_600_000)),
    null,
  ]) {
    const error = (await failureOf(callAs(material, address))) as { code: string };
    expect(["unavailable", "outcome_unknown"]).toContain(error.code);
  }
  const { ca, serverName } = clientTls(cluster.member("x"));
  const anonymous = { ca, serverName } as Bun.TLSOptions;
  for (const protocol of ["http2", "http1.1"] as const) {
    const call = fetch(`https://${address}/`, { method: "POST", tls: anonymous, protocol });
    expect(await failureOf(call)).toBeInstanceOf(Error);
  }
  expect(calls).toEqual([]);
});

// The servers accept any client, so only the client can reject.
test.each<[string, TlsMaterial | null]>([
  ["another authority", foreign.member("s")],
  ["another name", otherName(cluster)],
  ["plain text", null],
])("a member sends nothing to a server with %s", async (_, tls) => {
  const { calls, address } = guarded(tls && { ...tls, ca: [cluster.authority.cert] });
  expect(await failureOf(callAs(cluster.member("client"), address))).toMatchObject({
    code: "unavailable",
  });
  expect(calls).toEqual([]);
});

test("nodes with certificates of the two newest authorities accept each other", async () => {
  const ca = [foreign.authority.cert, cluster.authority.cert];
  const [old, renewed] = [cluster, foreign].map((each) => ({ ...each.member("x"), ca }));
  for (const [server, client] of [
    [old, renewed],
    [renewed, old],
  ]) {
    const { calls, address } = guarded(server);
    await callAs(client as TlsMaterial, address);
    expect(calls).toEqual(["x"]);
  }
});

test("calls between peers bypass the environment's proxy", async () => {
  const { address } = guarded();
  const names = ["HTTPS_PROXY", "HTTP_PROXY", "ALL_PROXY"];
  const before = names.map((name) => process.env[name]);
  for (const name of names) process.env[name] = "http://127.0.0.1:1";
  try {
    expect((await callAs(cluster.member("client"), address)).data).toEqual(bytes("x"));
  } finally {
    for (const [i, name] of names.entries()) {
      if (before[i] === undefined) delete process.env[name];
      else process.env[name] = before[i];
    }
  }
});
