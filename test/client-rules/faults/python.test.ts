import { testFaults } from "./table.ts";

testFaults("Python with threads");
testFaults("Python with asyncio");
