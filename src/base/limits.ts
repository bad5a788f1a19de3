/** Limits that are used both by the nodes and in the API's error messages. */

/** A client's write is rejected if it would leave a key with more siblings than this. Repair is exempt. */
export const SIBLINGS_MAX = 100;

/** The maximum size of a channel message, as JSON in UTF-8. */
export const CHANNEL_BYTES_MAX = 16_384;

/** A client's put is rejected if it would leave a key with more bytes in its siblings than this. Repair is exempt. */
export const SIBLING_BYTES_MAX = { member: 8 * 1_048_576, guest: 4 * 1_048_576 };

/** Pages and table entries are sized to fit into a message of this size. */
export const MESSAGE_BYTES_MAX = 16 * 1_048_576;

/**
 * The maximum size of a message. A record cannot be split, and no limit on puts bounds it: nodes
 * that cannot reach each other accept puts separately, and the merge must keep them all.
 */
export const LARGE_MESSAGE_BYTES_MAX = 256 * 1_048_576;

/**
 * If a timer fires this late, the local side was busy or frozen, and the awaited reply may already be in its queue. The
 * local side therefore waits once more before it gives up.
 */
export const LATE_AFTER_MS = 250;
