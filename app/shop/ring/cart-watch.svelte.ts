/** Connects the ring's picture to the running node: the cart's reports, its requests, and changes of the cluster. */

import { untrack } from "svelte";
import type { Store } from "../../../src/client/api.ts";
import { followKey } from "../../../src/client/bindings/key-reports.ts";
import { isServer } from "../../shared/words.ts";
import type { ClusterState } from "../../state/cluster.svelte.ts";
import { CartReports, type KeptHint } from "./cart-reports.svelte.ts";
import { Story } from "./story.svelte.ts";

const REFRESH_MS = 5_000;

export class CartWatch {
  readonly story = new Story();
  reports: CartReports | undefined = $state.raw();
  readonly #cluster: ClusterState;
  #key: string | undefined;

  /** Must be called while a component initializes. */
  constructor(cluster: ClusterState) {
    this.#cluster = cluster;
    const idsOf = (nodes: ClusterState["nodes"]) => nodes.map(({ node }) => node);
    const everybody = () => [...new Set([...idsOf(cluster.nodes), cluster.status!.node])];
    this.#tellChanges(() => idsOf(cluster.nodes.filter((it) => it.tokens > 0 && !isServer(it))), "joined");
    this.#tellChanges(() => idsOf(cluster.dormant), "dormant");
    const cut = () => everybody().filter((node) => cluster.isCut(node));
    const isAlone = (node: string) => node === cluster.status!.node || cluster.cutOffTabs.includes(node);
    this.#tellChanges(() => cut().filter(isAlone), "cut", "healed");
    this.#tellChanges(() => cut().filter((node) => !isAlone(node)), "link-cut", "healed");
  }

  /** The hints at the nodes that this tab hears. */
  get hints(): KeptHint[] {
    return (
      this.reports?.hintsAt(this.#cluster.nodes.flatMap(({ node }) => (this.#cluster.hears(node) ? node : []))) ?? []
    );
  }

  /** Collects the reports on the key until the returned function is called. */
  follow(store: Store, key: string): () => void {
    if (key !== (this.#key ?? key)) this.story.clear();
    this.#key = key;
    const tell: Story["tell"] = (happening) => void (key === this.#key && this.story.tell(happening));
    const reports = (this.reports = new CartReports(store.status.node, tell));
    const follower = followKey(store, key, (node, report) => reports.onReport(node, report));
    const timer = setInterval(() => document.hidden || follower.refresh(), REFRESH_MS);
    return () => {
      clearInterval(timer);
      follower.stop();
      this.reports = undefined;
    };
  }

  #isNewcomer(): boolean {
    const { id, view } = this.#cluster.store?.inspector.view ?? {};
    const isFirstStart = view?.members.find(({ node }) => node === id)?.incarnation === 1;
    return isFirstStart && this.#cluster.nodes.some((node) => !node.self && !isServer(node));
  }

  #tellChanges(
    nodes: () => readonly string[],
    entered: "joined" | "dormant" | "cut" | "link-cut",
    left?: "healed",
  ): void {
    let before: readonly string[] | undefined;
    $effect(() => {
      const now = this.#cluster.ready ? nodes() : undefined;
      untrack(() => {
        // A visitor who has opened this tab is looking at it, and not at the tabs that saw it join.
        if (entered === "joined" && this.#isNewcomer())
          before ??= now?.filter((it) => it !== this.#cluster.status!.node);
        if (now === undefined || before === undefined) return;
        for (const node of now) if (!before.includes(node)) this.story.tell({ kind: entered, node });
        if (left) for (const node of before) if (!now.includes(node)) this.story.tell({ kind: left, node });
      });
      before = now;
    });
  }
}
