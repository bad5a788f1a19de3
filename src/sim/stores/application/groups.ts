/** Tells the judge of edits which computers can really reach each other. */

import type { Group } from "../edits/edit-log.ts";
import type { Browser } from "./browser.ts";
import type { World } from "./world.ts";

export function groupsOf({ machines, servers, network }: World, browsers: readonly Browser[]): Group[] {
  const computers = [
    ...machines.map(({ line }, n) => {
      const { visit, store } = servers[n]!;
      const isDown = !network.transports.has(store.status.node);
      return { host: visit.name, line, nodes: [store.status.node], isServer: true, isDown };
    }),
    ...browsers
      .filter(({ pages }) => pages.length > 0)
      .map(({ plan, line, pages }) => {
        const nodes = pages.flatMap(({ member }) => member?.node ?? []);
        return { host: plan.name, line, nodes, isServer: false, isDown: false };
      }),
  ];
  const places = computers.map(({ host, line, isDown }) => (isDown || line.silence !== "none" ? host : line.side));
  return [...new Set(places)].map((place) => {
    const here = computers.filter((_, i) => places[i] === place);
    return {
      hosts: here.map(({ host }) => host),
      nodes: here.flatMap(({ nodes }) => nodes),
      hasServer: here.some(({ isServer }) => isServer),
      maySend: computers.length > 1 && here.some(({ line }) => line.silence !== "both"),
      hasSignaling: servers.length === 0 && typeof place === "number",
    };
  });
}

/**
 * The link between two computers can outlast a silence that has ended all their other links. Until those are dialed
 * again, the cluster is partitioned although every line works. Returns the sides if two have several computers.
 */
export function islandsOf(world: World, browsers: readonly Browser[]): Group[] | undefined {
  if (world.servers.length > 0) return undefined;
  let islands = browsers.filter(({ line }) => line.silence === "none").map((browser) => [browser]);
  for (const { line, ends } of world.network.transports.values())
    for (const { other } of ends.values()) {
      const joined = islands.filter((island) => island.some((it) => it.line === line || it.line === other.owner.line));
      if (other.isOpen && joined.length > 1) islands = [...islands.filter((it) => !joined.includes(it)), joined.flat()];
    }
  if (islands.filter((island) => island.length > 1).length < 2) return undefined;
  return islands.flatMap((island) => groupsOf(world, island));
}
