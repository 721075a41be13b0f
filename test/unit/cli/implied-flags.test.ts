import { expect, test } from "bun:test";
import { impliedFlags } from "../../../src/cli/serve/implied-flags.ts";

const NONE = { attach: false, shards: null, statePrefix: [] };
const PREFIX = { ...NONE, statePrefix: ["games/"] };
const SERVICE = new URL("http://127.0.0.1:1/");

test.each([
  { onSend: SERVICE },
  { onBroadcast: SERVICE },
  { onKey: SERVICE },
  { route: ":3000" },
  { passive: true },
  { shards: 7 },
])("with %j neither a prefix nor a temporary store implies --attach", (flags) => {
  const implied = { attach: false, shards: "shards" in flags ? 7 : null };
  expect(impliedFlags({ ...PREFIX, ...flags }, { isStoreTemporary: false })).toMatchObject(implied);
  expect(impliedFlags({ ...NONE, ...flags }, { isStoreTemporary: true })).toMatchObject(implied);
});

test("with HEDGEROW_ATTACH=false a prefix implies no --attach", () => {
  expect(impliedFlags(PREFIX, { isStoreTemporary: false }).attach).toBe(true);
  expect(impliedFlags(PREFIX, { isStoreTemporary: false, isAttachSet: true }).attach).toBe(false);
});

test.each([true, false])("--attach implies no shards (temporary store: %p)", (isStoreTemporary) => {
  expect(impliedFlags({ ...NONE, attach: true }, { isStoreTemporary }).shards).toBeNull();
});
