// The entry of `hedgerow-client/testing`, for Vitest, Jest and other test runners on Node and Bun.
export type { OfflineActivity } from "./memory-activities.ts";
export {
  type OfflineActor,
  type OfflineActorOptions,
  offlineActor,
  runQueuedCall,
} from "./offline-actor.ts";
export { type OfflineKey, type OfflineKeyOptions, offlineKey } from "./offline-key.ts";
export { startNode, type TestNode, type TestNodeOptions } from "./start-node.ts";
