import { expect, test } from "bun:test";
import { describeWithPostgres } from "./rule.ts";
import { sharedPostgres, WANTED_VERSION } from "./server.ts";

describeWithPostgres("the tests' server", () => {
  test(`has the major version ${WANTED_VERSION ?? "of any release"}`, async () => {
    const [row] = await (await sharedPostgres()).sql("SHOW server_version");
    expect(row?.server_version).toMatch(new RegExp(`^${WANTED_VERSION ?? "\\d+"}\\D`));
  });
});
