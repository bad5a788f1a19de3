/** For tests: the store from the recorded build of protocol version 3, cast to the current, compatible types. */

import type { ProtocolRange } from "../../core/dynamo/protocol/protocol-versions.ts";
import type { MemoryTransport } from "../../host/driver/memory-transport.ts";
import * as recorded from "../../sim/older-builds/version-3.js";
import type { TabringStore } from "../../store.ts";

export const version3 = recorded as unknown as {
  readonly TabringStore: typeof TabringStore;
  readonly MemoryTransport: typeof MemoryTransport;
  readonly LINK_PROTOCOL: ProtocolRange;
};
