import * as z from "zod/mini";
import { statePrefixesProblem } from "../../keys/state-prefixes/prefix-checks.ts";
import { parseQueueGrant } from "../../store/queue-grants.ts";

/** `subs/=billing,orders/=shop`. The items are sorted, since `doctor` compares the nodes' lists as texts. */
export const inboxList = {
  value: "PREFIX=ROLE,...",
  schema: z.pipe(
    z.string(),
    z.transform((text, { issues }): readonly string[] => {
      const items = text === "" ? [] : text.split(",").map((item) => item.trim());
      const [message] = items.flatMap((item) => problemOf(item) ?? []);
      if (message !== undefined) issues.push({ code: "custom", message, input: text });
      return [...new Set(items)].toSorted();
    }),
  ) as z.ZodMiniType<readonly string[], string>,
  neverEmpty: "give a prefix and a role, such as subs/=billing",
};

function problemOf(item: string): string | null {
  const grant = parseQueueGrant(item);
  return typeof grant === "string" ? grant : statePrefixesProblem([grant.prefix]);
}
