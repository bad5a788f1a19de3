/**
 * The version of the protocol between nodes. A release speaks exactly one, and links only to nodes that speak the same.
 * Raise it with any change to what nodes send each other, including the JSON inside table and access messages.
 */
export const PROTOCOL_VERSION = 7;
