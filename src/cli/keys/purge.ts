import { removalCommand } from "./removal-command.ts";

export default removalCommand("purge");
