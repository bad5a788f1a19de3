/**
 * What a page's light client or guest remembers about a cluster with several servers, so that its next visit starts at
 * its own server, and finds the others if that one is down. It is in localStorage because the first socket is opened
 * before any database. The record is only a hint: without it, the client starts at the first server of its link.
 */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";

export interface LastVisit {
  /** Determines the client's order of the servers. Its node id cannot, because that changes at every visit. */
  readonly key: number;
  /** The address of the server that the client used. */
  readonly home: string;
  readonly servers: readonly { readonly address: string; readonly node: NodeId }[];
}

export interface ServerMemory {
  read(): LastVisit | undefined;
  /** Undefined deletes the record. */
  write(visit: LastVisit | undefined): void;
}

// oxlint-disable-next-line no-restricted-globals -- The record has no id of this browser's nodes, and may be stale.
const storage = (): Storage => localStorage;

/** A record counts only for the same `seeds`, because other ones may lead to another deployment of this name. */
export function serverMemory(cluster: string, seeds: readonly string[]): ServerMemory {
  const name = `tabring/${cluster}/servers`;
  return {
    read() {
      try {
        const visit = JSON.parse(storage().getItem(name) ?? "") as LastVisit & { readonly seeds: string };
        return visit.seeds === seeds.join() && visit.servers.some(({ address }) => address === visit.home)
          ? visit
          : undefined;
      } catch {
        return undefined;
      }
    },
    write(visit) {
      try {
        if (visit === undefined) storage().removeItem(name);
        else storage().setItem(name, JSON.stringify({ ...visit, seeds: seeds.join() }));
      } catch {
        // The browser's storage is blocked or full.
      }
    },
  };
}
