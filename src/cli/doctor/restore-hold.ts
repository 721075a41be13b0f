import { failed, type Finding } from "../../observe/finding.ts";
import { HOLD_FIX, HOLD_PROBLEM } from "../../store/restore-hold.ts";

/** Fails if the store or the asked node has the hold. `stored`: the findings of the store, which may say so already. */
export function checkRestoreHold(isHeld: boolean, stored: readonly Finding[] = []): Finding[] {
  const isReported = stored.some(({ check }) => check === "restore");
  return isHeld && !isReported ? [failed("restore", HOLD_PROBLEM, HOLD_FIX)] : [];
}
