import type { AttachedClient, AttachedSharder, AttachHandlers } from "../../api/attached-node.ts";
import { checkArguments, OPTIONS_OF } from "../../api/checks/arguments.ts";
import type { MemberInfo } from "../../api/members.ts";
import { usageError } from "../../errors.ts";
import { checkedPrefixes } from "../../portable/actors/checked-prefixes.ts";
import { addNode } from "../../portable/messages/handler-node.ts";
import { onlyInProgramTrace } from "../../observe/program-sdk.ts";
import { KeyStateRunner } from "../../portable/actors/run-step.ts";
import { type AttachOptions, attachOptionsOf } from "../attach-options.ts";
import { callOf } from "../cluster/client-keys.ts";
import { memberFromWire } from "../cluster/from-wire.ts";
import { RemoteCluster } from "../cluster/remote-cluster.ts";
import type { RemoteParts } from "../cluster/remote-parts.ts";
import type { Platform } from "../connect-options.ts";
import { AttachedMember } from "./attached-member.ts";
import { attachmentCallsOf } from "./attachment-calls.ts";
import { clientActivityWorker } from "./client-activities.ts";
import type { MemberHandlers } from "./delivery-runner.ts";
import { serveStream } from "./serve-stream.ts";

/** A `RemoteCluster` with an `AttachedMember`. It checks arguments as a node does. Its methods are bound. */
export class AttachedCluster extends RemoteCluster implements AttachedClient {
  protected override readonly attached: AttachedMember;

  /** Implements `attach`. */
  static async open(
    address: string | readonly string[],
    given: AttachOptions | undefined,
    platform: Platform,
  ) {
    const options = attachOptionsOf(address, given);
    const cluster = new AttachedCluster(options, platform);
    try {
      if (options.wait === null) cluster.attached.startInBackground();
      else await cluster.attached.start(options.wait);
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  private constructor(
    { client, handlers, activityGraceMs }: ReturnType<typeof attachOptionsOf>,
    platform: Platform,
  ) {
    super(client, platform);
    const { runtime, logger, calls, work } = this.parts;
    const process = platform.worker || "client";
    const node = () => this;
    const steps = new KeyStateRunner(checkedPrefixes("attach: ", handlers), {
      ...runtime,
      node,
      logger,
      inTraceOf: onlyInProgramTrace,
    });
    this.attached = new AttachedMember({
      runtime,
      logger,
      work,
      handlers: handlersWithNode(handlers, this, this.parts, steps),
      activities: clientActivityWorker(this.parts, {
        activities: steps.offeredActivities(),
        graceMs: activityGraceMs,
        process,
        node,
      }),
      process,
      calls: attachmentCallsOf(calls),
      addresses: calls.addresses,
    });
  }

  get name(): string {
    return this.attached.node?.name ?? "";
  }

  get address(): string {
    return this.attached.node?.node ?? "";
  }

  get isReady(): boolean {
    return this.attached.isReady;
  }

  get isLeader(): boolean {
    return this.attached.isLeader;
  }

  get leader(): string | null {
    return this.attached.leader;
  }

  readonly whileLeader: AttachedClient["whileLeader"] = (task) => {
    this.checkOpen();
    checkArguments("whileLeader", { task });
    return this.attached.whileLeader(this.parts.work.wrap(task));
  };

  readonly whileOwner: AttachedClient["whileOwner"] = (key, task) => {
    this.checkOpen();
    checkArguments("whileOwner", { key, task });
    return this.attached.whileOwner(key, this.parts.work.wrap(task));
  };

  readonly owned: AttachedClient["owned"] = (key) => {
    checkArguments("owned", { key });
    return this.attached.owned(key);
  };

  readonly observeOwned: AttachedClient["observeOwned"] = (observer, options) => {
    checkArguments("observeOwned", { observer }, options, OPTIONS_OF.observeOwned);
    return this.attached.observeOwned(observer, options);
  };

  readonly members: AttachedClient["members"] = () => this.attached.members();

  readonly observe: AttachedClient["observe"] = (observer, options) => {
    this.checkOpen();
    checkArguments("observe", { observer }, options, OPTIONS_OF.observe);
    return this.attached.observe(observer, options);
  };

  readonly ownerOf: AttachedClient["ownerOf"] = (key, options) =>
    this.call(async () => {
      checkArguments("ownerOf", { key }, options, OPTIONS_OF.call);
      const { owner } = await this.parts.client.owner({ key }, callOf(options));
      const isOwner = ({ address }: MemberInfo) => address === owner;
      if (owner === "") return null;
      // The stream may not have reported a new member yet.
      return (
        this.members().find(isOwner) ?? (await this.listMembers(options)).find(isOwner) ?? null
      );
    });

  readonly sharder: AttachedSharder = {
    owner: async (key, view, options) =>
      (await this.sharder.lookup(key, 1, view, options))[0] as MemberInfo,
    lookup: (key, count, view = "readWrite", options = {}) =>
      this.call(async () => {
        checkArguments("sharder", { key }, options, OPTIONS_OF.call);
        if (!Number.isInteger(count) || count < 0)
          throw usageError(`sharder: count ${count}: give a whole number, minimum 0`);
        if (view !== "read" && view !== "readWrite")
          throw usageError('sharder: no such view: give "read" or "readWrite"');
        if (count === 0) return []; // in a request it would mean one
        const request = { key, count, forReading: view === "read" };
        const { members } = await this.parts.client.lookUpSharder(request, callOf(options));
        return members.map(memberFromWire);
      }),
  };
}

/** Gives the context of each handler its `node`. */
function handlersWithNode(
  handlers: AttachHandlers,
  node: AttachedClient,
  { transfers }: RemoteParts,
  steps: KeyStateRunner,
): MemberHandlers {
  const { onSend, onBroadcast, onStream, onStreamBroadcast, onKey, onGap } = handlers;
  return {
    onSend: onSend && ((data, context) => onSend(data, addNode(context, node))),
    onBroadcast: onBroadcast && ((data, context) => onBroadcast(data, addNode(context, node))),
    onStream:
      onStream &&
      ((open, fence) =>
        serveStream(transfers, open, (messages, context) =>
          onStream(messages, addNode({ ...context, ...fence }, node)),
        )),
    onStreamBroadcast:
      onStreamBroadcast &&
      ((open) =>
        serveStream(transfers, open, (messages, context) =>
          onStreamBroadcast(messages, addNode(context, node)),
        )),
    onKey: onKey && ((data, context) => onKey(data, addNode(context, node))),
    steps: steps.prefixes.length > 0 ? steps : undefined,
    onGap,
  };
}
