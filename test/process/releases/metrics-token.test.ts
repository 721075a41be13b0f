import { expect, test } from "bun:test";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { PROGRAM, testFolder } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { LAST_RELEASE } from "../../kit/released.ts";

const API = "/hedgerow.v1.HedgerowService";
/** Calls that read or write keys, with their bodies. */
const KEY_CALLS: Readonly<Record<string, string>> = {
  "/get": "/metrics",
  [`${API}/Get`]: '{"key":"/metrics"}',
  [`${API}/Put`]: '{"key":"/metrics"}',
  [`${API}/Keys`]: "{}",
  [`${API}/List`]: "{}",
};

/** Starts a node with the tokens of a manifest. Returns the status of a request with one of the Secret's tokens. */
async function serveSecret(manifestProgram: readonly string[], nodeProgram: readonly string[]) {
  const { items } = await Bun.$`${manifestProgram} k8s manifest --new-tokens --json`.quiet().json();
  const secret: Record<string, string> = items[0].stringData;
  const folder = await testFolder();
  await writeFile(join(folder, "tokens"), secret.tokens ?? "", { mode: 0o600 });
  const { url, process } = await serve(folder, ["--client-token-file", "tokens"], nodeProgram);
  expect(process.stderr).not.toContain("WARN");
  return async (key: string, path: string, body: string | null = null): Promise<number> => {
    const headers = { authorization: `Bearer ${secret[key]}`, "content-type": "application/json" };
    return (await fetch(url + path, { method: body ? "POST" : "GET", headers, body })).status;
  };
}

test("the manifest's token for Prometheus reads the metrics, and nothing else", async () => {
  const statusOf = await serveSecret(PROGRAM, PROGRAM);
  expect(await statusOf("metrics-token", "/metrics")).toBe(200);
  const others = { [`${API}/Status`]: "{}", [`${API}/SendToOwner`]: '{"key":"/metrics"}' };
  for (const [path, body] of Object.entries({ ...KEY_CALLS, ...others }))
    expect([path, await statusOf("metrics-token", path, body)]).toEqual([path, 403]);
});

test("each release accepts the other's Secret, and the last one gives Prometheus' new token no key", async () => {
  const released = [await LAST_RELEASE.binary()];
  const atReleased = await serveSecret(PROGRAM, released);
  expect(await atReleased("service-token", `${API}/Keys`, "{}")).toBe(200);
  for (const [path, body] of Object.entries(KEY_CALLS))
    expect([path, await atReleased("metrics-token", path, body)]).toEqual([path, 403]);

  const atCurrent = await serveSecret(released, PROGRAM);
  expect(await atCurrent("service-token", `${API}/Keys`, "{}")).toBe(200);
  expect(await atCurrent("metrics-token", "/metrics")).toBe(200);
}, 600_000);
