/** The keys and channels that students need for the shared ring, in addition to the rest of their role. */

/** One channel for each direction, so a student can neither speak as the teacher nor hear classmates. */
export const ROOM_TO_STUDENTS = "class/room-to-students";
export const ROOM_TO_TEACHER = "class/room-to-teacher";

export const ROOM_ACCESS: Readonly<Record<"read" | "write" | "listen" | "send", readonly string[]>> = {
  read: [],
  write: [],
  listen: [ROOM_TO_STUDENTS],
  send: [ROOM_TO_TEACHER],
};
