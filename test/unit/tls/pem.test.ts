import { createPrivateKey } from "node:crypto";
import { expect, test } from "bun:test";
import { join } from "node:path";
import { readCertificates, readKeyPair } from "../../../src/tls/pem.ts";
import { inFolder } from "../../kit/cli/process-kit.ts";
import { TestCluster } from "../../kit/rpc/cluster.ts";

const cluster = new TestCluster();
const own = cluster.member("a");
const authority = cluster.authority.cert;

/** The pair in the files, or the error's message. */
function read(cert: string | Uint8Array, key: string | Uint8Array = own.key) {
  return inFolder(async (folder) => {
    const [certFile, keyFile] = [join(folder, "cert"), join(folder, "key")];
    await Bun.write(certFile, cert);
    await Bun.write(keyFile, key);
    return readKeyPair({ flag: "--cert", path: certFile }, { flag: "--key", path: keyFile }).then(
      (pair) => ({ cert: pair.cert, key: pair.key }),
      (error: Error) => error.message.replaceAll(`${folder}/`, ""),
    );
  });
}

const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, "utf16le");

test.each<[string, (text: string) => string | Uint8Array]>([
  ["as it is", (text) => text],
  ["with a byte order mark", (text) => `\ufeff${text}`],
  ["in UTF-16", utf16],
  ["in big-endian UTF-16", (text) => utf16(text).swap16()],
  ["with CRLF", (text) => text.replaceAll("\n", "\r\n")],
  ["indented", (text) => text.replaceAll(/^/gm, "    ")],
  ["with \\n for newlines, in quotes", (text) => `"${text.replaceAll("\n", "\\n")}"`],
  ["with text around it", (text) => `Bag Attributes\n  friendlyName: a\n${text}\nend`],
])("a pair is read %s", async (_, write) => {
  expect(await read(write(own.cert), write(own.key))).toEqual({ cert: own.cert, key: own.key });
});

test("the key's certificate is first, for any order in the file", async () => {
  const chain = { cert: own.cert + authority, key: own.key };
  expect(await read(authority + own.cert)).toEqual(chain);
  expect(await read(own.cert + authority)).toEqual(chain);
  expect(await read(own.key + authority + own.cert, own.cert + own.key)).toEqual(chain);
});

test("an invalid file is reported with its reason", async () => {
  const passphrase = { cipher: "aes-256-cbc", passphrase: "secret" } as const;
  const key = createPrivateKey(own.key);
  for (const type of ["pkcs8", "sec1"] as const) {
    const encrypted = key.export({ type, format: "pem", ...passphrase }) as string;
    expect(await read(own.cert, encrypted)).toBe(
      "--key key is encrypted: decrypt it with openssl pkey -in FILE -out NEW",
    );
  }
  expect(await read(own.cert, own.cert)).toBe("--key key holds no PEM private key");
  expect(await read(own.key)).toBe("--cert cert holds no PEM certificate");
  expect(await read(authority)).toBe("--key key is not the key of a certificate in cert");
  const cut = own.cert.replace(/.{30}\n-----END/, "\n-----END");
  expect(await read(cut)).toStartWith("--cert cert holds a certificate that cannot be read: ");
});

test("comments between authorities are ignored", () =>
  inFolder(async (folder) => {
    const path = join(folder, "ca");
    const other = new TestCluster().authority.cert;
    await Bun.write(path, `# ours\n${authority}\n# theirs\n${other}`);
    const certificates = await readCertificates({ flag: "--ca", path });
    expect(certificates.map(String)).toEqual([authority, other]);
  }));
