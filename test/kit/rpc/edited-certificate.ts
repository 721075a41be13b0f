import { createPrivateKey, sign, X509Certificate } from "node:crypto";
import { bits, type Der, NODE_DNS_NAME, sequence, tagged } from "../../../src/tls/certificates.ts";
import type { TlsMaterial } from "../../../src/tls/tls.ts";
import type { TestCluster } from "./cluster.ts";

/** Header bytes of a DER element with 256 to 65,535 bytes: the tag, 0x82 and the length. */
const LONG_HEADER = 4;

/**
 * A node's certificate of the cluster's authority in which the bytes `from` are `to`, signed again. Both have the same
 * length.
 */
export function editedCertificate(cluster: TestCluster, from: Der, to: Der): TlsMaterial {
  const material = cluster.member("x");
  const { raw } = new X509Certificate(material.cert);
  const end = 2 * LONG_HEADER + raw.readUInt16BE(LONG_HEADER + 2);
  const toBeSigned = Buffer.from(raw.subarray(LONG_HEADER, end));
  const algorithm = raw.subarray(end, end + 2 + (raw[end + 1] as number));
  const at = toBeSigned.indexOf(from);
  if (at === -1 || from.length !== to.length) throw new Error("nothing to replace");
  toBeSigned.set(to, at);
  const signature = sign("sha256", toBeSigned, createPrivateKey(cluster.authority.key));
  const der = Buffer.from(sequence(toBeSigned, algorithm, bits(signature)));
  const pem = `-----BEGIN CERTIFICATE-----\n${der.toString("base64")}\n-----END CERTIFICATE-----\n`;
  return { ...material, cert: pem };
}

/** A certificate for another DNS name. */
export function otherName(cluster: TestCluster): TlsMaterial {
  const name = (text: string) => tagged(0x82, Buffer.from(text));
  return editedCertificate(cluster, name(NODE_DNS_NAME), name("hedgehog"));
}
