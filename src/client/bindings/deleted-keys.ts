/** Tells a deleted key from one that an incomplete list merely lacks. */

import { spellingsOf } from "../../base/spellings.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import type { ExtensionHost } from "../store/extension-host.ts";
import { isLiveAt } from "../values/expiry.ts";

/** Whether this device has a delete or an expired value of the key, in its cache, its outbox or a followed list. */
export function isKnownDeleted(host: ExtensionHost, bucket: string, key: string): boolean {
  const versions = spellingsOf(`${bucket}/${key}`).flatMap((address) => host.files().known(address as Key).siblings);
  return versions.some((version) => !isLiveAt(host.expiry().reading(), version));
}
