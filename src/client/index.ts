export type { CallOptions } from "@connectrpc/connect";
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
} from "../api/keys.ts";
export type {
  AttachedClient,
  AttachedSharder,
  AttachedStreamContext,
  AttachHandlers,
  LeaderStreamContext,
} from "../api/attached-node.ts";
export type { ClientSpillStore, ClientSpillWriter } from "../api/client-spill.ts";
export type { ActorEraser } from "../api/actor-eraser.ts";
export type {
  ActivityInfo,
  ActorInfo,
  ActorInspector,
  AlarmInfo,
  QueuedCallInfo,
  StepInfo,
} from "../api/actor-inspector.ts";
export type { ErasedActor } from "../api/actors.ts";
export type { ConnectedClient } from "../api/connected-client.ts";
export type {
  SpillBatch,
  SpillLimits,
  SpillReader,
  SpillReadOptions,
  SpillStats,
  SpillWriter,
  Tier,
  TierStats,
} from "../api/spill.ts";
export type { ClusterMember } from "../api/cluster-member.ts";
export type {
  Handler,
  HandlerContext,
  HandlerReply,
  KeyContext,
  SendContext,
} from "../api/handlers.ts";
export { jsonOf, textOf } from "../portable/messages/message-data.ts";
export type {
  ActorCalls,
  ActorHandle,
  ActorKey,
  ListedActor,
  QueuedCall,
  QueuedCalls,
} from "../api/actor-handles.ts";
export type {
  Activity,
  ActivityDeclaration,
  ActivityFailure,
  FinishedActivity,
} from "../api/activities.ts";
export type { ActorParameter } from "../api/actor-parameters.ts";
export type { Actor, ActorMethod, Actors } from "../api/actors.ts";
export { actor, method } from "../portable/actors/actor.ts";
export { queueFunctionName } from "../portable/actors/queue-function-name.ts";
export { queuedCall } from "../portable/actors/queued-call.ts";
export { Integer } from "../portable/values/actor-arguments.ts";
export type { AlarmHandler, KeyState, KeyStates, KeyStep, NamedAlarm } from "../api/key-states.ts";
export { keyState } from "../portable/actors/key-state.ts";
export type { LeaderTerm } from "../api/leader.ts";
export type { MemberInfo, MembersObserver, ObserveOptions, PeerStateName } from "../api/members.ts";
export type {
  KeyHandler,
  KeyOwners,
  KeySet,
  ObserveOwnedOptions,
  OwnedChange,
  OwnedKey,
  OwnedObserver,
} from "../api/owners.ts";
export type {
  BroadcastOptions,
  BroadcastReply,
  Bytes,
  MessageContext,
  MessageHandler,
  SendToOwnerOptions,
  StreamBroadcastOptions,
  StreamContext,
  StreamHandler,
  StreamInput,
  StreamOptions,
} from "../api/messages.ts";
export {
  type ErrorCode,
  HedgerowError,
  type LeaderHint,
  Rejected,
  type Rejection,
} from "../errors.ts";
// Messages, and the service definition for use with your own transport.
export * from "../gen/hedgerow/v1/hedgerow_pb.ts";
export type {
  Mirror,
  MirrorChange,
  MirrorOptions,
  PrefixWatchOptions,
  WatchBatch,
  WatchOptions,
} from "../api/watches.ts";
export type {
  ClusterSemaphore,
  HeldLock,
  HeldPermit,
  Lock,
  LockOptions,
  LockTenure,
  PermitOptions,
  Semaphore,
} from "../api/locks.ts";
export type { Cluster } from "../api/cluster.ts";
export type { Subscription, TopicMessage } from "../api/topics.ts";
export type { ShardView } from "../hashing/node.ts";
export { type LogFields, type Logger, silentLogger } from "../observe/logger.ts";
export type {
  DeclaredSchedule,
  RunInfo,
  RunOutcome,
  ScheduledJob,
  ScheduledRun,
  ScheduleInfo,
  ScheduleOptions,
} from "../api/schedules.ts";
export { attach } from "./attach.ts";
export type { AttachOptions } from "./attach-options.ts";
export { createClient, type HedgerowClient } from "./client.ts";
export { connect } from "./connect.ts";
export type { ConnectOptions, ConnectTls } from "./connect-options.ts";
export type { ClientOptions } from "./client-options.ts";
