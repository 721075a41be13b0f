import {
  ActorService,
  HedgerowService,
  InboxService,
  RenewClaimsRequestSchema,
  RenewClaimsResponseSchema,
  RunService,
  ScheduleService,
} from "../gen/hedgerow/v1/hedgerow_pb.ts";

/** The services of the client API. */
export const CLIENT_SERVICES = [
  HedgerowService,
  ActorService,
  RunService,
  ScheduleService,
  InboxService,
] as const;

/** The methods of all these services. No two have the same name. */
export const CLIENT_METHODS = {
  ...HedgerowService.method,
  ...ActorService.method,
  ...RunService.method,
  ...ScheduleService.method,
  ...InboxService.method,
};

/** A call that only BatchClaims carries. So it passes each proxy that passes batches. */
export const RENEW_CLAIMS = {
  name: "RenewClaims",
  input: RenewClaimsRequestSchema,
  output: RenewClaimsResponseSchema,
} as const;

export type ClientMethodName = keyof typeof CLIENT_METHODS;
