/** The code that a page runs: the current build, or the recorded build of the previous release. */

import { actors } from "../../../client/bindings/page-actors.ts";
import { PROTOCOL } from "../../../core/dynamo/protocol/protocol-versions.ts";
import * as crdt from "../../../crdt.ts";
import { files } from "../../../files.ts";
import * as recorded from "../../older-builds/version-6.js";
import { TabringStore } from "../../../client/store/store.ts";
import { Credentials } from "../../../client/store/access/credentials.ts";
import { Guest } from "../../../client/store/access/guest.ts";
import { TabringProvider } from "../../../yjs.ts";

export const CURRENT = {
  TabringStore,
  Credentials,
  Guest,
  LINK_PROTOCOL: PROTOCOL,
  actors,
  crdt,
  files,
  TabringProvider,
};
export type Build = typeof CURRENT;

export const PREVIOUS = recorded as unknown as Build;
export const PREVIOUS_RELEASE = "0.5.0";

export const buildOf = (store: object): Build => (store instanceof PREVIOUS.TabringStore ? PREVIOUS : CURRENT);
