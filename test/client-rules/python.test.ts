import { testTable } from "./table.ts";

testTable("Python with threads");
testTable("Python with asyncio");
