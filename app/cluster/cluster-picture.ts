/** The plain data that `ClusterFigure` draws. Nodes are referred to by their `id`. */

import type { HTMLAttributes, SVGAttributes } from "svelte/elements";

export interface Tag {
  /** "copy" is an owner's replica. "extra" is a record at any other node, which counts in no quorum. */
  readonly kind: "copy" | "extra" | "sibling" | "hint" | "seat" | "fault" | "note" | "plain" | "unknown";
  readonly words: string;
  /** Replaces the colour of the kind. */
  readonly colour?: string | undefined;
}

export interface FigureNode {
  readonly id: string;
  /** One to three characters. */
  readonly letter: string;
  readonly colour: string;
  /** Shown below the node, above its tags. */
  readonly name?: string | undefined;
  readonly shape?: "server" | "client" | "square" | undefined;
  /** "away" is for a node that does not answer, when the reason is unknown. */
  readonly state?: "down" | "frozen" | "away" | undefined;
  /** Nodes with different numbers are on different sides of a network partition. The lowest is on the left. */
  readonly group?: number | undefined;
  /** The node's place in the preference list of a key, from 1. */
  readonly rank?: { readonly number: number; readonly role: "owner" | "fallback" } | undefined;
  readonly isChosen?: boolean | undefined;
  /** By default, the name and the tags are below the node. */
  readonly labelSide?: "left" | "right" | undefined;
  readonly tags?: readonly Tag[] | undefined;
  /** For test ids, a longer description, or to make the node a button. */
  readonly attributes?: HTMLAttributes<HTMLElement> | undefined;
}

export interface FigureMessage {
  readonly id: string | number;
  readonly from: string;
  readonly to: string;
  /** The share of the way that lies behind the message. Omit it to animate the message over `travelMs`. */
  readonly progress?: number | undefined;
  readonly travelMs?: number | undefined;
  readonly delayMs?: number | undefined;
  readonly tone?: "act" | "soft" | "heed" | "fault" | undefined;
  /** Replies are hollow. */
  readonly isReply?: boolean | undefined;
  /** An SVG path of 12 by 12, centred on 0, 0. The default is the diamond of a write. */
  readonly outline?: string | undefined;
  readonly title?: string | undefined;
  readonly attributes?: SVGAttributes<SVGPathElement> | undefined;
}

/** A line between two nodes. Draw one only where a single link is the subject. */
export interface FigureLink {
  readonly from: string;
  readonly to: string;
  /** With "one-way", messages from `from` are lost. */
  readonly cut?: "both" | "one-way" | undefined;
}

/** The ring on which keys are placed. It is drawn apart from the nodes, because it is not the network. */
export interface FigureRing {
  /** The id of each partition's first owner, clockwise from the top. */
  readonly firsts: readonly (string | undefined)[];
  readonly key?: { readonly name: string; readonly partition: number } | undefined;
  /** For each owner of the key, the number of partitions from the key to it. */
  readonly walk?: readonly (number | undefined)[] | undefined;
  /** The partitions to outline. */
  readonly marked?: readonly number[] | undefined;
  /** A label below the key's name. */
  readonly note?: string | undefined;
}
