import { join } from "node:path";
import { testTable } from "./table.ts";

testTable("TypeScript", async () => [process.execPath, join(import.meta.dir, "runners/runner.ts")]);
