import { afterEach, beforeEach } from "bun:test";
import { configureGlobal } from "fast-check";
import { closeAll } from "./at-end.ts";
import { BASE_SEED, restartRandom } from "./seeds.ts";

configureGlobal({ seed: BASE_SEED });

// Registered here, since Bun runs the hooks of a shared module only for the first file that imports the module.
beforeEach(restartRandom);
afterEach(closeAll);
