/**
 * The operation ids of a guest. The first 16 digits must be its person's, so everything else shares the other 16.
 * Shorter hashes suffice, because they only have to tell apart one person's siblings of one key.
 */

import { operationPrefix } from "../../../core/dynamo/protocol/person.ts";
import type { GuestHost } from "../access/guest-host.ts";
import type { OperationIds } from "../../values/operation-ids.ts";
import { GUEST_COMMON, guestGuessMark, halfId } from "../../values/version-order.ts";

export function guestOperationIds(guest: GuestHost): OperationIds {
  const prefix = operationPrefix(guest.person);
  return {
    own: (operation) => guest.operation(operation),
    common: (...facts) => prefix + GUEST_COMMON + halfId(...facts).slice(0, 8),
    guessed: (operation, seconds) =>
      seconds === 0 ? operation : prefix + guestGuessMark(seconds) + operation.slice(-8),
    family: (operation) => prefix + halfId(operation).slice(0, 8),
    intentMark: "",
    hashDigits: 4,
  };
}
