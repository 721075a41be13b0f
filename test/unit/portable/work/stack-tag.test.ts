import { expect, test } from "bun:test";
import { StackTag } from "../../../../src/portable/work/stack-tag.ts";

test("among many tags, only those of the running work are callers, before and after an await", async () => {
  const tags = Array.from({ length: 20 }, () => new StackTag());
  const callers = () => tags.flatMap((tag, index) => (tag.isCaller ? [index] : []));
  const work = async () => {
    const before = callers();
    await new Promise(setImmediate);
    return [before, callers()];
  };
  for (let index = 1; index < tags.length; index++) {
    const [outer, inner] = [tags[0], tags[index]] as [StackTag, StackTag];
    const found = [0, index];
    expect(await outer.run(() => inner.run(work))).toEqual([found, found]);
  }
  expect(await work()).toEqual([[], []]);
});

test("a function that throws at once leaves no mark", () => {
  const tag = new StackTag();
  const fail = () => {
    throw new Error("failing on purpose");
  };
  expect(() => tag.run(fail)).toThrow("failing on purpose");
  expect(tag.isCaller).toBe(false);
});

test("a timer that running work has only created is no caller", async () => {
  const tag = new StackTag();
  const work = async () => {
    const inTimer = await new Promise((resolve) => setTimeout(() => resolve(tag.isCaller), 0));
    return { inTimer, inWork: tag.isCaller };
  };
  expect(await tag.run(work)).toEqual({ inTimer: false, inWork: true });
});
