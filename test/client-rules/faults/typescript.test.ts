import { testFaults } from "./table.ts";

testFaults("TypeScript");
