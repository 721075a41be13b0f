import { expect } from "bun:test";
import type { BulkDriver } from "./bulk-driver.ts";
import { digestOf, ITEMS_PER_MB, items } from "./items.ts";

/** Streams to the echo handler: twice without reading meanwhile, and then `duplexMb` in full duplex. */
export async function checkEchoes(sender: BulkDriver, duplexMb: number): Promise<void> {
  const echo = (mb: number, readsLast: boolean) =>
    sender.attempt("Stream", { count: mb * ITEMS_PER_MB, metadata: { echo: "yes" }, readsLast });
  const whole = (mb: number) => digestOf(items(mb * ITEMS_PER_MB));
  expect(await echo(5, true), sender.language).toEqual(whole(5));
  expect(await echo(200, true), sender.language).toEqual({
    code: "too_large",
    message: expect.stringContaining("read them while you send"),
  });
  expect(await echo(duplexMb, false), sender.language).toEqual(whole(duplexMb));
}
