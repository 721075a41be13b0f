import { actionButton, type PageAction } from "./actions.ts";
import { CallError, CONFLICT, call, INVALID_ARGUMENT } from "./api.ts";
import { byId, element, keyText, show } from "./dom.ts";
import { draftNewKey } from "./key-details.ts";
import { hrefOf, parameter } from "./route.ts";

export function showNewKeyButton(): void {
  show("new-key", actionButton("New key", "New key", newKeyAction));
}

/** Asks for the key, and opens its editor. Nothing is written until the user saves the value. */
function newKeyAction(): PageAction {
  const prefix = parameter("prefix");
  const input = element("input", {
    id: "new-key-name",
    autocomplete: "off",
    autocapitalize: "off",
    spellcheck: "false",
    autofocus: "",
  });
  input.value = prefix;
  input.onkeydown = ({ key, isComposing }) => {
    if (key === "Enter" && !isComposing) byId("proceed").click();
  };
  return {
    question: "New key",
    details: [element("label", { for: "new-key-name" }, "Key, such as flags/search"), input],
    verb: "Edit its value",
    async perform() {
      const key = input.value;
      if (key === "") throw new CallError(INVALID_ARGUMENT, "The key is empty: type one.");
      const { entries: [newest] = [] } = await call("Get", { key, limit: 1 });
      if (newest !== undefined && !newest.deleted)
        throw new CallError(
          CONFLICT,
          `${keyText(key)} exists: type another key, or open that one.`,
        );
      draftNewKey(key);
      location.hash = hrefOf("keys", { prefix: key.startsWith(prefix) ? prefix : "", key });
      return "";
    },
  };
}
