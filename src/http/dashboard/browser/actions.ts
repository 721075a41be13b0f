import { CallError, type PageAccess, UnknownOutcomeError } from "./api.ts";
import { button, byId, type Child, element, showText } from "./dom.ts";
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
  perform(attempt: ActionAttempt): Promise<string>;
}

/** One press of the button that confirms. */
export interface ActionAttempt {
  /** The id for the action's requests. A repetition has the same one. */
  readonly id: string;
  /** Whether an earlier attempt may have taken effect. This one must then send the same requests. */
  readonly isRepetition: boolean;
}

let access: PageAccess = "read";
let notices = 0;
/** The confirmation that the dialog shows, or has shown last. */
let current: Confirmation | null = null;
/** Confirmations that have failed while the dialog showed another. */
const unseenFailures: Confirmation[] = [];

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

/** Opens the dialog. If the action fails, the dialog shows the reason, even if the user has left it meanwhile. */
export function confirmAction(action: PageAction): void {
  new Confirmation(action).open();
}

/** One action in the dialog. It keeps its own state, since Back closes the dialog and the action goes on. */
class Confirmation {
  readonly #dialog = byId<HTMLDialogElement>("confirm");
  readonly #details: HTMLFieldSetElement;
  #attempt: ActionAttempt = { id: randomId(), isRepetition: false };
  #isBusy = false;
  #problem = "";

  constructor(private readonly action: PageAction) {
    this.#details = element("fieldset", {}, ...action.details);
  }

  open(): void {
    const { question, verb, dismissal = "Cancel", isDestructive } = this.action;
    const dialog = this.#dialog;
    current = this;
    showText("confirm-title", question);
    byId("confirm-details").replaceChildren(this.#details);
    showText("proceed", verb);
    showText("cancel", dismissal);
    byId("proceed").className = isDestructive ? "danger" : "primary";
    byId("proceed").onclick = () => this.#proceed();
    byId("cancel").onclick = () => {
      if (!this.#isBusy) dialog.close();
    };
    dialog.oncancel = (event) => {
      if (this.#isBusy) event.preventDefault(); // closing would not stop the call
    };
    dialog.onclose = () => {
      if (!dialog.open) unseenFailures.shift()?.open();
    };
    this.#showState();
    dialog.showModal();
  }

  async #proceed(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#problem = "";
    this.#showState();
    try {
      void showNotice(await this.action.perform(this.#attempt));
      if (current === this) this.#dialog.close();
    } catch (error) {
      this.#fail(error);
      if (!(error instanceof CallError)) throw error;
    } finally {
      this.#isBusy = false;
      this.#showState();
    }
  }

  #fail(error: unknown): void {
    const reason = error instanceof CallError ? error.message : `The page has failed: ${error}`;
    if (error instanceof UnknownOutcomeError) {
      this.#attempt = { ...this.#attempt, isRepetition: true };
      const fix = `press ${this.action.verb} again in this dialog, which is safe`;
      this.#problem = `This action may have taken effect: ${fix}. (${reason})`;
    } else if (this.#attempt.isRepetition) {
      this.#problem = `The earlier attempt may have taken effect, but this one has failed: ${reason}`;
    } else {
      this.#attempt = { id: randomId(), isRepetition: false };
      this.#problem = reason;
    }
    if (!this.#dialog.open) this.open();
    else if (current !== this) unseenFailures.push(this);
  }

  #showState(): void {
    // A repetition must send what the first attempt has sent.
    this.#details.disabled = this.#attempt.isRepetition;
    if (current !== this) return;
    for (const id of ["proceed", "cancel"]) byId(id).ariaDisabled = `${this.#isBusy}`;
    this.#dialog.ariaBusy = `${this.#isBusy}`;
    showText("confirm-error", this.#problem);
  }
}

/** `crypto.randomUUID` is missing on a page that comes over plain HTTP from another machine. */
function randomId(): string {
  return crypto.getRandomValues(new BigUint64Array(2)).join("-");
}

async function showNotice(text: string): Promise<void> {
  const notice = ++notices;
  showText("notice", text);
  await sleep(Math.max(NOTICE_MS, text.length * NOTICE_MS_PER_CHARACTER));
  if (notice === notices) showText("notice", "");
}
