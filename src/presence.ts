/** `tabring/presence`: who is online, and what they are doing. `client/bindings/presence/room.ts` has the protocol. */

export { presence } from "./client/bindings/presence/join-room.ts";
export type { Present } from "./client/bindings/presence/peers.ts";
export type { Presence } from "./client/bindings/presence/room.ts";
