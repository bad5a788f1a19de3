/** What `/health` answers. Anyone may ask, so the texts name no path and no cause; the server's notices have those. */

import type { StoreStatus } from "../../src/api.ts";
import type { FileStorage } from "../storage/file-storage.ts";

export const HEALTH_TEXTS = {
  ok: "ok",
  starting: "starting: the server is loading its data",
  waiting: "waiting: the server has not met a member of its cluster yet",
  full: "full: the server has reached its data limit and refuses new values",
  failing: "failing: the server cannot write to its disk",
  closed: "closed: the server's node has stopped",
} as const;

export type Health = keyof typeof HEALTH_TEXTS;

/** Members that are away do not count against a server: tabs close all the time. */
export function healthOf(state: StoreStatus["state"], trouble: FileStorage["trouble"]): Health {
  if (state === "closed") return state;
  return trouble ?? (state === "starting" || state === "waiting" ? state : "ok");
}
