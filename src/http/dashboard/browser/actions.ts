import { type PageAccess, reasonOf } from "./api.ts";
import { button, byId, type Child, show, showText } from "./dom.ts";
import { sleep } from "./time.ts";

const NOTICE_MS = 8_000;
/** A long notice, such as a warning, stays until a slow reader has read it. */
const NOTICE_MS_PER_CHARACTER = 150;

const ACCESS_NOTES: Readonly<Record<PageAccess, string>> = {
  write: "Read and write",
  read: "Read only",
  scope: "A token with a scope",
  tokenless: "Read only: actions need client tokens",
  dev: "",
};

/** A change to the cluster, which the user must confirm. */
export interface PageAction {
  readonly question: string;
  /** The consequences. */
  readonly details: readonly Child[];
  /** Label of the button that confirms. */
  readonly verb: string;
  /** Label of the button that closes the dialog. Default: Cancel. */
  readonly dismissal?: string;
  readonly isDestructive?: boolean;
  /** Makes the change. Returns the notice for the user. */
  perform(): Promise<string>;
}

let access: PageAccess = "read";
let notices = 0;

export function showAccess(given: PageAccess): void {
  access = given;
  showText("permission", ACCESS_NOTES[given]);
  byId("change-token").hidden = given === "tokenless" || given === "dev";
}

/** Whether the page shows actions. The node checks each call itself. */
export function mayAct(): boolean {
  return access === "write" || access === "dev";
}

/** A button that asks for confirmation; null if the page shows no actions. `label` also names the object. */
export function actionButton(text: string, label: string, actionOf: () => PageAction) {
  return mayAct() ? button(text, () => confirmAction(actionOf()), { "aria-label": label }) : null;
}

/** Opens the dialog. If the action fails, the dialog stays open and shows the reason. */
export function confirmAction(action: PageAction): void {
  const dialog = byId<HTMLDialogElement>("confirm");
  const proceed = byId("proceed");
  showText("confirm-title", action.question);
  byId("confirm-details").replaceChildren();
  show("confirm-details", ...action.details);
  showText("confirm-error", "");
  showText("proceed", action.verb);
  showText("cancel", action.dismissal ?? "Cancel");
  proceed.className = action.isDestructive ? "danger" : "primary";
  const isBusy = () => dialog.ariaBusy === "true";
  const setBusy = (busy: boolean) => {
    for (const id of ["proceed", "cancel"]) byId(id).ariaDisabled = `${busy}`;
    dialog.ariaBusy = `${busy}`;
  };
  dialog.oncancel = (event) => {
    if (isBusy()) event.preventDefault(); // closing would not stop the call
  };
  byId("cancel").onclick = () => {
    if (!isBusy()) dialog.close();
  };
  proceed.onclick = async () => {
    if (isBusy()) return;
    setBusy(true);
    showText("confirm-error", "");
    try {
      const notice = await action.perform();
      dialog.close();
      void showNotice(notice);
    } catch (error) {
      showText("confirm-error", reasonOf(error));
      if (!dialog.open) dialog.showModal(); // browsers close it at the second Escape
    }
    setBusy(false);
  };
  dialog.showModal();
}

async function showNotice(text: string): Promise<void> {
  const notice = ++notices;
  showText("notice", text);
  await sleep(Math.max(NOTICE_MS, text.length * NOTICE_MS_PER_CHARACTER));
  if (notice === notices) showText("notice", "");
}
