/**
 * How a view records dormant members, and how it forgets them. `dormancy.ts` decides when either happens.
 *
 * Another member writes the dormant entry. It has the absent member's incarnation and a much higher version, so it
 * replaces everything that the member wrote before, and the member replaces it in turn when it restarts or refutes it.
 * On the wire and on disk it is a "leaving" entry without partitions that another node has decided. Older builds
 * therefore compute the same preference lists from it.
 */

import type { Millis, NodeId } from "../protocol/identifiers.ts";
import { acquaintanceOf, withAcquaintance } from "./acquaintance.ts";
import { type Member, NOBODY, type View, isDormant, memberOf, noHolders } from "./membership.ts";

/** More than a member can have published without the judge hearing of it. */
const UNSEEN_VERSIONS = 4_096;
/** A refutation also beats the verdicts that other judges reach within about a minute of the first. */
const LATER_VERDICTS = 2 ** 16;

/** The dormant members, the one that was heard most recently first. */
export function dormantMembers({ members }: View): Member[] {
  return members.filter((member) => isDormant(member) && member.node !== NOBODY).sort(latestFirst);
}

const latestFirst = (a: Member, b: Member): number => b.version - a.version || (a.node < b.node ? -1 : 1);

export interface Verdict {
  readonly member: Member;
  /** The wall-clock time at which the judge last heard the member. */
  readonly lastContact: Millis;
}

/** The entries that make these members dormant, and that forget the oldest beyond `dormantMax`. */
export function dormantEntries(
  view: View,
  verdicts: readonly Verdict[],
  judge: { readonly node: NodeId; readonly wall: Millis; readonly dormantMax: number },
): Member[] {
  const earlier = view.members.filter(isDormant);
  // Versions follow the wall clock, so that two judges do not use the same one. They also exceed those of all earlier
  // verdicts, so that a slow clock cannot have a member forgotten before its turn.
  let version = Math.max(judge.wall, ...earlier.map((member) => member.version));
  const entries = verdicts.map(({ member, lastContact }) => {
    const entry = dormantEntry(
      member,
      Math.max(version + 3, member.version + UNSEEN_VERSIONS),
      judge.node,
      lastContact,
    );
    version = entry.version;
    return entry;
  });
  const forgotten = [...dormantMembers(view), ...entries].sort(latestFirst).slice(judge.dormantMax);
  return forgotten.length === 0 ? entries : [...entries, watermark(view, forgotten, judge.node)];
}

function dormantEntry(member: Member, version: number, by: NodeId, at: Millis): Member {
  const entry: Member = {
    ...member,
    version,
    holders: new Uint8Array(member.holders.length),
    // A build of protocol 3 takes the entry for that of a present member. If it named an even older protocol, that
    // build would not put keepers first in its preference lists, and this build would.
    protocolMax: member.protocolMax < 3 ? 4 : member.protocolMax,
    departure: { standing: "dormant", by, at },
  };
  return withAcquaintance(entry, acquaintanceOf(member));
}

/**
 * One entry stands for all forgotten members. Views drop each dormant entry that is not newer than it (`mergeView`).
 * It is dormant itself, so tombstones are not reaped, and tables that a forgotten member knew are not founded again.
 */
function watermark(view: View, forgotten: readonly Member[], by: NodeId): Member {
  const all = [...forgotten, memberOf(view, NOBODY) ?? []].flat();
  const knowsTables = all.some((member) => acquaintanceOf(member) === "knows-tables");
  const [latest] = forgotten as [Member];
  const entry: Member = {
    node: NOBODY,
    incarnation: 1,
    version: latest.version,
    capacity: 0,
    zone: "forgotten",
    holders: noHolders(view.parameters.partitions),
    tokens: [],
    protocolMin: 1,
    protocolMax: 4,
    hidden: false,
    departure: { standing: "dormant", by, at: latest.departure?.at ?? 0 },
  };
  return withAcquaintance(entry, knowsTables ? "knows-tables" : "acquainted");
}

/** The version after which a member continues when it refutes this dormant entry of its own incarnation. */
export function versionAfter(dormant: Member): number {
  return dormant.version + LATER_VERDICTS;
}

/**
 * The dormant entries of the view that this news replaces because their members have restarted. Such a member has not
 * seen its entry, so it has to be told that it has missed writes.
 */
export function replacedUnseen(view: View, news: readonly Member[]): Member[] {
  return news.flatMap((entry) => {
    const known = memberOf(view, entry.node);
    const isReplaced = known !== undefined && isDormant(known) && entry.incarnation > known.incarnation;
    return isReplaced && entry.departure === undefined ? [known] : [];
  });
}

/** Whether this news shows that the view is so old that its owner may have been dormant and forgotten since. */
export function mayBeForgotten(view: View, news: readonly Member[]): boolean {
  const mark = news.find((entry) => entry.node === NOBODY);
  if (mark === undefined || !isDormant(mark)) return false;
  return view.members.every((member) => !isDormant(member) || member.version < mark.version);
}
