/** Replays assignments off the main thread, so that a long run does not freeze the lecturer's page. */

import { type MarkRequest, markAssignment } from "./mark.ts";

addEventListener("message", ({ data }: MessageEvent<MarkRequest>) => postMessage(markAssignment(data)));
