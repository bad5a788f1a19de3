/** Copies the parts of a record for a caller, because the node keeps using its own. */

import type { Dot, Sibling } from "../../core/dynamo/replica/dvvset.ts";

export function copyOfDot({ actor, counter }: Dot): Dot {
  return { actor, counter };
}

export function copyOfSibling({ dots, operation, at, value, checksum }: Sibling): Sibling {
  return { dots: dots.map(copyOfDot), operation, at, value: value && new Uint8Array(value), checksum };
}
