// What an owner and a home exchange for one step. They use the same types if both are one node.
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { WireFollower } from "../../attach/chain-results.ts";
import type { Rejection } from "../../errors.ts";
import type { StepInputSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type {
  MessageWait,
  RunStepRequest,
  RunStepResponse,
  StepAttempt,
} from "../../gen/hedgerow/v1/workers_pb.ts";

/**
 * The `owner_token` of each step. A client of 0.11.0 makes a fence of it, which cannot be safe: "No fence" in DESIGN.md. No
 * database takes this text for a token, and errors quote its first 40 characters.
 */
export const NO_FENCE = "a worker has no fence: take a lock";

type Fields<Message> = Omit<Message, "$typeName" | "$unknown">;

export type SlotWait = Fields<MessageWait>;

export interface StepCall extends Omit<
  Fields<RunStepRequest>,
  "step" | "asAttempt" | "messageWait" | "followers"
> {
  readonly step: MessageInitShape<typeof StepInputSchema> & { readonly prefix: string };
  readonly followers: WireFollower[];
  readonly asAttempt?: Fields<StepAttempt> | undefined;
  readonly messageWait?: SlotWait | undefined;
}

export interface StepResult extends Partial<Omit<Fields<RunStepResponse>, "rejection">> {
  readonly rejection?: Rejection | undefined;
}
