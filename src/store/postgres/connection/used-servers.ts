import { HedgerowError } from "../../../errors.ts";
import { RecentMap } from "../../../runtime/recent-map.ts";
import { TimelineTracker } from "../../timeline-tracker.ts";
import type { PrimaryServer } from "./server-reader.ts";

/** Maximum number of servers to remember, and of their copies. */
const MAX_SERVERS = 8;
/** Maximum number of remembered servers of other nodes. */
const MAX_CONCURRENT_SERVERS = 256;
/** Separates servers in the text for other nodes. */
const SEPARATOR = ",";
/** Precedes the start of a copy in that text. */
const COPY = "!";

/**
 * A server as nodes name it to each other: `TIMELINE.START`, with `?` for a timeline that the server does not report.
 */
interface ServerName {
  readonly timeline: string | null;
  readonly started: string;
}

/**
 * The servers that a node has used, newest first. No two servers have the same start, not even a copy and its
 * original.
 */
export class UsedServers {
  /** The timeline of the server in use. */
  readonly timeline = new TimelineTracker();
  #servers: readonly PrimaryServer[] = [];
  /** The newest timeline that this node has seen, or a peer that used the same server before. */
  #timeline = "";
  /** Start times of other nodes' servers that ran at the same time as this node's server. */
  #concurrentServers = new RecentMap<string, true>(MAX_CONCURRENT_SERVERS);
  /** The concurrent servers for which another node has left this node's server. They are copies. */
  #copies: readonly string[] = [];
  #text = "";

  /** The server in use. Throws `internal` before the first connection. */
  get current(): PrimaryServer {
    const [server] = this.#servers;
    if (server === undefined) throw new HedgerowError("internal", "no server is known yet");
    return server;
  }

  /** The servers as text, which is sent to other nodes. */
  get text(): string {
    return this.#text;
  }

  /** Adds the server of a new connection. */
  add(server: PrimaryServer): void {
    if (server.timelineSource === "server") this.#learnTimeline(server.timeline);
    if (server.started !== this.#servers[0]?.started) {
      this.#concurrentServers = new RecentMap(MAX_CONCURRENT_SERVERS);
      this.#copies = [];
    }
    const tables = server.tables ?? this.#servers[0]?.tables ?? null;
    const others = this.#servers.filter(({ started }) => started !== server.started);
    this.#servers = [{ ...server, tables }, ...others].slice(0, MAX_SERVERS);
    this.#updateText();
    this.timeline.update(Number.parseInt(server.timeline, 16));
  }

  /** Whether a server has another database or other tables than the servers that this node has used. */
  isOtherDatabase(server: PrimaryServer): boolean {
    const [used] = this.#servers;
    const differs = (fact: "system" | "database" | "tables") =>
      used !== undefined &&
      used[fact] !== null &&
      server[fact] !== null &&
      used[fact] !== server[fact];
    return differs("system") || differs("database") || differs("tables");
  }

  /** Whether the server was the primary before a replica was promoted. */
  isFormerPrimary({ timeline, timelineSource }: PrimaryServer): boolean {
    return timelineSource === "server" && timeline < this.#timeline;
  }

  /** Whether a connection to this server must be closed. */
  isOutdated(server: PrimaryServer): boolean {
    const { started, timeline } = this.current;
    return (
      server.started !== started || server.timeline !== timeline || this.isFormerPrimary(server)
    );
  }

  /** Whether the comparison with another node's text depends on whether this node's server still runs. */
  isUncertain(text: string): boolean {
    if (text === this.#text) return false;
    const theirs = parseNames(text);
    const [their] = theirs;
    if (their === undefined || this.#hasUsed(their) || this.#isPromotion(theirs)) return false;
    return this.#concurrentServers.get(their.started) === undefined;
  }

  /** Records that the server with this start has responded after another node's text arrived. */
  confirm(started: string, text: string): void {
    const theirs = parseNames(text);
    const [their] = theirs;
    if (their === undefined || started !== this.current.started || this.#hasUsed(their)) return;
    this.#concurrentServers.set(their.started, true);
    if (!this.#isAmong(theirs) || this.#copies.includes(their.started)) return;
    this.#copies = [their.started, ...this.#copies].slice(0, MAX_SERVERS);
    this.#updateText();
  }

  /** See `ServerHistory.isOther`. */
  isOther(text: string): boolean {
    if (text === this.#text) return false;
    const theirs = parseNames(text);
    const [their] = theirs;
    if (their === undefined) return false;
    if (this.#hasUsed(their)) return text.split(SEPARATOR).includes(COPY + this.current.started);
    if (this.#isPromotion(theirs)) {
      this.#learnTimeline(their.timeline ?? "");
      return false;
    }
    // The other node has left this node's server: after a restart, or for a copy.
    return !this.#isAmong(theirs) || this.#concurrentServers.get(their.started) !== undefined;
  }

  #hasUsed(name: ServerName): boolean {
    return this.#servers.some(({ started }) => started === name.started);
  }

  #isAmong(names: readonly ServerName[]): boolean {
    return names.some(({ started }) => started === this.current.started);
  }

  /** Whether another node has left this node's server for one of a later timeline. */
  #isPromotion(theirs: readonly ServerName[]): boolean {
    const { timeline, timelineSource } = this.current;
    const isLater = timelineSource === "server" && (theirs[0]?.timeline ?? "") > timeline;
    return isLater && this.#isAmong(theirs);
  }

  #learnTimeline(timeline: string): void {
    if (timeline > this.#timeline) this.#timeline = timeline;
  }

  #updateText(): void {
    const names = this.#servers.map(
      ({ timeline, timelineSource, started }) =>
        `${timelineSource === "server" ? timeline : "?"}.${started}`,
    );
    this.#text = [...names, ...this.#copies.map((started) => COPY + started)].join(SEPARATOR);
  }
}

function parseNames(text: string): ServerName[] {
  return text.split(SEPARATOR).flatMap((name) => {
    const [, timeline = null, started] = /^(?:([0-9A-F]{8})|\?)\.(\d+)$/.exec(name) ?? [];
    return started === undefined ? [] : [{ timeline, started }];
  });
}
