/** Nodes are drawn with a colour and a pattern, so that no two of the first eight differ by colour alone. */

/** The palette of Okabe and Ito: people with any common form of colour blindness can tell these apart. */
export const NODE_COLOURS = ["#0072b2", "#e69f00", "#009e73", "#cc79a7", "#56b4e9", "#d55e00", "#b7a800", "#6b6b6b"];
export const NODE_MARKS = NODE_COLOURS.length;

/**
 * Assigns each node a mark from 0 to {@link NODE_MARKS} - 1 by its index among the sorted ids. This is for simulated
 * nodes; real tabs use `tabMark`.
 */
export function nodeMarks(nodes: readonly string[]): ReadonlyMap<string, number> {
  return new Map([...nodes].sort().map((node, i) => [node, i % NODE_MARKS]));
}
