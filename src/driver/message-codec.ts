/** The codec of messages. A tab needs it only with links, so it is loaded with their code. */

import { assert } from "../base/assert.ts";
import type * as Codec from "../wire/codec.ts";
import { onDemand } from "./on-demand.ts";

const code = onDemand("links", () => import("../wire/codec.ts"));
let loaded: typeof Codec | undefined;

export const hasCodec = (): boolean => loaded !== undefined;

export async function loadCodec(): Promise<void> {
  loaded ??= await code();
}

/** For hosts that import the codec themselves, so that their nodes open without waiting for a file. */
export function provideCodec(codec: typeof Codec): void {
  loaded ??= codec;
}

export function messageCodec(): typeof Codec {
  assert(loaded !== undefined, "a link before the codec");
  return loaded;
}
