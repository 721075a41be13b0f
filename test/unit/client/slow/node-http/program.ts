// Runs all cases, and prints each one's name when it has passed. An unhandled event ends the process.
import { CASES, World } from "./cases.ts";

for (const [name, run] of Object.entries(CASES)) {
  using world = await World.start();
  await run(world);
  console.log(name);
}
