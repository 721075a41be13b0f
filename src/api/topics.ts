/** An element of a subscription: a message, or a gap. */
export interface TopicMessage {
  /** Whether this element is a gap: earlier messages may be missing. Load your state again. */
  readonly gap: boolean;
  /** The message, which no other subscription shares. Empty in a gap. */
  readonly data: Uint8Array;
}

/**
 * The messages of one topic, from the confirmation of the subscription on. Up to 4 MiB wait for the loop, also before it
 * begins. A slower loop gets a gap. Leaving the loop closes the subscription. A loop that begins after the close throws
 * `invalid_argument`, unless the signal has aborted. Two loops at once split the messages: subscribe once for each.
 */
export interface Subscription extends AsyncIterable<TopicMessage>, AsyncDisposable {
  /**
   * Ends the subscription, and its loop without an error. Drops the unread messages. Idempotent, never throws.
   *
   * @example
   * const messages = await cluster.subscribe("room/7");
   * await messages.close();
   */
  close(): Promise<void>;
}
