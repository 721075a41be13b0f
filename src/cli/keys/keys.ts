import { COMPANION_ROOTS } from "../../keys/read/prefix-rules.ts";
import { timeText } from "../../rpc/timestamp.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { printPages } from "../output.ts";

/** Sorts after all other characters. */
const LAST_CHARACTER = "\u{10ffff}";

export default command({
  operands: { "[PREFIX]": "list only keys with this prefix; default: all" },
  flags: {
    ...typedFlags("Keys", {
      internal: {
        ...values.SWITCH,
        help: "also list the keys in which Hedgerow keeps actors' alarms, activities and the ids of their calls; without this flag, they are listed only into a pipe, with --json, or for a prefix that begins with __",
      },
    }),
    ...CLIENT_FLAGS,
  },
  async run(context, config, [prefix = ""]) {
    const listsAll =
      config.internal || config.json || !context.stdout.isTerminal || prefix.startsWith("__");
    const hiddenRootOf = (key: string): string | undefined =>
      listsAll ? undefined : COMPANION_ROOTS.find((root) => key.startsWith(root));
    let hasHidden = false;
    // The reader of the output sets the pace, so each page has its own timeout.
    const pages = async function* () {
      let pageToken = "";
      do {
        const page = await withClient(context, config, (client) =>
          client.keys({ prefix, pageToken }),
        );
        const listed = page.keys.filter(({ key }) => hiddenRootOf(key) === undefined);
        hasHidden ||= listed.length < page.keys.length;
        yield listed.map(({ key, oldest, newest }) => ({
          key,
          oldest: timeText(oldest),
          newest: timeText(newest),
        }));
        pageToken = pastRoot(page.nextPageToken, hiddenRootOf(page.nextPageToken));
      } while (pageToken !== "");
    };
    await printPages(context, pages(), {
      json: config.json,
      columns: { oldest: "FIRST WRITTEN", newest: "LAST WRITTEN", key: "KEY" },
      none: `no key begins with ${JSON.stringify(prefix)}`,
    });
    if (hasHidden)
      context.stderr.write(
        "--internal also lists the rows of actors' alarms, activities and ids\n",
      );
  },
});

/** A page token is the key after which the page begins. So one token skips all rows of a root, of which there may be millions. */
function pastRoot(pageToken: string, root: string | undefined): string {
  if (root === undefined || pageToken.startsWith(root + LAST_CHARACTER)) return pageToken;
  return root + LAST_CHARACTER;
}
