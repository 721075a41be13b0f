import { expect, test } from "bun:test";
import { onAbort } from "../../../src/runtime/abort.ts";

test("each of many functions is called once when the signal aborts, unless it was removed", () => {
  const controller = new AbortController();
  const called: number[] = [];
  const leave = [0, 1, 2, 3].map((i) => onAbort(controller.signal, () => void called.push(i)));
  leave[1]?.();
  controller.abort();
  controller.abort();
  expect(called).toEqual([0, 2, 3]);
});

test("a called function may remove others", () => {
  const controller = new AbortController();
  const called: string[] = [];
  onAbort(controller.signal, () => {
    called.push("first");
    leave();
  });
  const leave = onAbort(controller.signal, () => void called.push("second"));
  controller.abort();
  expect(called).toEqual(["first"]);
});

test("the processor time for thousands of functions on one signal grows linearly", () => {
  const takes = (count: number) => {
    const { signal } = new AbortController();
    const before = process.cpuUsage();
    const leave = Array.from({ length: count }, () => onAbort(signal, () => {}));
    for (const each of leave) each();
    return process.cpuUsage(before).user / 1e3;
  };
  takes(50_000);
  expect(takes(50_000)).toBeLessThan(1_000); // 10 s or more with one listener per function
});
