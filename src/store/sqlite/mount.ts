import { readFileSync, realpathSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { usageError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";

export interface Mount {
  readonly directory: string;
  /** The kernel's name of the type, such as ext4 or nfs4. */
  readonly type: string;
  /** `major:minor` in hexadecimal, as in /proc/locks. */
  readonly device: string;
  /** Whether SQLite's locks and shared memory work there, for all processes that can reach the file. */
  readonly locking: "works" | "fails" | "unknown";
}

/** File systems of this machine's kernel. fuseblk is a local disk (NTFS, exFAT). */
const LOCAL = new Set(
  `ext2 ext3 ext4 xfs btrfs zfs f2fs bcachefs jfs nilfs2 ubifs tmpfs ramfs rootfs overlay aufs
   vfat exfat ntfs3 hfsplus fuseblk`.split(/\s+/),
);
/** File systems over a network, or shared with a virtual machine's host. */
const SHARED = /^(nfs|cifs|smb|9p|virtiofs|fuse|afs|ceph|glusterfs|lustre|vboxsf)/;

/** The mount that contains `path`, which need not exist; null if the system does not report it (macOS). */
export function describeMount(path: string): Mount | null {
  if (process.platform !== "linux") return null;
  return findMount(readFileSync("/proc/self/mountinfo", "utf8"), realPath(path));
}

/** Finds the mount in the text of /proc/self/mountinfo. `path` must be absolute and without symbolic links. */
export function findMount(mountinfo: string, path: string): Mount | null {
  let found: Mount | null = null;
  for (const line of mountinfo.split("\n")) {
    const [, , device, , escaped] = line.split(" ");
    const [, type] = / - (\S+) /.exec(line) ?? []; // after a varying number of fields
    if (device === undefined || escaped === undefined || type === undefined) continue;
    const directory = unescapeField(escaped);
    const within = directory === "/" || path === directory || path.startsWith(`${directory}/`);
    // Of two mounts on one directory the later one covers the earlier.
    if (within && directory.length >= (found?.directory.length ?? 0)) {
      found = { directory, type, device: hexadecimal(device), locking: lockingOf(type) };
    }
  }
  return found;
}

/** Throws `invalid_argument` for a share that is not accepted. Otherwise warns unless SQLite's locks are known to work. */
export function checkMount(mount: Mount | null, acceptsShare: boolean, logger: Logger): void {
  if (mount === null || mount.locking === "works") return;
  const { type, directory } = mount;
  if (mount.locking === "fails" && !acceptsShare) {
    throw usageError(
      `SQLite's locks do not hold on ${type} at ${directory}, so two nodes could write at once: choose a store on a local disk, or give --sqlite-on-share (sqliteOnShare) if only this machine uses the file`,
    );
  }
  const problem =
    mount.locking === "fails"
      ? "SQLite's locks do not hold on this file system"
      : "it is not known whether SQLite's locks hold on this file system";
  logger.warn(`${problem}: choose a --store on a local disk`, { type, directory });
}

function lockingOf(type: string): Mount["locking"] {
  if (LOCAL.has(type)) return "works";
  return SHARED.test(type) ? "fails" : "unknown";
}

function hexadecimal(device: string): string {
  return device
    .split(":")
    .map((number) => Number(number).toString(16).padStart(2, "0"))
    .join(":");
}

/** The table of mounts contains spaces and similar characters as octal numbers. */
function unescapeField(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  );
}

/** The absolute path. Resolves the symbolic links of its existing part. */
export function realPath(path: string): string {
  const absolute = resolve(path);
  try {
    return realpathSync(absolute);
  } catch {
    const parent = dirname(absolute);
    return parent === absolute ? absolute : join(realPath(parent), basename(absolute));
  }
}
