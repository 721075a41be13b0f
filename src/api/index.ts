// The types that users see, one file for each feature. `src/index.ts` and `src/client/index.ts` choose what they export.
export type * from "./attached-node.ts";
export type * from "./claim-admin.ts";
export type * from "./cluster-member.ts";
export type * from "./cluster.ts";
export type * from "./handlers.ts";
export type * from "./key-states.ts";
export type * from "./keys.ts";
export type * from "./leader.ts";
export type * from "./locks.ts";
export type * from "./members.ts";
export type * from "./messages.ts";
export type * from "./node.ts";
export type * from "./owners.ts";
export type * from "./schedules.ts";
export type * from "./spill.ts";
export type * from "./topics.ts";
export type * from "./watches.ts";
