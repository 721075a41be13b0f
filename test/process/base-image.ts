// Stand-ins for the bases of the Dockerfile, made of this machine's files. Imports nothing of src.
import { chmod, copyFile, mkdir, realpath, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";

/** Variables of gcr.io/distroless/base-debian13:nonroot. */
export const BASE_ENV = {
  PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
  SSL_CERT_FILE: "/etc/ssl/certs/ca-certificates.crt",
} as const;

/** Id of the user `nonroot` and of the group `nonroot`. */
export const NONROOT = 65532;

/** Libraries that the binary may need. The real base also has the rest of glibc, and OpenSSL. */
const LIBRARIES = ["libc.so.6", "libm.so.6", "libpthread.so.0", "libdl.so.2"];

const FILES = {
  "etc/passwd": `root:x:0:0:root:/root:/sbin/nologin
nobody:x:65534:65534:nobody:/nonexistent:/sbin/nologin
nonroot:x:${NONROOT}:${NONROOT}:nonroot:/home/nonroot:/sbin/nologin
`,
  "etc/group": `root:x:0:\nnobody:x:65534:\ntty:x:5:\nstaff:x:50:\nnonroot:x:${NONROOT}:\n`,
  "etc/nsswitch.conf": "passwd: compat\ngroup: compat\nhosts: files dns\n",
} as const;

/** Makes the base's root file system in an empty folder: no shell, no other program, no device. */
export async function makeBase(root: string): Promise<void> {
  await chmod(root, 0o755);
  for (const folder of ["proc", "home/nonroot", "root", "usr/share/zoneinfo", "etc/ssl/certs"]) {
    await mkdir(join(root, folder), { recursive: true });
  }
  await mkdir(join(root, "tmp"));
  await chmod(join(root, "tmp"), 0o1777);
  for (const [path, text] of Object.entries(FILES)) await writeFile(join(root, path), text);
  const certificates = "/etc/ssl/certs/ca-certificates.crt";
  if (await Bun.file(certificates).exists()) await copyFile(certificates, join(root, certificates));
  for (const [name, path] of await librariesOf(process.execPath)) {
    if (isLoader(name) || LIBRARIES.includes(name)) await copyTo(root, path);
  }
}

/** Makes the root file system of the build stage in an empty folder: bun, a shell and mkdir. */
export async function makeBuilder(root: string): Promise<void> {
  await makeBase(root);
  const programs = {
    "/usr/local/bin/bun": process.execPath,
    "/bin/sh": "/bin/sh",
    "/bin/mkdir": "/bin/mkdir",
  };
  for (const [target, program] of Object.entries(programs)) await addProgram(root, program, target);
}

/** Copies a program of this machine to `target` in a root file system, with its libraries. */
export async function addProgram(root: string, program: string, target: string): Promise<void> {
  await copyTo(root, program, target);
  // Without this machine's ld.so.cache the loader searches only its own folders.
  for (const [name, path] of await librariesOf(program))
    await copyTo(root, path, /^(\/usr)?\/lib/.test(path) ? path : `/usr/lib/${name}`);
}

async function copyTo(root: string, path: string, target = path): Promise<void> {
  await mkdir(dirname(join(root, target)), { recursive: true });
  await copyFile(await realpath(path), join(root, target));
}

/** Paths of the libraries that a program is linked to. The loader has its path as name. */
async function librariesOf(program: string): Promise<Map<string, string>> {
  const listing = await Bun.$`ldd ${program}`.text();
  const lines = listing.matchAll(/^\s*(\S+)(?: => (\/\S+))? \(0x/gm);
  const found = [...lines].map(([, name = "", path = name]) => [name, path] as const);
  return new Map(found.filter(([, path]) => path.startsWith("/"))); // the kernel's library has no path
}

function isLoader(name: string): boolean {
  return name.startsWith("/");
}
