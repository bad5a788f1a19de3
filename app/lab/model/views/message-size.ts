/** The size of a message as it would be sent, excluding the link's framing. */

import { encodeMessage } from "../../../../src/host/wire/codec.ts";
import type { Letter } from "../worlds/world.ts";

/** The message log is drawn in every frame, so each message is encoded only once. */
const sizes = new WeakMap<Letter, number>();

export function sizeOf(letter: Letter): number {
  if (!sizes.has(letter)) sizes.set(letter, encodeMessage(letter.message, letter.epoch).length);
  return sizes.get(letter)!;
}
