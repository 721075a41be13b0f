import type { Clock } from "../runtime/runtime.ts";
import type { Attachment, AttachmentEnd } from "./attachment.ts";

/** Milliseconds for which a process must have renewed to count as stable. Most crash loops fail during the start. */
const STABLE_MS = 60_000;
/** A detach within this many milliseconds of the attachment's start counts as a crash: many programs close as they die. */
const EARLY_DETACH_MS = 3_000;
/** Milliseconds for which a crash counts. Kubernetes restarts a crashed container after at most five minutes. */
const REMEMBERED_MS = 15 * 60_000;
/** Maximum remembered crashes: two generations of a node's maximum attachments. */
const MAX_CRASHES = 512;

/** The last renewal of a crashed process counts as the time of its crash. */
type Lifetime = Pick<Attachment, "attachedAt" | "renewedAt">;

/**
 * The processes of a node that offered to lead or to own keys, and crashed within their first minute. The next
 * process of such a crash loop would probably take its grants with it too, and block them for a lease.
 */
export class CrashHistory {
  /** Oldest first. */
  #crashes: Lifetime[] = [];

  constructor(private readonly clock: Clock) {}

  /** Called once, when an attachment has ended. A later process that detaches, and not early, ends the loop. */
  onEnd(attachment: Attachment, how: AttachmentEnd): void {
    const { attachedAt, renewedAt } = attachment;
    const now = this.clock.now();
    if (how === "expired") {
      if (isYoungWorker(attachment)) this.#add({ attachedAt, renewedAt });
    } else if (now - attachedAt < EARLY_DETACH_MS) {
      // The client has dropped its roles before the detach.
      if (attachment.hasHadRole) this.#add({ attachedAt, renewedAt: now });
    } else if (this.#crashes.every((crash) => crash.renewedAt < attachedAt)) {
      // The process began after all crashes, and has ended in order.
      this.#crashes = [];
    }
  }

  /** Whether a process has crashed that began after another one's crash. Workers that crash together are no loop. */
  isLooping(live: readonly Attachment[]): boolean {
    const since = this.clock.now() - REMEMBERED_MS;
    const crashes = [
      ...this.#crashes.filter(({ renewedAt }) => renewedAt > since),
      ...live.filter((attachment) => attachment.seemsDead && isYoungWorker(attachment)),
    ];
    const firstCrashAt = Math.min(...crashes.map(({ renewedAt }) => renewedAt));
    return crashes.some(({ attachedAt }) => attachedAt > firstCrashAt);
  }

  #add(crash: Lifetime): void {
    this.#crashes = [...this.#crashes, crash].slice(-MAX_CRASHES);
  }
}

export function isStable({ attachedAt, renewedAt }: Lifetime): boolean {
  return renewedAt - attachedAt >= STABLE_MS;
}

/** Whether the process has given up its keys, and too late for a program that closes as it dies. */
export function stopsInOrder(attachment: Attachment): boolean {
  const { roles, attachedAt, renewedAt, detachedAt, hasRunBefore } = attachment;
  const gaveUpAt = roles.owns ? detachedAt : renewedAt;
  return gaveUpAt !== null && (hasRunBefore || gaveUpAt - attachedAt >= EARLY_DETACH_MS);
}

/** Whether the process offers to lead or to own keys, and is not stable yet. */
function isYoungWorker(attachment: Attachment): boolean {
  return (attachment.roles.leads || attachment.roles.owns) && !isStable(attachment);
}
