/** Whether an archive may lack data. The exporter and every later reader of the manifest come to the same verdict. */

import type { ArchiveVerdict } from "../../api.ts";
import { MEMBERS_MAX } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ArchivePartFacts } from "../../../host/wire/archive.ts";

/** The `coversW` of a part that may lack a write however many nodes have acknowledged it. */
export const COVERS_NOTHING = MEMBERS_MAX + 1;

/** `w` is the cluster's. Dormant members raise `coversW` too, but they are no gap: a cluster with visitors has many. */
export function verdictOf(parts: readonly ArchivePartFacts[], w: number, lacksMore: boolean): Required<ArchiveVerdict> {
  const gaps = parts.filter(({ coversW, unread }) => coversW === COVERS_NOTHING || unread.length >= w);
  const unreached = [...new Set(gaps.flatMap(({ unread }) => unread))].sort();
  return { complete: gaps.length === 0 && !lacksMore, unreached };
}
