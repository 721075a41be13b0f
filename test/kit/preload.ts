import { afterEach, beforeEach } from "bun:test";
import { configureGlobal } from "fast-check";
import { closeAll } from "./at-end.ts";
import { BASE_SEED, restartRandom } from "./seeds.ts";

configureGlobal({ seed: BASE_SEED });

// Before npm 12, `npx --allow-scripts=bun` passes its flag on in this variable. With it, npm 11 refuses each install in a project.
delete process.env.npm_config_allow_scripts;

// CI may run in a pod, where a node refuses the default store.
delete process.env.KUBERNETES_SERVICE_HOST;

// Registered here, since Bun runs the hooks of a shared module only for the first file that imports the module.
beforeEach(restartRandom);
afterEach(closeAll);
