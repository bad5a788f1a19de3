/** Limits that both the nodes and the errors of the API mention. */

/** A client's write is refused if it would leave more siblings of a key. Repair is never refused for this. */
export const SIBLINGS_MAX = 100;

/** The largest message of a channel, as JSON in UTF-8. */
export const CHANNEL_BYTES_MAX = 16_384;
