import { create } from "@bufbuild/protobuf";
import { expect, test } from "bun:test";
import { servicesOf } from "../../../../src/actors/workers/prefix-services.ts";
import { ProcessStateHandlers } from "../../../../src/attach/state-handlers.ts";
import { StateHandlerSchema } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";

function groupOf(...prefixes: string[]): { handlers: ProcessStateHandlers } {
  const handlers = prefixes.map((prefix) => create(StateHandlerSchema, { prefix }));
  return { handlers: new ProcessStateHandlers(handlers) };
}

test("prefixes that workers link belong to one service, in any order of the workers", () => {
  const groups = [groupOf("d/", "c/"), groupOf("x/"), groupOf("b/", "a/"), groupOf("d/", "b/")];
  for (const each of [groups, groups.toReversed()])
    expect(Object.fromEntries(servicesOf(each))).toEqual({
      "a/": "a/",
      "b/": "a/",
      "c/": "a/",
      "d/": "a/",
      "x/": "x/",
    });
});
