import { expect, test } from "bun:test";
import { silentLogger } from "../../../src/observe/logger.ts";
import { parseKeySources } from "../../../src/router/key-source.ts";
import { RequestKeys } from "../../../src/router/request-keys.ts";

function keyOf(sources: string, target: string, ...fields: string[]): string | null {
  return new RequestKeys(parseKeySources(sources), silentLogger).find(target, fields);
}

test.each([
  ["/rooms/:key/*", "/rooms/a", "a"],
  ["/rooms/:key/*", "/rooms/a/", "a"],
  ["/rooms/:key/*", "/rooms/a/b/c?d=/e", "a"],
  ["/rooms/:key/*", "/rooms/A+b%20%2F%c3%a9&%", "A+b /é&%"],
  ["/rooms/:key/*", "/rooms/\xc3\xa9", "é"],
  ["/rooms/:key/*", "//R%6Foms//a", "a"],
  ["/rooms/:key/*", "http://example.com/rooms/a", "a"],
  ["/rooms/:key/*", "/rooms/a/b/../c", "a"],
  ["/rooms/:key/*", "/rooms/?a", null],
  ["/rooms/:key/*", "/roomsa/b", null],
  ["/rooms/:key/*", "/v1/rooms/a", null],
  ["/rooms/:key", "/rooms/a/b", null],
  ["/:version/*/:key", "/v1/rooms/a", "a"],
  ["/rooms/:key, /chats/:key", "/chats/a", "a"],
])("the pattern %s finds in the path %s the key %p", (pattern, target, key) => {
  expect(keyOf(pattern, target)).toBe(key);
});

test.each(["/rooms/a/../b", "/rooms/a/%2E%2e/b", "/c/../rooms/a", "/rooms/./a", "/rooms/a\\b"])(
  "the path %s has another key when it is resolved, and is refused",
  (target) => expect(() => keyOf("/rooms/:key/*", target)).toThrow("the path has no clear key"),
);

test.each([
  ["room=a", "a"],
  ['b=c;room="a b" ; d', "a b"],
  ["room=a=+%3B", "a=+;"],
  ["room=a; room=a; room=", "a"],
  ["Room=a; b=room=c; room=", null],
])("the cookies %s have the key %p", (cookies, key) => {
  expect(keyOf("cookie:room", "/", "cookie", cookies)).toBe(key);
});

test("a request with different values in one source is refused", () => {
  expect(() => keyOf("cookie:a", "/", "cookie", "a=1", "cookie", "a=2")).toThrow(
    "a is given twice",
  );
  expect(() => keyOf("header:host", "http://a/", "host", "b")).toThrow("host is given twice");
  expect(keyOf("header:host", "/", ":authority", "a", "host", "a")).toBe("a");
});

test("of several sources with a key the first counts", () => {
  expect(keyOf("query:a,cookie:b", "/?a=1", "cookie", "b=2")).toBe("1");
  expect(keyOf("query:a,cookie:b", "/?A=1", "cookie", "b=2")).toBe("2");
});

test.each([
  "",
  "cookie:",
  "cookie:a,",
  "body:a",
  "/:key/:key",
  "/a/:key.json",
  "/a*/:key",
  "/:key/?a",
])("the source %j is refused with a fix", (text) =>
  expect(() => parseKeySources(text)).toThrow("give "),
);
