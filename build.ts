// `bun run build`: builds the binary and the packages for this machine into dist. It is no script of package.json: for a git
// dependency that has one, npm installs all development tools.
import { runBun } from "./scripts/bun.ts";

runBun(["install", "--frozen-lockfile", "--silent"]);
runBun(["scripts/build.ts", "--packages"]);
