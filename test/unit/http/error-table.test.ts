import { expect, test } from "bun:test";
import { join } from "node:path";
import { isOutcomeUnknownToClient, mayRepeat } from "../../../src/client/transport/retry-rules.ts";
import { ERROR_CODES, ERROR_REASONS, type ErrorCode, HedgerowError } from "../../../src/errors.ts";
import { errorResponse } from "../../../src/rpc/errors.ts";

const text = await Bun.file(join(import.meta.dir, "../../../docs/reference/errors.md")).text();

test("reference/errors.md lists each code under its transport codes", async () => {
  const block = /```text\nin JSON .*\n([^`]+)```/.exec(text)?.[1] ?? "";
  const documented = block
    .trim()
    .split("\n")
    .flatMap((line) => {
      const [json, http, asText, ...codes] = line.split(/[ ,]+/);
      return codes.map((code) => [code, json, http, asText]);
    });
  const sent = Object.entries(ERROR_CODES).map(async ([code, { http }]) => {
    const response = errorResponse(new HedgerowError(code as ErrorCode, "why"));
    const { code: top, details } = await response.json();
    return [details[0].debug.code, top, `${response.status}`, `${http}`];
  });
  expect(documented.toSorted()).toEqual((await Promise.all(sent)).toSorted());
});

test("reference/errors.md says for each code whether the call took effect, as the client assumes", () => {
  const rows = [...text.matchAll(/^\| `(\w+)` +\| (no|maybe|yes) +\| (.+?) +\|$/gm)];
  expect(rows.map(([, code]) => code)).toEqual(Object.keys(ERROR_CODES));
  for (const [, code, done = "", advice] of rows) {
    const error = new HedgerowError(code as ErrorCode, "why");
    if (isOutcomeUnknownToClient(error)) expect([code, done]).toEqual([code, "maybe"]);
    else if (mayRepeat(error, "at most once")) expect([code, done]).toEqual([code, "no"]);
    else expect(["no", "maybe"]).toContain(done);
    expect(advice).toMatch(/^[^:]+: .+\.$/);
  }
});

test("proto/README.md lists each reason with its codes", async () => {
  const page = await Bun.file(join(import.meta.dir, "../../../proto/README.md")).text();
  const rows = [...page.matchAll(/^\| `(\w+)` +\| (`[\w`, ]+`) +\|/gm)];
  const listed = rows.map(([, reason, codes = ""]) => [reason, codes.match(/\w+/g)]);
  expect(Object.fromEntries(listed)).toEqual(ERROR_REASONS);
});
