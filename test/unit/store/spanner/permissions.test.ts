import { expect, test } from "bun:test";
import { join } from "node:path";
import { NODE_PERMISSIONS } from "../../../../src/store/spanner/doctor.ts";
import { NODE_ROLE } from "../../../../src/store/spanner/errors.ts";

test("the guide gives nodes the permissions that doctor checks", async () => {
  const guide = await Bun.file(join(import.meta.dir, "../../../../docs/operate/spanner.md")).text();
  const [, permissions = ""] = /--permissions=(\S+)/.exec(guide) ?? [];
  expect(permissions.split(",").sort()).toEqual([...NODE_PERMISSIONS].sort());
  expect(guide).toContain(`Nodes and \`schema apply\` need \`${NODE_ROLE}\``);
});
