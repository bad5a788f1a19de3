/** Kept apart from `membership-plan.ts`, because every page needs this id but not the planning code. */

import type { NodeId } from "../protocol/identifiers.ts";

/** A placeholder for the joining node, which has no id yet. No real node has this id. */
export const NEWCOMER = "f".repeat(32) as NodeId;
