import { expect, spyOn, test } from "bun:test";
import * as tls from "../../../src/tls/tls.ts";
import { TestCluster, validity } from "../../kit/rpc/cluster.ts";
import { addressOf, bytes, deliver, deliverRoute, listen, peers } from "../../kit/rpc/nodes.ts";

const cluster = new TestCluster();

/** Each caller trusts the cluster, so only the listener can refuse. */
const CALLERS: Readonly<Record<string, tls.TlsMaterial | null>> = {
  member: cluster.member("member"),
  "other authority": { ...new TestCluster().member("x"), ca: [cluster.authority.cert] },
  expired: cluster.member("expired", validity(-7_200_000, -3_600_000)),
  "plain text": null,
};

/** Lets each caller call a member of the cluster. Returns the callers that have reached its handler. */
async function admittedCallers(): Promise<string[]> {
  const admitted: string[] = [];
  const route = deliverRoute(async ({ data }) => {
    admitted.push(Buffer.from(data).toString());
    return { data };
  });
  const address = addressOf(listen({ tls: cluster.member("server"), routes: [route] }));
  for (const [name, material] of Object.entries(CALLERS)) {
    await peers({ tls: () => material })
      .unary(address, deliver, { data: bytes(name) }, { timeoutMs: 60_000 })
      .catch((error) => expect(["unavailable", "outcome_unknown"]).toContain(error.code));
  }
  return admitted;
}

test("only a caller with a valid certificate of the cluster reaches a handler", async () => {
  expect(await admittedCallers()).toEqual(["member"]);
});

test("control: if the listener verifies no certificate, strangers reach the handler", async () => {
  const { serverTls } = tls;
  using _ = spyOn(tls, "serverTls").mockImplementation((material) => ({
    ...serverTls(material),
    requestCert: false,
    rejectUnauthorized: false,
  }));
  expect(await admittedCallers()).toEqual(["member", "other authority", "expired"]);
});
