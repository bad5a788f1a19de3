/**
 * All groups on one node: group 0, and one for each partition that the node has heard of. It passes events to them,
 * carries their requests to each other, and deletes the groups that the catalog has retired.
 *
 * Limits: KNOWN_MAX groups.
 */

import type { Millis, NodeId, RequestId, Ticket } from "../../dynamo/protocol/identifiers.ts";
import type { GroupHost, GroupSeed, PartitionsHost } from "../group-host.ts";
import type { GroupMessage } from "../group-message.ts";
import { Group } from "../group.ts";
import type { MemberParts } from "../member-parts.ts";
import { NO_CONFIG } from "../raft/log.ts";
import type { SavedTables } from "../raft/replica.ts";
import { diskPrefix } from "../raft/table-disk.ts";
import type { TableResult } from "../table-request.ts";
import { NO_CATALOG, groupsOf, isRetired } from "./catalog.ts";
import { partitionIn } from "./descriptor.ts";
import { GROUPS_MAX } from "./partition-request.ts";
import type { Router } from "./router.ts";
import type { Routes } from "./routes.ts";
import type { SplitSeeds } from "./split-seeds.ts";
import { ELSEWHERE, type Task, failed } from "./tasks.ts";

const KNOWN_MAX = 32 * GROUPS_MAX;
const ERASE_RETRY_MS = 5_000;

export class Groups {
  readonly main: Group;
  readonly all = new Map<number, Group>();
  readonly #node: GroupHost;
  readonly #partitions: PartitionsHost;
  /** Undefined on a light client. */
  readonly #member: MemberParts | undefined;
  readonly #seeds: SplitSeeds | undefined;
  /** Created at the first sign of a partitioned table. */
  #router: Router | undefined;
  /** The keys on disk of each group but the main one. */
  readonly #keys = new Map<number, Set<string>>();
  /** The transactions that delete retired groups. */
  readonly #erasing = new Map<Ticket, (isStored: boolean) => void>();
  /** The groups that have something to do in this step, and when the others are next due. */
  readonly #touched = new Set<number>();
  readonly #wakeAt = new Map<number, Millis>();
  /** Requests and replies between groups wait here, so that no group is entered in the middle of its own work. */
  readonly #deferred: (() => void)[] = [];
  /** The era and the catalog that the leader of group 0 has last announced. */
  #announced = "";
  #hasCurrentRoutes = false;

  constructor(node: GroupHost, member: MemberParts | undefined, saved: SavedTables = new Map()) {
    this.#node = node;
    this.#member = member;
    this.#seeds = member && new member.SplitSeeds();
    const routes = (): Routes | undefined => this.routes;
    this.#partitions = {
      claims: (request) => {
        if (node.isLight || request.route !== undefined) return false;
        if (request.kind === "plan-recovery") return this.all.size > 1 || (this.routes?.all.length ?? 0) > 0;
        if (request.kind === "get" && request.keys.length === 0) return (this.routes?.all.length ?? 0) > 0;
        return member!.needsRouter(request, this.routes?.catalog ?? NO_CATALOG);
      },
      route: (...given) => this.#routerNow().route(...given),
      found: (number, seed) => this.#found(number, seed),
      seedOf: (number) => this.#seeds!.of(number),
      replicatedAt: (number) => this.all.get(number)?.replicatedAt ?? -Infinity,
      isRetired: (number) => this.#isRetired(number),
      get routesDigest() {
        return routes()?.digest;
      },
    };
    const byGroup = new Map<number, Map<string, string | undefined>>();
    for (const [key, text] of saved) {
      const number = Number(key.split("/")[1]);
      byGroup.set(number, (byGroup.get(number) ?? new Map<string, string | undefined>()).set(key, text));
    }
    this.main = this.#add(0, byGroup.get(0));
    for (const [number, own] of byGroup) if (number > 0) this.#add(number, own);
  }

  /** This node's copy of the catalog. */
  get routes(): Routes | undefined {
    return this.#router?.routes;
  }

  /** A committed index of group 0 that is at least as new as `routes`. */
  get routesIndex(): number | undefined {
    return this.#router?.committed;
  }

  /** The groups that hold tables, as far as this node knows. */
  get inUse(): Group[] {
    const listed = this.#hasCurrentRoutes ? this.routes!.catalog.tables.flatMap(groupsOf) : undefined;
    const isInUse = (number: number): boolean =>
      number === 0 || listed?.some(({ group }) => group === number) !== false;
    return [...this.all].flatMap(([number, group]) => (isInUse(number) ? group : []));
  }

  get wakeAt(): Millis {
    return Math.min(this.#router?.tasks.wakeAt ?? Infinity, ...this.#wakeAt.values());
  }

  each(act: (group: Group) => void): void {
    for (const [number, group] of this.all) {
      this.#touched.add(number);
      act(group);
    }
  }

  isNeeded(): boolean {
    const { inUse } = this;
    for (const { replica } of inUse) this.#touched.add(replica.group);
    return inUse.filter((group) => group.isNeeded()).length > 0;
  }

  /** Answers once every group has handed over this server's vote, or has found that it cannot. */
  resign(request: RequestId, timeoutMs: Millis): void {
    let open = this.all.size;
    this.each((group) => group.resign(timeoutMs, (result) => --open === 0 && this.#node.answer(request, result)));
  }

  onMessage(from: NodeId, message: GroupMessage): void {
    this.#touch(message.group)?.onMessage(from, message);
    if (message.type === "survey" && !this.all.has(message.group)) this.#denyLeading(message);
    if (message.group === 0 && message.type === "news" && message.leads)
      this.#onAnnounced(message.era, message.catalog);
  }

  onStored(ticket: Ticket, isStored: boolean): boolean {
    for (const [number, group] of this.all)
      if (group.onStored(ticket, isStored)) return this.#touch(number) !== undefined;
    this.#erasing.get(ticket)?.(isStored);
    return this.#erasing.delete(ticket);
  }

  /** Rewrites these keys, which the scrub has found wrong. An untrusted replica is replaced as a whole instead. */
  repair(keys: readonly string[]): void {
    this.each(({ replica }) => {
      const own = keys.filter((key) => key.startsWith(diskPrefix(replica.group)));
      if (own.length === 0 || replica.isDoubtful) return;
      for (const key of own) replica.log.rewrite(key.includes("/page/") ? "page" : "log", Number(key.split("/")[3]));
      replica.note("disk-repaired");
    });
  }

  settle(): void {
    const { now } = this.#node;
    this.#touched.add(0);
    for (const [number, at] of this.#wakeAt) if (at <= now) this.#touched.add(number);
    while (this.#touched.size + this.#deferred.length > 0) {
      for (const act of this.#deferred.splice(0)) act();
      for (const number of this.#touched) {
        const group = this.all.get(number);
        this.#touched.delete(number);
        group?.settle();
        if (group !== undefined) this.#wakeAt.set(number, group.wakeAt);
      }
      const { replica } = this.main;
      if (replica.role === "leading") this.#onAnnounced(replica.era, replica.catalog);
      this.#router?.tasks.advance(now);
    }
  }

  /**
   * Peers keep a served copy of an abandoned group until it has handed in its items. They would refuse the recovery
   * that this needs for as long as they believe that this node, which has deleted its copy, leads the group.
   */
  #denyLeading({ group, era, term }: GroupMessage): void {
    const host = this.#node;
    const status = { type: "news", leads: false, isHolding: false, seats: NO_CONFIG, group, era, term } as const;
    for (const { node } of host.members())
      if (node !== host.self && host.reachable(node))
        host.send(node, { ...status, incarnation: host.incarnationOf(node) });
  }

  #onAnnounced(era: string, catalog: number | undefined): void {
    if (this.#node.isLight || (catalog === undefined && this.#router === undefined)) return;
    const announced = `${era} ${catalog}`;
    if (announced !== this.#announced) this.#routerNow().refresh();
    this.#announced = announced;
  }

  #isRetired(number: number): boolean {
    const replica = this.all.get(number)?.replica;
    const servedIn =
      replica !== undefined && partitionIn(replica.log.rows)?.wasListed === true ? replica.era : undefined;
    return this.#hasCurrentRoutes && isRetired(this.routes!.catalog, number, servedIn);
  }

  #routerNow(): Router {
    return (this.#router ??= new this.#member!.Router(this.main.replica.host, {
      onRoutes: (isCurrent) => this.#onRoutes(isCurrent),
      reachesLeader: () => this.main.replica.reachesLeader,
      // A group that the catalog has lost needs a leader too: to hand in its items, and to end its transactions.
      groups: () => [...new Set([...this.all.keys(), ...this.routes!.all.map(({ group }) => group)])],
      timedOut: () => {
        const { host } = this.main.replica;
        const isFailing = [...this.all.values()].some(({ replica }) => replica.isVoter && replica.disk.isFailing);
        const disk = isFailing && { failedDisk: { node: host.self, isFull: host.isDiskFull?.() === true } };
        return failed({ code: "no-majority", mayTakeEffect: false, hasTables: true, ...this.main.count, ...disk });
      },
    }));
  }

  #onRoutes(isCurrent: boolean): void {
    this.#hasCurrentRoutes = isCurrent;
    this.each((group) => {
      const number = group.replica.group;
      if (!this.#isRetired(number)) return;
      group.onRetired();
      this.#seeds!.forget(number);
      this.#router!.tasks.start(this.#erase([...this.#keys.get(number)!]));
      for (const map of [this.all, this.#keys, this.#wakeAt]) map.delete(number);
    });
  }

  /** If the node stops first, its next start finds the retired group and erases it again. */
  *#erase(keys: readonly string[]): Task {
    while (keys.length > 0) {
      let isErased: boolean | undefined;
      const deletes = keys.map((key) => [key, null] as const);
      this.#erasing.set(this.#node.store(deletes, true), (isStored) => (isErased = isStored));
      yield { until: () => isErased !== undefined };
      if (isErased === true) return;
      yield { at: this.#node.now + ERASE_RETRY_MS };
    }
  }

  /** Returns undefined for a retired group. */
  #touch(number: number): Group | undefined {
    let group = this.all.get(number);
    if (group === undefined) {
      if (this.#node.isLight || this.#isRetired(number) || this.all.size >= KNOWN_MAX) return undefined;
      group = this.#add(number);
      group.onMembers();
    }
    this.#touched.add(number);
    return group;
  }

  #add(number: number, saved?: SavedTables): Group {
    const group = new Group(this.#hostOf(number, saved), this.#member, saved);
    const { log } = group.replica;
    if (number > 0) log.onCommitted = (entry) => this.#seeds!.onCommitted(number, log, entry);
    this.all.set(number, group);
    // The catalog says whether the group is still in use.
    if (number > 0 && this.routes?.all.some((each) => each.group === number) !== true) this.#routerNow().refresh();
    return group;
  }

  #found(number: number, seed: GroupSeed): () => boolean {
    const group = this.all.has(number) ? undefined : this.#touch(number);
    group?.found(seed);
    const bornAt = group?.replica.log.commitIndex ?? 0;
    return () => group?.isEstablished(bornAt) === true;
  }

  #hostOf(number: number, saved: SavedTables | undefined): GroupHost {
    const node = this.#node;
    const own: Partial<GroupHost> = {
      groupNumber: number,
      partitions: this.#partitions,
      call: (to, request, timeoutMs, reply) => {
        const onResult = (result: TableResult): void =>
          void this.#deferred.push(() => {
            this.#touched.add(number);
            reply(result);
          });
        this.#deferred.push(() => {
          const group = this.#touch(to);
          if (group === undefined) onResult(ELSEWHERE);
          else group.onCall(request, timeoutMs, onResult);
        });
      },
    };
    // The node's host is the prototype, because its clocks are getters.
    return Object.assign(Object.create(node) as GroupHost, own, number > 0 && this.#partitionHost(number, saved));
  }

  #partitionHost(number: number, saved: SavedTables | undefined): Partial<GroupHost> {
    const node = this.#node;
    const keys = new Set(saved?.keys());
    this.#keys.set(number, keys);
    let deleted: string[] = [];
    return {
      // A partition copies this setting from group 0.
      tableVotes: undefined,
      bytesMax: undefined,
      store(writes, isStrict) {
        // A delete may fail, in which case the group's next transaction repeats it.
        for (const key of deleted) keys.delete(key);
        for (const [key] of writes) keys.add(key);
        deleted = writes.flatMap(([key, text]) => (text === null ? key : []));
        return node.store(writes, isStrict);
      },
    };
  }
}
