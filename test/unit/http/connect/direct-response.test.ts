import { expect, test } from "bun:test";
import { DirectResponse } from "../../../../src/http/connect/direct-response.ts";

test("written data arrives in order, and the body ends with close", async () => {
  const answer = new DirectResponse(() => {});
  const text = new Response(answer.body).text();
  await answer.opened;
  void answer.write(Buffer.from("one "));
  void answer.write(Buffer.from("two"));
  answer.close();
  expect(await text).toBe("one two");
});

test("a write copies its bytes", async () => {
  const answer = new DirectResponse(() => {});
  const server = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    fetch: () => new Response(answer.body),
  });
  const response = fetch(server.url);
  await answer.opened;
  const bytes = new Uint8Array(256 * 1024).fill(7);
  const full = answer.write(bytes);
  bytes.fill(9);
  await full;
  void answer.write(Uint8Array.of(8));
  answer.close();
  const received = await (await response).bytes();
  await server.stop(true);
  expect(received.length).toBe(bytes.length + 1);
  expect(received.indexOf(9)).toBe(-1);
  expect(received.at(-1)).toBe(8);
});

test("the writer is informed of a reader that leaves, and later data is dropped", async () => {
  let left = 0;
  const answer = new DirectResponse(() => void left++);
  const reader = answer.body.getReader();
  const first = reader.read();
  await answer.opened;
  void answer.write(Buffer.from("x"));
  expect((await first).value).toEqual(new Uint8Array(Buffer.from("x")));
  await reader.cancel();
  expect(left).toBe(1);
  expect(answer.write(Buffer.from("y"))).toBeUndefined();
  answer.close();
});

test("a reader that leaves before its first read does not block the writer", async () => {
  const answer = new DirectResponse(() => {});
  await answer.body.cancel();
  await answer.opened;
});
