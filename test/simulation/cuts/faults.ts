import { type Client, type CutStory, NAME } from "./cut-story.ts";

/** Milliseconds of the longest pause. It outlasts each lease with its takeover. */
const LONGEST_MS = 12_000;
/** Milliseconds by which a response is late. That is within the timeout of each renewal. */
const LATE_MS = 600;

/** What happens to the caller or to its first node, at one step of a call. */
export interface Fault {
  readonly name: string;
  /** The node at which the caller retries. "either" gives two cases. Default "other". */
  readonly retriesAt?: "same" | "other" | "either";
  /**
   * The steps that get the fault. "requests": the first step of each call. "renewals": the same, but only if the work outlasts
   * its lease. "commits": the steps of a write. Default: all steps.
   */
  readonly onlyAt?: "requests" | "renewals" | "commits";
  /** Whether an attempt may count as crashed, since its client reaches no node for a lease. Default: none may. */
  readonly mayCrash?: true;
  /** Whether the caller gives up or loses all its claims. */
  readonly endsClaims?: true;
  /** Whether the caller may be unable to report a job's outcome, which then counts as interrupted. */
  readonly mayLoseOutcome?: true;
  inject(story: CutStory, caller: Client): void;
}

/** Calls `run` in the middle of the next work of any client, or else after the longest pause. */
function duringNextWork(story: CutStory, run: () => void): void {
  afterNext(story, "begun", run);
}

/** Calls `run` when the next work has ended, and its release or outcome is stored. */
function afterNextWork(story: CutStory, run: () => void): void {
  afterNext(story, "ended", run);
}

function afterNext(story: CutStory, event: keyof CutStory["works"], run: () => void): void {
  const before = story.works[event];
  const latest = story.now + LONGEST_MS;
  const isDue = () => story.works[event] > before || story.now >= latest || story.isEnding;
  story.when(isDue, () => story.after(100, run));
}

/** Pauses the first node. Returns the function that lets it continue. */
function pause({ cluster, first }: CutStory): () => void {
  cluster.pause(first);
  return () => cluster.resume(first);
}

/** Breaks the caller's connections, which the node notices as soon as it runs. */
function breakConnections({ link }: Client): void {
  link.break()();
}

/** Calls `run` just before the first node gets the result of its next read of the log. */
function atNextRead({ cluster, first }: CutStory, run: () => void): void {
  const { storeFaults } = cluster;
  const { lateMs } = storeFaults;
  storeFaults.lateMs = (address, what) => {
    if (address === first.address && what === "get answer") {
      storeFaults.lateMs = lateMs;
      run();
    }
    return lateMs(address, what);
  };
}

export const FAULTS: readonly Fault[] = [
  {
    name: "the connection breaks",
    retriesAt: "either",
    inject: (_, caller) => breakConnections(caller),
  },
  {
    name: "the connection breaks, and the node notices that during the next work",
    retriesAt: "either",
    inject: (story, { link }) => duringNextWork(story, link.break()),
  },
  {
    name: "the connection breaks, and the node pauses until the next work",
    inject(story, caller) {
      breakConnections(caller);
      duringNextWork(story, pause(story));
    },
  },
  {
    name: "the connection breaks, and the node pauses until after the next work",
    inject(story, caller) {
      breakConnections(caller);
      afterNextWork(story, pause(story));
    },
  },
  {
    name: "the node pauses until the next work",
    mayCrash: true,
    inject: (story) => duringNextWork(story, pause(story)),
  },
  {
    name: "the connection breaks, and the node's packets are lost until the next work",
    mayCrash: true,
    inject(story, caller) {
      const { cluster, first } = story;
      breakConnections(caller);
      cluster.partition([first], false);
      cluster.storeFaults.cutOff = new Set([first.address]);
      duringNextWork(story, () => cluster.heal());
    },
  },
  {
    name: "the node is killed",
    inject({ cluster, first }, caller) {
      cluster.crash(first);
      breakConnections(caller);
    },
  },
  { name: "the node stops", inject: ({ cluster, first }) => cluster.stop(first) },
  { name: "the client closes", endsClaims: true, inject: (_, { api }) => void api.close() },
  {
    name: "the connection breaks, and the node pauses for half a second",
    retriesAt: "same",
    inject(story, caller) {
      breakConnections(caller);
      story.after(500, pause(story));
    },
  },
  {
    name: "the connection breaks, and the node pauses from its next read until after the next work",
    onlyAt: "commits",
    inject(story, caller) {
      breakConnections(caller);
      atNextRead(story, () => afterNextWork(story, pause(story)));
    },
  },
  {
    name: "all further responses are late",
    onlyAt: "renewals",
    inject(_, { link }) {
      link.responseDelayMs = LATE_MS;
    },
  },
  {
    name: "the response is late, and further requests are lost until the next work",
    onlyAt: "requests",
    mayCrash: true,
    endsClaims: true,
    mayLoseOutcome: true,
    inject(story, { link }) {
      link.responseDelayMs = LATE_MS;
      link.losesRequests = true;
      duringNextWork(story, () => (link.losesRequests = false));
    },
  },
  {
    name: "the database fails the renewals of the holder's lock",
    onlyAt: "renewals",
    mayCrash: true,
    inject({ cluster }) {
      let holder: number | undefined;
      cluster.storeFaults.failsRenewal = (name, token) => {
        if (!name.endsWith(NAME)) return false;
        holder ??= token;
        return token === holder;
      };
    },
  },
];
