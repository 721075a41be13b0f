import { afterEach } from "bun:test";
import { closeAll } from "./at-end.ts";

// Registered here, since Bun runs the hooks of a shared module only for the first file that imports the module.
afterEach(closeAll);
