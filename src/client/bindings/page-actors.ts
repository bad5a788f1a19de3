/** The actors under which this page changes counters, sets and records. */

import { toHex } from "../../base/bytes.ts";
import { OwnActors } from "../../reconcile/own-actors.ts";

export const actors = new OwnActors(() => toHex(crypto.getRandomValues(new Uint8Array(8))));
