export type {
  ClaimInfo,
  ClaimListOptions,
  ClaimsInfo,
  HolderInfo,
  Revocation,
  RevokeLockOptions,
  WaiterInfo,
} from "./api/claim-admin.ts";
export type {
  DeleteOptions,
  GetOptions,
  KeyHistory,
  KeyPage,
  KeyPrefix,
  KeysOptions,
  Lifetime,
  ListOptions,
  ListPage,
  LogEntry,
  PageOptions,
  PrefixDeleteOptions,
  PutOptions,
  PutResult,
  ReadLimit,
  StoredEntry,
  Transaction,
  TransactionOptions,
  UpdateOptions,
  UpdateResult,
  ValueChange,
  VersionPage,
} from "./api/keys.ts";
export type {
  Handler,
  HandlerContext,
  HandlerReply,
  KeyContext,
  SendContext,
} from "./api/handlers.ts";
export { jsonOf, textOf } from "./portable/messages/message-data.ts";
export type {
  ActorCalls,
  ActorHandle,
  ActorKey,
  ListedActor,
  QueuedCall,
  QueuedCalls,
} from "./api/actor-handles.ts";
export type {
  ActivityInfo,
  ActorInfo,
  ActorInspector,
  AlarmInfo,
  QueuedCallInfo,
  StepInfo,
} from "./api/actor-inspector.ts";
export type {
  Activity,
  ActivityDeclaration,
  ActivityFailure,
  FinishedActivity,
} from "./api/activities.ts";
export type { ActorParameter } from "./api/actor-parameters.ts";
export type { Actor, ActorMethod, Actors, ErasedActor } from "./api/actors.ts";
export { actor, method } from "./portable/actors/actor.ts";
export { queueFunctionName } from "./portable/actors/queue-function-name.ts";
export { queuedCall } from "./portable/actors/queued-call.ts";
export { Integer } from "./portable/values/actor-arguments.ts";
export type { AlarmHandler, KeyState, KeyStates, KeyStep, NamedAlarm } from "./api/key-states.ts";
export { keyState } from "./portable/actors/key-state.ts";
export type { LeaderTerm, StepDownOptions, StepDownResult } from "./api/leader.ts";
export type {
  ClusterSemaphore,
  HeldLock,
  HeldPermit,
  Lock,
  LockOptions,
  LockTenure,
  PermitOptions,
  Semaphore,
} from "./api/locks.ts";
export type {
  MemberInfo,
  MembersChange,
  MemberSharder,
  MembersObserver,
  ObserveOptions,
  PeerStateName,
  SharderChoice,
  SharderOptions,
} from "./api/members.ts";
export type {
  BroadcastOptions,
  BroadcastReply,
  Bytes,
  MessageContext,
  MessageHandler,
  SendToLeaderOptions,
  SendToOwnerOptions,
  StreamBroadcastOptions,
  StreamContext,
  StreamHandler,
  StreamInput,
  StreamOptions,
} from "./api/messages.ts";
export type {
  KeyHandler,
  KeyOwners,
  KeySet,
  ObserveOwnedOptions,
  OwnedChange,
  OwnedKey,
  OwnedObserver,
} from "./api/owners.ts";
export {
  type ErrorCode,
  HedgerowError,
  type LeaderHint,
  type LostRecords,
  Rejected,
  type Rejection,
} from "./errors.ts";
export type {
  ClusterTasks,
  HedgerowNode,
  MetricsOptions,
  NodeHandler,
  NodeStatus,
} from "./api/node.ts";
export type { Cluster } from "./api/cluster.ts";
export type { ClusterMember } from "./api/cluster-member.ts";
export type { Subscription, TopicMessage } from "./api/topics.ts";
export { Hedgerow } from "./hedgerow.ts";
export type {
  Mirror,
  MirrorChange,
  MirrorOptions,
  PrefixWatchOptions,
  WatchBatch,
  WatchOptions,
} from "./api/watches.ts";
export { type MemoryNetwork, memoryNetwork } from "./peers/memory-network.ts";
export type { HedgerowOptions, HttpOptions } from "./node/options/options.ts";
export { type LogFields, type Logger, silentLogger } from "./observe/logger.ts";
export type { CallOptions } from "./runtime/runtime.ts";
export {
  type MaglevOptions,
  maglev,
  multiprobe,
  type RingHashOptions,
  rendezvous,
  ring,
  ringHash,
} from "./hashing/algorithms.ts";
export { ShardError, type ShardErrorCode } from "./hashing/errors.ts";
export { type ShardKey, shardKey } from "./hashing/key.ts";
export type { ShardNode, ShardView } from "./hashing/node.ts";
export type { Sharder } from "./hashing/sharder.ts";
export type {
  SpillBatch,
  SpillLimits,
  SpillReader,
  SpillReadOptions,
  SpillStats,
  SpillStore,
  SpillWriter,
  Tier,
  TierStats,
} from "./api/spill.ts";
export type {
  DeclaredSchedule,
  RunInfo,
  RunOutcome,
  ScheduledJob,
  ScheduledRun,
  ScheduleInfo,
  ScheduleOptions,
} from "./api/schedules.ts";
