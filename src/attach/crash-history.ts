import type { Clock } from "../runtime/runtime.ts";
import type { Attachment, AttachmentEnd } from "./attachment.ts";

/** Milliseconds for which a process must have renewed to count as stable. */
const STABLE_MS = 60_000;
/** Milliseconds for which a crash counts. Kubernetes restarts a crashed container after at most five minutes. */
const REMEMBERED_MS = 15 * 60_000;
/** Maximum remembered crashes: two generations of a node's maximum attachments. */
const MAX_CRASHES = 512;

type Lifetime = Pick<Attachment, "attachedAt" | "renewedAt">;

/**
 * The processes of a node that offered to lead or to own keys, and crashed within their first minute. The next
 * process of such a crash loop would probably take its grants with it too, and block them for a lease.
 */
export class CrashHistory {
  /** Oldest first. */
  #crashes: Lifetime[] = [];

  constructor(private readonly clock: Clock) {}

  /** Called once, when an attachment has ended. A process that began after the last crash and detaches ends the loop. */
  onEnd(attachment: Attachment, how: AttachmentEnd): void {
    const { attachedAt, renewedAt } = attachment;
    if (how === "detached") {
      if (this.#crashes.every((crash) => crash.renewedAt < attachedAt)) this.#crashes = [];
    } else if (isYoungWorker(attachment)) {
      this.#crashes = [...this.#crashes.slice(1 - MAX_CRASHES), { attachedAt, renewedAt }];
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
}

export function isStable({ attachedAt, renewedAt }: Lifetime): boolean {
  return renewedAt - attachedAt >= STABLE_MS;
}

function isYoungWorker(attachment: Attachment): boolean {
  return (attachment.roles.leads || attachment.roles.owns) && !isStable(attachment);
}
