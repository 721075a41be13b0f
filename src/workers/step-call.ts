// What an owner and a home exchange for one step. They use the same types if both are one node.
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Rejection } from "../errors.ts";
import type { StepInputSchema } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import type {
  RunStepRequest,
  RunStepResponse,
  StepAttempt,
} from "../gen/hedgerow/v1/workers_pb.ts";

type Fields<Message> = Omit<Message, "$typeName" | "$unknown">;

export type AttemptTerms = Fields<StepAttempt>;

export interface StepCall extends Omit<Fields<RunStepRequest>, "step" | "asAttempt"> {
  readonly step: MessageInitShape<typeof StepInputSchema> & { readonly prefix: string };
  readonly asAttempt?: AttemptTerms | undefined;
}

export interface StepResult extends Partial<Omit<Fields<RunStepResponse>, "rejection">> {
  readonly rejection?: Rejection | undefined;
}
