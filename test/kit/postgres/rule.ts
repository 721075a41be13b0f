import { beforeAll, describe } from "bun:test";
import { findPostgres, sharedPostgres } from "./server.ts";

/** Describes tests that need PostgreSQL. Without PostgreSQL they are skipped, with the reason on stderr. */
export function describeWithPostgres(name: string, tests: () => void): void {
  if (findPostgres() === null) {
    process.stderr.write(`SKIPPED: ${name}: there is no PostgreSQL: apt-get install postgresql\n`);
    describe.skip(name, tests);
    return;
  }
  describe(name, () => {
    // Starts the server before the tests, since its start would count towards a test's timeout.
    beforeAll(async () => void (await sharedPostgres()));
    tests();
  });
}
