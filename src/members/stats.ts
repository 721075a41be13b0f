import { HedgerowError } from "../errors.ts";

/** Counts of membership events since the node's start. node/metrics/metrics.ts exports them. */
export class GossipStats {
  /**
   * Probe rounds by result. `spared`: another response made the probe unnecessary. `answered`: a response in time.
   * `late`: a late or indirect response. `unanswered`: no response.
   */
  readonly probes = { spared: 0, answered: 0, late: 0, unanswered: 0 };
  /** Received messages and changes, by ckit's names where it has them. */
  readonly events = {
    /** A new record. */
    state_change_message: 0,
    /** A malformed message. */
    unknown_message: 0,
    /** A message from another cluster, or for another member. */
    foreign_message: 0,
    /** This node sent its list to another node. */
    get_local_state: 0,
    /** This node merged another node's list. */
    merge_remote_state: 0,
    node_join: 0,
    node_leave: 0,
    /** A member's state changed. */
    node_update: 0,
    /** A node wanted to join with a name that another member has. */
    node_conflict: 0,
  };
  /** Members that this node itself began to suspect. */
  suspicions = 0;
  /** Members that this node declared dead. */
  deaths = 0;
  /** Records about itself that this node refuted. */
  refutations = 0;
  /** Late timers of this node: their number, and their total delay in milliseconds. */
  readonly stalls = { count: 0, ms: 0 };

  /** Returns the response, or counts the message as rejected and throws its error. */
  async served<T>(response: Promise<T>): Promise<T> {
    try {
      return await response;
    } catch (error) {
      if (HedgerowError.is(error, "other_cluster")) this.events.foreign_message++;
      if (HedgerowError.is(error, "invalid_argument")) this.events.unknown_message++;
      throw error;
    }
  }
}
