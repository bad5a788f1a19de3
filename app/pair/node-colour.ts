/** The colour of each node, from the palette that the lab and the shop use. */

import { NODE_COLOURS } from "../components/node-marks.ts";
import { NODES, type NodeName } from "./network.ts";

export const colourOf = (node: NodeName): string => NODE_COLOURS[NODES.indexOf(node)]!;
