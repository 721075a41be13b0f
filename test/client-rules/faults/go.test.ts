import { testFaults } from "./table.ts";

testFaults("Go");
