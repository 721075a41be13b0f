import { removalCommand } from "./removal-command.ts";

export default removalCommand("delete");
