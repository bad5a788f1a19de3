/** Limits that are used both by the nodes and in the API's error messages. */

/** A client's write is rejected if it would leave a key with more siblings than this. Repair is exempt. */
export const SIBLINGS_MAX = 100;

/** The maximum size of a channel message, as JSON in UTF-8. */
export const CHANNEL_BYTES_MAX = 16_384;

/** The maximum size of a message on a link. */
export const MESSAGE_BYTES_MAX = 16 * 1_048_576;

/**
 * If a timer fires this late, the local side was busy or frozen, and the awaited reply may already be in its queue. The
 * local side therefore waits once more before it gives up.
 */
export const LATE_AFTER_MS = 250;
