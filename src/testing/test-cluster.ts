/** The cluster that applications test with: its options, and the calls that control its time and network. */

import type { GuestInvite, Login, OpenStoreOptions, Store } from "../client/api.ts";
import { NotReadyError } from "../base/errors.ts";
import type { Check } from "../client/bindings/checks/check.ts";
import { CHECKS, nodeChecks } from "../client/bindings/checks/node-checks.ts";
import { type TestNodeOptions, TestNodes } from "./test-nodes.ts";
import { FORGET_AFTER, refuseLackingOptions } from "./test-servers.ts";
import { type ClusterParameters, parametersFault, parametersFrom } from "../core/dynamo/protocol/config.ts";
import {
  FLAG,
  InvalidArgumentError,
  type Kind,
  NUMBER,
  isPlain,
  kind,
  parseArgument,
  parseOptions,
} from "../host/driver/arguments.ts";
import { memberOptions } from "../host/driver/member-options.ts";
import type { LineSpeed } from "../host/driver/memory-line.ts";
import { type MailboxLimits, mailboxOption } from "../host/mailbox/mailbox-limits.ts";
import { MemoryMailbox } from "../host/mailbox/memory-mailbox.ts";
import { TABLE_BYTES, defaultTableBytes } from "../host/driver/table-memory.ts";
import { GRANT_SOURCE, InvalidClusterOptionsError } from "../client/store/open-options.ts";

const SIZE_MAX = 64;
/** Fewer partitions than the default, so that a cluster is ready sooner. */
const PARTITIONS = 16;
/** The time for a newly opened store to complete its handshakes with the others. */
const GREETING_MS = 1_000;
/** The time for a membership update to reach all nodes. */
const GOSSIP_MS = 5_000;
/** Bounds the wait for joins, because a member behind a network partition cannot finish joining. */
const JOINING_MS = 120_000;

const NOTHING = "Nothing was changed.";
const NOT_OPENED = "Nothing was opened.";
const SPAN = kind("a finite number of milliseconds, 0 or more", (ms) => Number.isFinite(ms) && (ms as number) >= 0);
const DELAY = kind("a number of milliseconds, 0 or more", (ms) => typeof ms === "number" && ms >= 0);
const RATE = kind("a finite number of kilobits a second, 1 or more", (n) => Number.isFinite(n) && (n as number) >= 1);
const SPEED = kind("an object such as { kbps: 1000, latencyMs: 100 }", isPlain);
const GROUP = kind("an array of indexes, such as [0, 1]", Array.isArray);
const GRANT: Kind = {
  ...GRANT_SOURCE,
  own: (given, of) => GRANT_SOURCE.own(isPlain(given) ? given["grant"] : given, of),
};
const PARAMETERS = { n: NUMBER, r: NUMBER, w: NUMBER, partitions: NUMBER, placement: NUMBER, tokensPerNode: NUMBER };

/** The options of `testCluster` that concern time. */
export interface TestClusterTimes {
  /**
   * The date at which the stores' clock starts, such as `Date.now()`; 14 November 2023 by default. Opening the cluster
   * takes several seconds of that clock.
   */
  readonly now?: number | undefined;
  /**
   * Keeps an item of a DynamoDB table for this long after its time to live has passed, and after its last write. With
   * Infinity, no such item expires. By default, it is deleted within about a second.
   */
  readonly ttlDelayMs?: number | undefined;
}

/** The option of `testCluster` that stands in for a server's. */
export interface TestClusterChecks {
  /**
   * As for `startServer`. The `servers` get the checks, or all of the first members if there is no server. Members that
   * you add later lack them, as tabs do.
   */
  readonly checks?: Readonly<Record<string, Check>> | undefined;
}

/** The options of `testCluster` for keeping servers. */
export interface TestClusterServers {
  /**
   * How many of the members are servers that keep a copy of the data; 0 by default. They come first in `stores`, and
   * the other members are tabs. As with `startServer`, a server has no cache or outbox, and if it is the only member,
   * its acknowledgement is a write's quorum. It reviews quotas, removes the leftovers of files, and hands its vote for
   * the tables to another server when it is closed.
   *
   * It runs no reactions, and keeps no history or backups of tables: such calls reject with a `TableRestoreError`.
   */
  readonly servers?: number | undefined;
  /**
   * As for `startServer`: members without a keeping server deposit their records in a mailbox, so that they need not be
   * open together. `cut` leaves the mailbox with the stores that are in no group.
   */
  readonly mailbox?: boolean | Partial<MailboxLimits> | undefined;
  /** As for `startServer`. It needs `servers`. */
  readonly forgetAfterMs?: number | undefined;
  /** As for `startServer`, but for all members. */
  readonly history?: OpenStoreOptions["history"];
  /**
   * As for `startServer`, but for all members. By default, the limit follows the memory on the `servers` and in a
   * cluster of size 1. Other clusters of tabs hold 16 MiB, as real ones do.
   */
  readonly tableBytesMax?: number | undefined;
}

/** A cluster of stores in one process, each of which behaves like a separate device. */
export interface TestCluster extends AsyncDisposable {
  /** The cluster's stores, with the same API as `openStore` returns. Close a store to take its device offline. */
  readonly stores: readonly Store[];
  /**
   * Advances the stores' virtual clock, as fast as they can process their work. `Date` and your own timers are not
   * affected. Rejects with an `InvalidArgumentError` unless `ms` is finite and not negative.
   *
   * ```ts
   * import { testCluster } from "tabring/testing";
   *
   * const cluster = await testCluster(3);
   * await cluster.pass(30_000);
   * ```
   */
  pass(ms: number): Promise<void>;
  /**
   * Partitions the network into groups, given as indexes into `stores`. Replaces any earlier partition. Stores that you
   * do not list form one additional group. Throws an `InvalidArgumentError` if an index is unknown or listed twice.
   *
   * No store is notified. Messages wait, and arrive after `heal` unless their link has timed out, so a short partition
   * also models a server that pauses.
   *
   * ```ts
   * import { testCluster } from "tabring/testing";
   *
   * const cluster = await testCluster(3);
   * cluster.cut([0], [1, 2]);
   * ```
   */
  cut(...groups: readonly (readonly number[])[]): void;
  /**
   * Ends the network partition. The stores then need time to exchange the writes that they missed.
   *
   * ```ts
   * import { testCluster } from "tabring/testing";
   *
   * const cluster = await testCluster(3);
   * cluster.cut([0]);
   * cluster.heal();
   * await cluster.pass(30_000);
   * ```
   */
  heal(): void;
  /**
   * Puts a store's device on a slow line, which its tabs and links share. `kbps` limits each direction, and `latencyMs`
   * is added to each round trip. `null` restores the line. Throws an `InvalidArgumentError` if the index is unknown or
   * the speed is invalid.
   *
   * ```ts
   * import { testCluster } from "tabring/testing";
   *
   * const cluster = await testCluster(3);
   * cluster.throttle(0, { kbps: 1000, latencyMs: 100 });
   * cluster.throttle(0, null);
   * ```
   */
  throttle(index: number, speed: { readonly kbps?: number; readonly latencyMs?: number } | null): void;
  /**
   * Closes a store if it is open and reopens it on the same disk, like a page reload or a server's restart. The new
   * store replaces the old one in `stores`. Rejects with an `InvalidArgumentError` if the index is unknown, and with a
   * `NotReadyError` after `close`.
   *
   * ```ts
   * import { testCluster } from "tabring/testing";
   *
   * const cluster = await testCluster(3);
   * const reloaded = await cluster.restart(0);
   * ```
   */
  restart(index: number): Promise<Store>;
  /**
   * Adds a member, a light client or a guest at the end of `stores`. The options have the same meaning as in
   * `openStore`. With `sameBrowserAs`, the store is another tab in the browser of the store with that index, and shares
   * its guest identity, cache and outbox. With `throttle`, the device starts on a slow line. Rejects with a
   * `NotReadyError` after `close`.
   *
   * ```ts
   * import { testCluster } from "tabring/testing";
   *
   * const cluster = await testCluster(3);
   * const phone = await cluster.add({ light: true });
   * await cluster.stores[0]!.setRole("reader", { read: ["/"] });
   * const grant = await cluster.stores[0]!.grant({ role: "reader", expiresMs: 3_600_000 });
   * const guest = await cluster.add({ grant });
   * ```
   */
  add(options?: {
    readonly light?: boolean;
    readonly cache?: boolean;
    readonly grant?: string | GuestInvite | Login;
    readonly sameBrowserAs?: number;
    readonly throttle?: { readonly kbps?: number; readonly latencyMs?: number };
  }): Promise<Store>;
  /**
   * Closes all stores and stops their clock. Calling `close` again has no effect.
   *
   * ```ts
   * import { testCluster } from "tabring/testing";
   *
   * const cluster = await testCluster(3);
   * await cluster.close();
   * ```
   */
  close(): Promise<void>;
}

/**
 * Opens a cluster of 1 to 64 members in this process, without a browser or a network. Await calls on its stores as
 * usual: virtual time fast-forwards while a call is waiting. Rejects with an `InvalidArgumentError` or an
 * `InvalidClusterOptionsError` if the size or the parameters are invalid, or for an option that only `startServer` has.
 *
 * Every call takes at least a millisecond of virtual time. While you await anything else, such as a listener, the clock
 * runs no faster than real time. Enable fake timers only after importing `tabring/testing`.
 *
 * ```ts
 * import { testCluster } from "tabring/testing";
 *
 * const cluster = await testCluster(3);
 * await cluster.stores[0]!.bucket<string>("notes").put("today", "buy milk");
 * await cluster.close();
 * ```
 */
export async function testCluster(
  size = 3,
  options?: Partial<ClusterParameters> & TestClusterTimes & TestClusterChecks & TestClusterServers,
): Promise<TestCluster> {
  parseArgument("The size of testCluster", size, whole(1, SIZE_MAX), NOT_OPENED);
  const kinds = {
    ...PARAMETERS,
    now: SPAN,
    ttlDelayMs: DELAY,
    checks: CHECKS,
    servers: whole(0, size),
    mailbox: mailboxOption(NOT_OPENED),
    tableBytesMax: TABLE_BYTES,
    forgetAfterMs: FORGET_AFTER,
    history: memberOptions(NOT_OPENED).history,
  };
  refuseLackingOptions(options, NOT_OPENED);
  const own = parseOptions<NonNullable<typeof options>>("testCluster", options, kinds, NOT_OPENED, "refused");
  const { now, ttlDelayMs, checks, servers = 0, tableBytesMax, forgetAfterMs, history, mailbox, ...parameters } = own;
  if (forgetAfterMs !== undefined && servers === 0)
    throw new InvalidArgumentError(
      `Only a server forgets. ${NOT_OPENED} Pass \`servers: 1\`, or omit \`forgetAfterMs\`.`,
    );
  const found = parametersOf(parameters);
  const nodes = new TestNodes();
  const { clock, stores } = nodes;
  if (now !== undefined) clock.wallStart = Math.floor(now) - clock.time;
  // oxlint-disable-next-line no-console -- a test has no `onNotice`, and must still show the error of a check
  const warn = (text: string) => console.warn(text);
  if (mailbox) nodes.room.mailbox = new MemoryMailbox(clock, mailbox, warn);
  const ofServers = servers > 0 || checks ? nodeChecks(checks ?? {}, "test", warn) : undefined;
  const shared = {
    ttlDelayMs,
    history,
    tableBytesMax: tableBytesMax ?? (size === 1 ? defaultTableBytes() : undefined),
  };
  let closing: Promise<void> | undefined;

  const indexOf = (given: unknown) =>
    parseArgument<number>("The index of a store", given, whole(0, stores.length - 1), NOTHING);
  const open: TestNodes["open"] = async (index, asked) => {
    if (closing !== undefined) throw new NotReadyError(`The test cluster is closed. ${NOTHING} Open a new one.`);
    const store = await nodes.open(index, asked);
    await clock.pass(GREETING_MS);
    return store;
  };
  const untilJoined = async (): Promise<void> => {
    const end = clock.now() + JOINING_MS;
    const isJoining = ({ status }: Store) => status.state === "waiting" || status.partitionsJoining > 0;
    while (stores.some(isJoining) && clock.now() < end) await clock.pass(GREETING_MS);
    await clock.pass(GOSSIP_MS);
  };
  const close = () => (closing ??= nodes.close().then(() => clock.stop()));

  for (let index = 0; index < size; index++) {
    const isServer = index < servers;
    const parts = {
      ...shared,
      checks: isServer || servers === 0 ? ofServers : undefined,
      ...(isServer && { forgetAfterMs }),
    };
    await open(undefined, { isServer, parts, ...(index === 0 && { found }) });
  }
  await untilJoined();
  return {
    stores,
    pass: async (ms) => clock.pass(parseArgument("The time to pass", ms, SPAN, NOTHING)),
    cut(...given) {
      const groups = given.map((group) => parseArgument<unknown[]>("A group", group, GROUP, NOTHING).map(indexOf));
      const twice = groups.flat().find((index, at, all) => all.indexOf(index) < at);
      if (twice !== undefined)
        throw new InvalidArgumentError(`Store ${twice} is listed twice. ${NOTHING} Put each store in one group.`);
      nodes.cut(groups);
    },
    heal: () => nodes.cut([]),
    throttle: (index, speed) => nodes.throttle(indexOf(index), speed === null ? {} : speedOf(speed)),
    async restart(index) {
      const before = stores[indexOf(index)]!;
      await before.close();
      // Two concurrent restarts open only one store.
      return stores[index] === before ? open(index) : clock.pass(GREETING_MS).then(() => stores[index]!);
    },
    async add(options) {
      const sameBrowserAs = whole(0, stores.length - 1);
      const kinds = { light: FLAG, cache: FLAG, grant: GRANT, sameBrowserAs, throttle: SPEED };
      const asked = parseOptions<Omit<TestNodeOptions, "isServer" | "parts">>(
        "add",
        options,
        kinds,
        NOTHING,
        "refused",
      );
      // A test whose grant is missing must not get a member, which may do everything.
      if (options && "grant" in options) parseArgument("The option `grant` of add", asked.grant, GRANT, NOTHING);
      if (asked.grant !== undefined && asked.light === false)
        throw new InvalidClusterOptionsError(`A guest is always a light client. ${NOTHING} Omit \`light\`.`);
      const throttle = asked.throttle && speedOf(asked.throttle);
      const store = await open(undefined, { ...asked, throttle, parts: shared });
      if (store.status.role === "member") await untilJoined();
      return store;
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

function parametersOf(asked: Partial<ClusterParameters>): ClusterParameters {
  const parameters = parametersFrom({ partitions: PARTITIONS, ...asked });
  const fault = parametersFault(parameters);
  if (fault !== undefined)
    throw new InvalidClusterOptionsError(`The parameters cannot be used: ${fault}. ${NOT_OPENED}`);
  return parameters;
}

function speedOf(given: unknown): LineSpeed {
  parseArgument("The speed of throttle", given, SPEED, NOTHING);
  return parseOptions<LineSpeed>("throttle", given, { kbps: RATE, latencyMs: SPAN }, NOTHING, "refused");
}

function whole(least: number, most: number): Kind {
  const fits = (given: unknown) => Number.isInteger(given) && (given as number) >= least && (given as number) <= most;
  return kind(`a whole number from ${least} to ${most}`, fits);
}
