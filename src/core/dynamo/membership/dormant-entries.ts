/**
 * How a view records dormant members, and how it forgets them. `dormancy.ts` decides when either happens.
 *
 * A dormant entry is written by another member. It has the absent member's incarnation and a much higher version, so it
 * supersedes everything that the member wrote before. The member supersedes it in turn by restarting or refuting it.
 */

import type { Millis, NodeId } from "../protocol/identifiers.ts";
import { type Member, NOBODY, type View, isDormant, memberOf } from "./membership.ts";
import { noHolders } from "./member-entries.ts";

/** More versions than a member can have published without the declaring node hearing of them. */
const UNSEEN_VERSIONS = 4_096;
/** Large enough that a refutation also beats verdicts that other members issue within about a minute of the first. */
const LATER_VERDICTS = 2 ** 16;

/** The dormant members, most recently declared first. */
export function dormantMembers({ members }: View): Member[] {
  return members.filter((member) => isDormant(member) && member.node !== NOBODY).sort(latestFirst);
}

const latestFirst = (a: Member, b: Member): number => b.version - a.version || (a.node < b.node ? -1 : 1);

export interface Verdict {
  readonly member: Member;
  /** The wall-clock time at which the declaring node last heard from the member. */
  readonly lastContact: Millis;
}

/** The entries that declare these members dormant, plus one that forgets the oldest if there are over `dormantMax`. */
export function dormantEntries(
  view: View,
  verdicts: readonly Verdict[],
  declarer: { readonly node: NodeId; readonly wall: Millis; readonly dormantMax: number },
): Member[] {
  const earlier = view.members.filter(isDormant);
  // Versions follow the wall clock, so that two declaring nodes do not pick the same one. They also exceed those of all
  // earlier verdicts, so that a slow clock cannot cause a member to be forgotten early.
  let version = Math.max(declarer.wall, ...earlier.map((member) => member.version));
  const entries = verdicts.map(({ member, lastContact }) => {
    const entry = dormantEntry(
      member,
      Math.max(version + 1, member.version + UNSEEN_VERSIONS),
      declarer.node,
      lastContact,
    );
    version = entry.version;
    return entry;
  });
  const forgotten = [...dormantMembers(view), ...entries].sort(latestFirst).slice(declarer.dormantMax);
  return forgotten.length === 0 ? entries : [...entries, watermark(view, forgotten, declarer.node)];
}

function dormantEntry(member: Member, version: number, by: NodeId, at: Millis): Member {
  const holders = new Uint8Array(member.holders.length);
  return { ...member, version, holders, departure: { standing: "dormant", by, at } };
}

/**
 * A single entry represents all forgotten members. Views drop every dormant entry that is not newer than it
 * (`mergeView`). The entry is itself dormant, so tombstones are not reaped, and tables that a forgotten member knew of
 * are not created again.
 */
function watermark(view: View, forgotten: readonly Member[], by: NodeId): Member {
  const all = [...forgotten, memberOf(view, NOBODY) ?? []].flat();
  const knowsTables = all.some((member) => member.acquaintance === "knows-tables");
  const [latest] = forgotten as [Member];
  return {
    node: NOBODY,
    incarnation: 1,
    version: latest.version,
    capacity: 0,
    zone: "forgotten",
    isServer: false,
    acquaintance: knowsTables ? "knows-tables" : "acquainted",
    holders: noHolders(view.parameters.partitions),
    tokens: [],
    hidden: false,
    departure: { standing: "dormant", by, at: latest.departure?.at ?? 0 },
  };
}

/** The version after which a member continues when it refutes this dormant entry of its own incarnation. */
export function versionAfter(dormant: Member): number {
  return dormant.version + LATER_VERDICTS;
}

/**
 * The dormant entries in the view that `news` supersedes because their members have restarted. Such a member has not
 * seen its dormant entry, so it must be told that it has missed writes.
 */
export function replacedUnseen(view: View, news: readonly Member[]): Member[] {
  return news.flatMap((entry) => {
    const known = memberOf(view, entry.node);
    const isReplaced = known !== undefined && isDormant(known) && entry.incarnation > known.incarnation;
    return isReplaced && entry.departure === undefined ? [known] : [];
  });
}

/** Whether `news` shows that `view` is so old that this node may have been declared dormant and forgotten since. */
export function mayBeForgotten(view: View, news: readonly Member[]): boolean {
  const mark = news.find((entry) => entry.node === NOBODY);
  if (mark === undefined || !isDormant(mark)) return false;
  return view.members.every((member) => !isDormant(member) || member.version < mark.version);
}
