import { expect, spyOn, test } from "bun:test";
import { readdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Hedgerow, memoryNetwork } from "../../../../src/index.ts";
import * as mounts from "../../../../src/store/sqlite/mount.ts";
import { checkMount, describeMount, findMount } from "../../../../src/store/sqlite/mount.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { RecordingLogger } from "../../../kit/rpc/nodes.ts";

const MOUNTS = `1 1 0:2 / / rw - rootfs rootfs rw
28 1 254:0 / / rw,relatime - ext4 /dev/vda rw
30 28 0:40 / /data rw,relatime shared:1 - nfs4 server:/export rw,vers=4.2
31 30 0:41 / /data/local rw shared:2 master:1 - tmpfs tmpfs rw
32 28 0:42 / /mnt/my\\040share rw - cifs //server/share rw
33 28 0:43 / /shared rw - 9p host rw,trans=virtio
34 28 0:44 / /vm rw - virtiofs vm rw
35 28 0:45 / /far rw - fuse.sshfs user@far rw
36 28 8:17 / /usb rw - fuseblk /dev/sdb1 rw
37 28 0:46 /a /host rw - fakeowner grpcfuse rw
38 28 0:47 / /big rw - gpfs big rw
`;

test("the innermost mount that contains a path is found", () => {
  const at = (path: string) => findMount(MOUNTS, path);
  expect(at("/data/x.db")).toEqual({
    directory: "/data",
    type: "nfs4",
    device: "00:28",
    locking: "fails",
  });
  expect(at("/data/local/x.db")).toMatchObject({ directory: "/data/local", type: "tmpfs" });
  expect(at("/database/x.db")).toEqual({
    directory: "/",
    type: "ext4",
    device: "fe:00",
    locking: "works",
  });
  expect(at("/data")).toMatchObject({ type: "nfs4" });
  expect(at("/mnt/my share/x.db")).toMatchObject({ type: "cifs", locking: "fails" });
  expect(findMount("", "/x")).toBeNull();
});

test.each([
  ["works", ["/usb/x", "/data/local/x", "/x"]],
  ["fails", ["/shared/x", "/vm/x", "/far/x", "/data/x"]],
  ["unknown", ["/host/x", "/big/x"]],
] as const)("where SQLite's locking %s", (locking, paths) => {
  for (const path of paths) expect(findMount(MOUNTS, path)?.locking).toBe(locking);
});

test.skipIf(process.platform !== "linux")("an unknown file system is named", () => {
  const logger = new RecordingLogger();
  checkMount(describeMount("/proc/hedgerow.db"), false, logger);
  expect(logger.lines).toHaveLength(1);
  expect(logger.lines[0]).toStartWith("it is not known whether");
  expect(logger.lines[0]).toEndWith('{"type":"proc","directory":"/proc"}');
});

test.skipIf(process.platform !== "linux")("a file that does not exist yet has a mount", () => {
  const mount = describeMount(join(tmpdir(), "no", "such", "file.db"));
  expect(mount?.directory.startsWith("/")).toBe(true);
  expect(mount?.type).not.toBe("");
});

test("a node refuses a share before it creates the file, unless sqliteOnShare is set", async () => {
  // No test can mount NFS, so the kernel's table of mounts is replaced.
  using _ = spyOn(mounts, "describeMount").mockReturnValue(findMount(MOUNTS, "/data/x.db"));
  const folder = await testFolder();
  const options = { store: `sqlite:${folder}/x.db`, network: memoryNetwork() };
  await expect(Hedgerow.start(options).then((node) => node.stop())).rejects.toThrow(
    /^SQLite's locks do not hold on nfs4 at \/data, .* --sqlite-on-share/,
  );
  expect(await readdir(folder)).toEqual([]);
  await (await Hedgerow.start({ ...options, sqliteOnShare: true })).stop();
  expect(await readdir(folder)).toContain("x.db");
});
