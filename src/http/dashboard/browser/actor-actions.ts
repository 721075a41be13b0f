import type { PageAction } from "./actions.ts";
import { activityCount } from "./activity-items.ts";
import type { SeenActor } from "./actor.ts";
import { setAlarm } from "./alarm-actions.ts";
import { AlarmForm } from "./alarm-form.ts";
import { alarmList } from "./alarms.ts";
import {
  CallError,
  change,
  HANDLER_WAIT_MS,
  INVALID_ARGUMENT,
  reasonOf,
  UnknownOutcomeError,
} from "./api.ts";
import { type Child, counted, element, keyText } from "./dom.ts";
import { duration } from "./time.ts";

/** Extends the deletion of a key by its effects on an actor. */
export function deleteActorAction(deletion: PageAction, actor: SeenActor): PageAction {
  const { alarms, historyMs } = actor;
  const effect = `The actor loses its state, and its next call starts a new one. You can revert for ${duration(historyMs / 1e3)}.`;
  const dropped = `Deleting drops ${counted(alarms.length, "alarm")}, which a revert does not bring back:`;
  const alarmDetails =
    alarms.length === 0
      ? [element("p", {}, "It has no alarm.")]
      : [element("p", { class: "reason warn" }, dropped), alarmList(alarms)];
  return {
    ...deletion,
    details: [element("p", {}, effect), ...alarmDetails, lostActivitiesNote(actor)],
  };
}

function lostActivitiesNote({ activities }: Pick<SeenActor, "activities">): Child {
  const lost = `This cancels ${activityCount(activities.length, "unfinished")} for good, without “done” or “failed”.`;
  return activities.length === 0 ? null : element("p", { class: "reason warn" }, lost);
}

/** Extends the revert of a key by the actor's present alarms, and an offer to set one. */
export function revertActorAction(revert: PageAction, { key, alarms }: SeenActor): PageAction {
  const form = new AlarmForm(key, alarms);
  const choice = element("input", { type: "checkbox" });
  form.element.hidden = true;
  choice.onchange = () => {
    form.element.hidden = !choice.checked;
  };
  const effect =
    "Only the state is reverted. The alarms stay as they are now, since an earlier one may have fired meanwhile.";
  const none =
    "The actor has no alarm now. If this state waits for one, such as a renewal, set it.";
  let isReverted = false;
  return {
    ...revert,
    details: [
      ...revert.details,
      element("p", {}, effect),
      alarms.length === 0 ? element("p", { class: "reason warn" }, none) : alarmList(alarms),
      element("label", { class: "choice" }, choice, "Also set an alarm"),
      form.element,
    ],
    async perform(attempt) {
      const alarm = choice.checked ? await form.read(attempt) : null;
      // After a refused alarm, the next click must not write the state again.
      if (!isReverted) await revert.perform(attempt);
      isReverted = true;
      const reverted = `Reverted ${keyText(key)}.`;
      if (alarm === null) return reverted;
      try {
        return `${reverted} ${await setAlarm(key, alarm, attempt)}`;
      } catch (error) {
        if (error instanceof UnknownOutcomeError) throw error;
        const problem = `The state is reverted, but setting the alarm has failed: ${reasonOf(error)}`;
        throw new CallError(Number.NaN, problem);
      }
    },
  };
}

export function eraseActorAction({ key, alarms, activities }: SeenActor): PageAction {
  const name = keyText(key);
  const typed = element("input", {
    id: "erased-key",
    autocomplete: "off",
    autocapitalize: "off",
    spellcheck: "false",
  });
  const effect =
    "This erases the actor's state, its history, its alarms, its activities, its queued calls, and the recorded replies of its calls with an id. It cannot be undone.";
  const callers = "Stop the actor's callers first. Any later call, even a retry, creates it again.";
  const details: Child[] = [
    element("p", {}, effect),
    alarms.length === 0 ? null : alarmList(alarms),
    lostActivitiesNote({ activities }),
    element("p", { class: "reason warn" }, callers),
    element("label", { for: "erased-key" }, "To confirm, type the key"),
    typed,
  ];
  return {
    question: `Erase ${name} for good?`,
    details,
    verb: "Erase",
    isDestructive: true,
    async perform() {
      if (typed.value !== key && typed.value.trim() !== name) {
        typed.focus();
        throw new CallError(INVALID_ARGUMENT, `Nothing is erased: type ${name} to confirm.`);
      }
      const erased = await change("EraseActor", { key }, HANDLER_WAIT_MS).catch(
        (error: unknown) => {
          if (!(error instanceof UnknownOutcomeError)) throw error;
          throw new UnknownOutcomeError(
            `${name} may be only partly erased: erase it again. ${error.message}`,
          );
        },
      );
      const { found, hadState, alarms = 0, ids = 0, queuedCalls } = erased;
      if (!(found || hadState || alarms || ids || queuedCalls)) {
        const problem = `Nothing was erased, since nothing is stored for ${name}`;
        throw new CallError(Number.NaN, `${problem}: check the key.`);
      }
      return `Erased ${name}, with ${counted(alarms, "alarm")} and ${counted(ids, "id")}.`;
    },
  };
}
