/**
 * Answers from the harness's own record which devices could exchange an edit, and when. What the stores believed plays
 * no part. Without a view of the disks, as in real tabs, each answer gives the store the benefit of the doubt.
 */

import type { EditLog, Group } from "./edit-log.ts";
import type { Edit } from "./key-history.ts";

/** After a fault has ended, sockets and links need up to this long to return. */
const RELINK_MS = 12_000;

/** A device takes the others for closed once signaling has listed none of them for this long. */
const ALONE_MS = 5_000;

interface Period {
  readonly from: number;
  readonly to: number;
  readonly groups: readonly Group[];
}

/** A period, as one host has experienced it. */
interface Stay extends Period {
  readonly group: Group;
}

const hasSeveral = ({ hosts, nodes }: Group): boolean => hosts.length > 1 && nodes.length > 0;
/** Signaling answers, and every other device is closed or offline. */
const isLeftAlone = ({ group, groups }: Stay): boolean =>
  group.hosts.length === 1 && groups.every((each) => each.hasSignaling === (each === group));
const mayAccept = (stay: Stay): boolean => hasSeveral(stay.group) || isLeftAlone(stay);

export class Connectivity {
  readonly seesDisks: boolean;
  readonly #periods: readonly Period[];

  constructor({ events }: EditLog) {
    const changes = events.filter((event) => event.type === "network");
    this.#periods = changes.map(({ at, groups }, i) => ({ from: at, to: changes[i + 1]?.at ?? Infinity, groups }));
    this.seesDisks = events.some(({ type }) => type === "stored");
  }

  /** False if the harness does not record its faults, so that any conflict may have a reason. */
  get isKnown(): boolean {
    return this.#periods.length > 0;
  }

  /** When another device first stored the edit. Requires `seesDisks`. */
  leftAt({ copies, host }: Edit): number {
    return copies.find((copy) => copy.host !== host)?.at ?? Infinity;
  }

  /** Whether no message of the host could get to another device during all of this time. */
  wasIsolated(host: string, from: number, to: number): boolean {
    return this.isKnown && !this.#staysOf(host, from, to).some(({ group }) => hasSeveral(group) || group.maySend);
  }

  /** Whether no fault has begun, lasted or just ended during this time. */
  wasCalm(from: number, to: number): boolean {
    return this.#periods.some((it) => it.groups.length === 1 && it.from + RELINK_MS <= from && to < it.to);
  }

  /** Whether the edit was under way in a partition with several devices, or a keeping server, on both sides. */
  wasPartitioned(edit: Edit): boolean {
    return this.#staysUnderWay(edit).some(
      ({ group, groups }) => hasSeveral(group) && groups.some((it) => it !== group && (hasSeveral(it) || it.hasServer)),
    );
  }

  /** Whether the edit's device may have accepted it by itself. */
  wasLeftAlone(edit: Edit): boolean {
    const stays = this.#staysUnderWay(edit);
    const lastsLong = ({ from }: Stay) => this.#staysOf(edit.host, from + 1, from + ALONE_MS).every(isLeftAlone);
    return stays.some((stay) => isLeftAlone(stay) && lastsLong(stay));
  }

  /** Whether `edit` can have been accepted while all who had accepted `rival` were closed or out of reach. */
  wasAcceptedWithout(edit: Edit, rival: Edit): boolean {
    return this.#staysUnderWay(edit).some((stay) => {
      const until = Math.min(stay.to + RELINK_MS, this.deliveredAt(edit));
      return mayAccept(stay) && this.#mayLack(stay.group, rival, Math.max(stay.from, edit.at), until);
    });
  }

  /** The time after which the edit was no longer under way. */
  deliveredAt(edit: Edit): number {
    return edit.savedAt ?? this.leftAt(edit) + RELINK_MS;
  }

  /** Whether, at some time between `from` and `to`, the edit had been accepted but no node of the group had it. */
  #mayLack({ hosts, nodes }: Group, edit: Edit, from: number, to: number): boolean {
    const stays = this.#staysUnderWay(edit).filter((stay) => mayAccept(stay) && Math.max(stay.from, edit.at) <= to);
    if (!this.seesDisks) {
      const isOutside = (host: string) => !hosts.includes(host);
      const hasOtherHolder = ({ group }: Stay) => group.hosts.some((host) => host !== edit.host && isOutside(host));
      return stays.some((stay) => (isLeftAlone(stay) ? isOutside(edit.host) : hasOtherHolder(stay)));
    }
    const acceptedAt = stays.some(isLeftAlone) ? (edit.copies[0]?.at ?? Infinity) : this.leftAt(edit);
    const at = Math.max(from, acceptedAt);
    return at <= to && !edit.copies.some((copy) => copy.at <= at && nodes.includes(copy.node));
  }

  #staysUnderWay(edit: Edit): Stay[] {
    return this.#staysOf(edit.host, edit.at - RELINK_MS, this.deliveredAt(edit));
  }

  #staysOf(host: string, from: number, to: number): Stay[] {
    return this.#periods
      .filter((period) => period.from <= to && period.to >= from)
      .flatMap((period) => period.groups.flatMap((group) => (group.hosts.includes(host) ? { ...period, group } : [])));
  }
}
