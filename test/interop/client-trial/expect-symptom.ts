import { untilConclusive } from "../../kit/real-time.ts";

/** A slow machine can make a fault miss its moment. */
const ATTEMPTS = 10;

/** Repeats a control's fault until the violations that `provoke` returns show the symptom. */
export async function expectSymptom(
  symptom: RegExp,
  provoke: () => Promise<readonly string[]>,
): Promise<void> {
  let found = "";
  await untilConclusive(ATTEMPTS, `a control's defect has not shown as ${symptom}`, async () => {
    found = (await provoke()).join("\n");
    return symptom.test(found);
  }).catch((cause: Error) => {
    throw new Error(`the checks have not found ${symptom} in "${found}": ${cause.message}`, {
      cause,
    });
  });
}
