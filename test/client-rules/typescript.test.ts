import { testTable } from "./table.ts";

testTable("TypeScript");
