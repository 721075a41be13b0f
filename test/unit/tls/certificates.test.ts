import { expect, test } from "bun:test";
import { createPrivateKey, X509Certificate } from "node:crypto";
import * as fc from "fast-check";
import {
  createAuthority,
  integer,
  issueCertificate,
  oid,
  sequence,
  time,
  utf8,
} from "../../../src/tls/certificates.ts";
import { validity } from "../../kit/rpc/cluster.ts";

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

test("DER matches the examples of X.690 and RFC 5280", () => {
  expect(hex(oid("1.2.840.10045.4.3.2"))).toBe("06082a8648ce3d040302");
  expect(hex(oid("2.5.29.17"))).toBe("0603551d11");
  expect(hex(integer(Uint8Array.of(0)))).toBe("020100");
  expect(hex(integer(Uint8Array.of(0, 0, 0x7f)))).toBe("02017f");
  expect(hex(integer(Uint8Array.of(0x80)))).toBe("02020080");
  expect(hex(sequence(utf8("x".repeat(200))).subarray(0, 6))).toBe("3081cb0c81c8");
  expect(hex(utf8("x".repeat(300)).subarray(0, 4))).toBe("0c82012c");
  expect(Buffer.from(time(Date.UTC(2049, 11, 31, 23, 59, 59))).toString()).toBe(
    "\x17\x0d491231235959Z",
  );
  expect(Buffer.from(time(Date.UTC(2050, 0, 1))).toString()).toBe("\x18\x0f20500101000000Z");
});

test("an authority signs nodes and itself, but no other authority", () => {
  const authority = createAuthority(validity());
  const parsed = new X509Certificate(authority.cert);
  expect(parsed.ca).toBe(true);
  expect(parsed.verify(parsed.publicKey)).toBe(true);
  expect(parsed.checkPrivateKey(createPrivateKey(authority.key))).toBe(true);
  const other = new X509Certificate(createAuthority(validity()).cert);
  expect(other.subject).not.toBe(parsed.subject);
  expect(other.verify(parsed.publicKey)).toBe(false);
});

test("a node's certificate has its name and both usages, and is valid for the given time", () => {
  const authority = createAuthority(validity());
  const parsed = new X509Certificate(authority.cert);
  const lifetime = { notBeforeMs: Date.UTC(2026, 0, 1), notAfterMs: Date.UTC(2026, 0, 2) };
  const node = issueCertificate(authority, "hedgerow://[::1]:8080/5", lifetime);
  const own = new X509Certificate(node.cert);
  expect(own.ca).toBe(false);
  expect(own.checkIssued(parsed)).toBe(true);
  expect(own.verify(parsed.publicKey)).toBe(true);
  expect(own.checkPrivateKey(createPrivateKey(node.key))).toBe(true);
  expect(own.subjectAltName).toBe("DNS:hedgerow, URI:hedgerow://[::1]:8080/5");
  expect(own.keyUsage).toEqual(["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"]);
  expect(Date.parse(own.validFrom)).toBe(lifetime.notBeforeMs);
  expect(Date.parse(own.validTo)).toBe(lifetime.notAfterMs);
});

test("certificates are well-formed with any name and serial number", async () => {
  const authority = createAuthority(validity());
  const issuer = new X509Certificate(authority.cert);
  const name = fc.stringMatching(/^[a-z0-9.:-]{1,200}$/);
  await fc.assert(
    fc.property(name, (host) => {
      const { cert } = issueCertificate(authority, `hedgerow://${host}/1`, validity());
      const parsed = new X509Certificate(cert);
      expect(parsed.verify(issuer.publicKey)).toBe(true);
      expect(parsed.serialNumber.length).toBeLessThanOrEqual(34);
    }),
    { numRuns: 200 },
  );
});
