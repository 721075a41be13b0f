// Version 1 of the shop, for the last release's client. migration.test.ts describes the shop.
import { attach, keyState, textOf } from "hedgerow/client";

const shops = keyState({
  initial: { revenue: 0, serial: 0, audits: 0 },
  onMessage(shop, data, step) {
    const [serial, amount] = JSON.parse(textOf(data)).args;
    if (shop.serial === 0) step.setAlarm(2_000);
    if (serial > shop.serial) Object.assign(shop, { serial, revenue: shop.revenue + amount });
    return String(shop.revenue);
  },
  onAlarm(shop, step) {
    shop.audits++;
    step.setAlarm(2_000);
  },
});

await attach(process.argv[2], { keyStates: { "shops/": shops }, closeOnSignal: true });
console.log("attached");
