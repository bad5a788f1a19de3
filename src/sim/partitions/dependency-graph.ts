/**
 * A graph of transactions in which an edge means "must come first" (Adya's serialization graph). With the edges of real
 * time added, a history is strictly serializable exactly if the graph has no cycle.
 */

export class DependencyGraph {
  /** A number is a moment. Chaining the moments keeps the real-time edges linear in the number of transactions. */
  readonly #edges = new Map<string | number, Map<string | number, string>>();

  order(first: string | number | undefined, second: string | number | undefined, why: string): void {
    if (first === undefined || second === undefined || first === second) return;
    for (const node of [first, second]) if (!this.#edges.has(node)) this.#edges.set(node, new Map());
    this.#edges.get(first)!.set(second, why);
  }

  /** No two calls may share a moment as the end of one and the start of the other. */
  during(name: string, startedAt: number, endedAt: number): void {
    this.order(startedAt, name, "");
    this.order(name, endedAt, "ended before the start of");
  }

  /** Describes a cycle; undefined if there is none. */
  cycle(): string | undefined {
    const moments = [...this.#edges.keys()].filter((node) => typeof node === "number").sort((a, b) => a - b);
    for (const [i, moment] of moments.entries()) this.order(moment, moments[i + 1], "");
    const done = new Set<string | number>();
    for (const root of this.#edges.keys()) {
      // A depth-first search with its own stack, because a path can be as long as the history.
      const path = [root];
      const open = new Map([[root, this.#edges.get(root)!.keys()]]);
      while (path.length > 0 && !done.has(root)) {
        const next = open.get(path.at(-1)!)!.next().value;
        if (next === undefined) done.add(path.pop()!);
        else if (done.has(next)) continue;
        else if (open.has(next)) return this.#shortestCycle(next);
        else open.set(path[path.push(next) - 1]!, this.#edges.get(next)!.keys());
      }
    }
    return undefined;
  }

  #shortestCycle(start: string | number): string {
    const paths = new Map([[start, ""]]);
    for (const [node, path] of paths)
      for (const [next, why] of this.#edges.get(node)!) {
        const longer = typeof node === "number" ? path : `${path}${node} ${why} `;
        if (next === start) return `${longer}the first`;
        if (!paths.has(next)) paths.set(next, longer);
      }
    return "";
  }
}
