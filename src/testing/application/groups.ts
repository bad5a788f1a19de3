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
