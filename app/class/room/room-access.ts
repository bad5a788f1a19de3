/** The keys and channels that students need for the shared ring, in addition to the rest of their role. */

export const ROOM_ACCESS: Readonly<Record<"read" | "write" | "listen" | "send", readonly string[]>> = {
  read: [],
  write: [],
  listen: [],
  send: [],
};
