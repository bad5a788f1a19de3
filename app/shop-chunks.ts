/**
 * Bundles the modules that the shop loads into few chunks. By default, modules share a chunk only if the same lazy
 * pages import them. The demo has so many of those that the shop would request more than a hundred files.
 */

import type { Rolldown } from "vite";

/** Modules share a chunk if the same of these import them, so that none of these loads code that it does not use. */
const ROOTS = {
  main: ["/app/main.ts"],
  start: ["/app/start/Visit.svelte", "/app/start/Start.svelte"],
  lab: ["/app/lab/Lab.svelte", "/src/sim/world/simulator.ts"],
  node: ["/src/core/node.ts"],
  shop: ["/app/shop/Shop.svelte"],
  cart: ["/app/state/cart.svelte.ts"],
  store: ["/src/index.ts"],
  member: ["/src/client/open/open-member.ts", "/src/host/driver/member-start.ts"],
  links: ["/src/host/browser/webrtc-transport.ts"],
};
const SHOPS_ROOTS = ["shop", "cart", "store", "member", "links"];

export function shopChunks(): Rolldown.CodeSplittingGroup {
  return {
    includeDependenciesRecursively: false,
    name(id, context) {
      const importers = new Set([id]);
      for (const each of importers)
        for (const more of context.getModuleInfo(each)?.importers ?? []) importers.add(more);
      const isImported = (file: string) => [...importers].some((each) => each.endsWith(file));
      const roots = Object.entries(ROOTS).flatMap(([name, files]) => (files.some(isImported) ? name : []));
      return roots.includes("main") || !roots.some((name) => SHOPS_ROOTS.includes(name)) ? null : roots.join("-");
    },
  };
}
