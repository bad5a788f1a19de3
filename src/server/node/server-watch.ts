/** Exchanges reports with the other servers, derives the cluster's redundancy, and tells the operator of changes. */

import type { Store } from "../../client/api.ts";
import { type Member, isKeeper } from "../../core/dynamo/membership/membership.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { briefViewOf } from "./brief-view.ts";
import type { Health } from "../http/health.ts";
import type { ClusterRooms } from "../../../signaling/seed/cluster-rooms.ts";
import { hasAllData } from "./keeping-notices.ts";
import { type Redundancy, redundancyOf, redundancySummary } from "./redundancy.ts";
import type { SeedTransport } from "../../../signaling/seed/seed-transport.ts";
import type { OwnAddresses } from "./server-directory.ts";
import { type PeerReport, parsePeerReport } from "./server-report.ts";

const CHECK_MS = 1_000;
/** A change becomes a notice when it has lasted for this many checks, so that an ordinary start prints none. */
const NOTICE_AFTER_CHECKS = 5;

const FAULTS: Readonly<Record<Health, string | undefined>> = {
  ok: undefined,
  starting: "is starting",
  waiting: "has not joined yet",
  full: "is full",
  failing: "cannot write to its disk",
  closed: "has stopped",
};
const SAME_ADDRESS =
  "Several servers have the same address, so they cannot dial each other. Give each its own --peer-address (the " +
  "option `peerAddress`).";

export const NO_REDUNDANCY: Redundancy = { mayFail: -1, missing: [] };

interface Parts {
  readonly store: Store;
  readonly transport: SeedTransport;
  readonly rooms: ClusterRooms;
  readonly addresses: OwnAddresses;
  readonly health: () => Health;
  readonly notice: (text: string) => void;
}

export class ServerWatch {
  readonly #parts: Parts;
  readonly #timer = setInterval(() => this.check(), CHECK_MS).unref();
  #seen = "";
  #seenChecks = 0;
  #noticed = "";

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  get report(): PeerReport {
    const { store, transport, rooms, addresses } = this.#parts;
    const { node: self, tables } = store.status;
    const linked = [...transport.serverNews.keys()];
    const peers = [[self, addresses.peer], ...linked.map((node) => [node, this.#reportOf(node)?.addresses[node]])];
    const isCopying = store.nodes().some((node) => node.self && isKeeper(node)) && !hasAllData(store);
    return {
      addresses: Object.fromEntries(peers.filter((entry): entry is [string, string] => entry[1] !== undefined)),
      direct: linked.filter((node) => rooms.isDirect(node)),
      fault: FAULTS[this.#parts.health()] ?? (isCopying || tables?.doubtful ? "is still copying data" : undefined),
    };
  }

  get redundancy(): Redundancy {
    const { store, transport, addresses } = this.#parts;
    const view = briefViewOf(store)?.view;
    if (view === undefined) return NO_REDUNDANCY;
    const { node: self, tables } = store.status;
    const [own, nodes] = [this.report, store.nodes()];
    const reportOf = (node: string) => (node === self ? own : this.#reportOf(node as NodeId));
    const faultOf = ({ node }: Member): string | undefined => {
      const info = nodes.find((each) => each.node === node);
      if (info?.reachability !== "up") return "is unreachable";
      if (info.leaving) return "is leaving";
      return reportOf(node)?.fault ?? (info.state === "joining" ? "is still copying data" : undefined);
    };
    // Until a server's report has arrived, the other end of its link decides.
    const reaches = (from: string, to: string) => reportOf(from)?.direct.includes(to) ?? true;
    const result = redundancyOf({ self, view, tables, faultOf, areLinked: (a, b) => reaches(a, b) && reaches(b, a) });
    const dialled = [...transport.serverNews].map(
      ([node, { servers }]) => own.addresses[node] ?? servers.find((server) => server.node === node)?.address,
    );
    const isAmbiguous = new Set([addresses.peer ?? addresses.announced, ...dialled]).size <= dialled.length;
    return isAmbiguous && result.missing.length > 0
      ? { ...result, missing: [...result.missing, SAME_ADDRESS] }
      : result;
  }

  #reportOf(node: NodeId): PeerReport | undefined {
    return parsePeerReport(this.#parts.transport.serverNews.get(node)?.report);
  }

  check(): void {
    const { store, transport, notice } = this.#parts;
    if (store.status.state === "closed") return;
    const { redundancy } = this;
    transport.publish(JSON.stringify(redundancy));
    const missing = redundancy.missing.join(" ");
    this.#seenChecks = missing === this.#seen ? this.#seenChecks + 1 : 1;
    this.#seen = missing;
    if (this.#seenChecks < NOTICE_AFTER_CHECKS || missing === this.#noticed) return;
    this.#noticed = missing;
    notice(`${missing || "Nothing is missing any more."} ${redundancySummary(redundancy)}`);
  }
}
