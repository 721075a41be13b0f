import { testFaults } from "./table.ts";

testFaults("Python with asyncio");
