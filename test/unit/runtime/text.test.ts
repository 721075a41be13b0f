import { expect, test } from "bun:test";
import { decodeText } from "../../../src/runtime/decode-text.ts";
import { contentLines, settingText, shownUrl } from "../../../src/runtime/text.ts";

test("files may be UTF-8 or UTF-16 with a byte order mark", () => {
  const text = "ro ключ\n";
  const utf16 = Buffer.from(text, "utf16le");
  const files = [
    Buffer.from(text),
    Buffer.from(`\ufeff${text}`),
    Buffer.concat([Buffer.from([0xff, 0xfe]), utf16]),
    Buffer.concat([Buffer.from([0xfe, 0xff]), Buffer.from(utf16).swap16()]),
  ];
  for (const file of files) expect(decodeText(file)).toBe(text);
  expect(() => decodeText(utf16)).toThrow("save it as UTF-8");
  expect(decodeText(Buffer.from("# a\0"))).toBe("# a\0");
  expect(decodeText(new Uint8Array())).toBe("");
  expect(decodeText(Uint8Array.of(0x61, 0xe9))).toBe("a\ufffd");
});

test("lines keep their numbers with any line end, without comments, empty lines and white space", () => {
  expect(contentLines("# a\r\n\r\n b \n\u00a0\rc")).toEqual([
    { number: 3, text: "b" },
    { number: 5, text: "c" },
  ]);
});

test("a setting loses the white space and quotes around it", () => {
  for (const typed of ["5s", " 5s\n", '"5s"', "' 5s'\r\n", "\ufeff5s"])
    expect(settingText(typed)).toBe("5s");
  for (const typed of ['"', `"5s'`, 'a"b"']) expect(settingText(typed)).toBe(typed);
});

test("a URL is shown without user, password and query, also a mistyped one", () => {
  for (const [url, shown] of [
    ["http://a.example:9090/path", "http://a.example:9090/path"],
    ["127.0.0.1:8080", "127.0.0.1:8080"],
    ["https://me:secret@a.example/x", "https://a.example/x"],
    ["https://a.example/x?key=secret", "https://a.example/x"],
    ["POSTGRES://me:se@cret@a.example/db", "POSTGRES://a.example/db"],
    ["http://me:se?cret@a.example", "http://..."],
    ["http://a.example?key=sec@ret", "http://..."],
    ["http://a.example,http://me:secret@b.example", "http://..."],
    ["mysql:me:secret@a.example", "mysql:a.example"],
    ["host=a.example password=secret", "host"],
  ] as const) {
    expect(shownUrl(url)).toBe(shown);
  }
});
