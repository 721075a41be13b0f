import { isHandle } from "../../api/checks/spill-handle.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../flags.ts";

export default command({
  operands: {
    NAME: 'name of a spill store of the called node, or the handle that "hedgerow spill stats" prints',
  },
  flags: { ...SERVER_FLAGS, timeout: CLIENT_FLAGS.timeout },
  async run(context, config, [name = ""]) {
    await withClient(context, config, async (client) => {
      if (isHandle(name)) await client.spillFree({ handle: name });
      else await client.spillClose({ name });
    });
  },
});
