import { expect, test } from "bun:test";
import { retryLine } from "../../../src/cli/exit.ts";

test.each(["", ": try again", ": try again later"])(
  "the notice of a retry after a message that ends in %j says once that it tries again",
  (advice) => {
    const line = retryLine(new Error(`the node is starting${advice}`));
    expect(line).toBe("hedgerow: the node is starting: trying again\n");
  },
);
