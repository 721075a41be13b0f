import { expect, test } from "bun:test";
import { maskSecrets, storedError } from "../../../src/runtime/secrets.ts";
import {
  failedProgress,
  postponedProgress,
  rejectedProgress,
  restingProgress,
} from "../../../src/actors/inbox/call-rules.ts";
import type { StoredCall } from "../../../src/store/inbox-ports.ts";

// Each text has its secrets between < and >.
test.each([
  "cannot reach postgres://app:<hunter2>@db:5432/shop: refused",
  "postgresql+psycopg://me@server:<p@s/s#w?rd>@db/shop",
  "redis://:<one>@a:6379,redis://:<two>@b:6379 are down",
  "amqp://app:<1234>@queue",
  "fatal: cannot access 'https://<ghp_abc>@github.com/a/b'",
  "cut by the client: postgres://app:<hunt>",
  "open app:<hun:ter2>@tcp(db:3306)/shop: refused",
  'Get "https://api.test/v1?access_token=<abc.def>&page=2": EOF',
  'Get "https://api.test/v1?page=2&key=<AIza-1>": EOF',
  "https://s3.test/a?X-Amz-Credential=<AK%2F1>&X-Amz-Signature=<f00>",
  "host=db password=<a&b;c> user=app",
  "host=db password='<two \\' words>' user=app",
  "Server=db;Pwd=<hunter2>;AccountKey=<YQ==>;Database=shop",
  "PGPASSWORD=<hunter2> AWS_SECRET_ACCESS_KEY=<a/b> DB_PASS=<x> psql",
  '{"user":"app","password":"<hun\\"ter2>","apiKey":"<k>"}',
  'body "{\\"client_secret\\":\\"<abc>\\",\\"id\\":1}"',
  "KeyError: {'token': '<abc>', 'id': 1}",
  'Settings(api_key="<abc>", debug=True)',
  "{User:app Password:<hunter2>}",
  "password: <hunter>",
  "X-Api-Key: <3f9a>",
  "Authorization: <Basic YTpi>",
  "sent Bearer <eyJh.eyJz.c2ln> to the provider",
  "Command '['mysql', '--password', '<hunter2>']' returned 1",
  "vault login --auth-token <abc> failed",
  'cut by the client: {"password": "<hun ter>',
])("the secrets of %s are masked", (marked) => {
  const masked = maskSecrets(marked.replace(/[<>]/g, ""));
  expect(masked.replace(/"$/, "")).toBe(marked.replace(/<.*?>/g, "...").replace(/"$/, ""));
  expect(maskSecrets(masked)).toBe(masked);
});

test.each([
  "cannot reach postgres://app@db:5432/shop",
  "cannot reach http://db:8080",
  "cannot reach http://[::1]:8080",
  "http://example.com: connection refused",
  "404 for https://api.test:8443/users/ann@example.com",
  '{"url":"http://api:80","mail":"ann@example.com"}',
  'password authentication failed for user "app"',
  "invalid token: expired",
  "cannot read the secret: permission denied",
  "the key=orders/1 has max_tokens=5 and bypass=1",
])("%s stays as it is", (text) => {
  expect(maskSecrets(text)).toBe(text);
});

test("a secret is masked before the error is cut", () => {
  const stored = storedError(`${"x".repeat(470)} postgres://app:1234567890123456789@db failed`);
  expect(stored).toEndWith("postgres://app:...@db failed");
  expect(storedError("x".repeat(499) + "😀".repeat(9))).toBe(`${"x".repeat(499)}\ufffd`);
});

// With quadratic time, one such text would take many minutes.
test.each([
  "a",
  "://",
  "://a:",
  "a:",
  "@",
  "password=",
  'token="\\',
  ")",
  "&a",
  " ",
  "--a-",
  "bearer ",
  " a:@tcp(",
])("a megabyte of %j takes linear time, and hides no secret", (piece) => {
  for (const start of ["", "http://", "token=", "@tcp( "]) {
    const before = process.cpuUsage();
    const text = `${start}${piece.repeat(1e6 / piece.length)}" x password=hunter2`;
    expect(maskSecrets(text).includes("hunter2")).toBe(false);
    expect(process.cpuUsage(before).user / 1e6).toBeLessThan(5);
  }
});

test("each kind of error of a queued call is masked before it is stored", () => {
  const call = { attempts: 1, unended: 0, ageMs: 0 } as StoredCall;
  const error = "postgres://app:hunter2@db";
  const stored = [
    failedProgress(call, error, 0),
    postponedProgress(call, error),
    restingProgress(call, error),
    rejectedProgress(call, error),
  ];
  expect(stored.map((each) => each.error)).toEqual(Array(4).fill("postgres://app:...@db"));
});
