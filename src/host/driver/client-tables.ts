/** Adds the code that forwards table requests to a light client or a guest. Members load `table-start.ts` instead. */

import type { LightClient } from "../../core/light-client.ts";
import { Tables } from "../../core/tables/tables.ts";
import { TablesWatch } from "./tables-watch.ts";

export function startTables(client: LightClient): TablesWatch {
  client.addTables(Tables);
  return new TablesWatch(client);
}
