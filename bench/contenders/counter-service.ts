// The service of `bench actors` in Node. Its argument is the URL to which it attaches. It prints `{}` when it is ready, and
// ends with its stdin.
import { attach } from "hedgerow/client";
import { COUNTERS } from "./counter-actors.ts";

await attach(process.argv[2] as string, { actors: Object.values(COUNTERS) });
console.log("{}");
process.stdin.on("end", () => process.exit()).resume();
