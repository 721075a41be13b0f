import { listCommand } from "./list.ts";

export default listCommand({ barePipe: false });
