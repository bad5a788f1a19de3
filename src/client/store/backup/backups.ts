/** The export, restore and rewind calls. They validate their arguments and delegate to `archive.ts` and `rewind.ts`. */

import type { RewindOptions, Store } from "../../api.ts";
import { EXPORT, RESTORE, REWIND, STOPPABLE, isNotShared } from "../call-options.ts";
import { NUMBER, TEXT, parseArgument, parseOptions } from "../../../host/driver/arguments.ts";
import { onDemand } from "../../../host/driver/on-demand.ts";
import { checkQuorum } from "../../../host/driver/request.ts";
import { assertNotGuest } from "../access/store-access.ts";
import type { StoreHost } from "../parts.ts";
import type { Page } from "./device-records.ts";

type BackupCalls = Pick<Store, "export" | "verifyArchive" | "restore" | "previewRewind" | "rewind">;

const archives = onDemand("archives", () => import("./archive.ts"));
const rewinding = onDemand("rewinding", () => import("./rewind.ts"));

export function backupCalls(
  host: StoreHost,
  store: Pick<Store, "bucket" | "buckets" | "setBucket" | "table" | "tables">,
  page: () => Page,
): BackupCalls {
  /** Accepts a Date too, because it can be used like a number. */
  const rewindArguments = (call: string, bucket: string, at: number | Date, given: unknown) => {
    assertNotGuest(host, call);
    const nothing = "Nothing was changed.";
    const options = parseOptions<RewindOptions>(call, given, REWIND, nothing, isNotShared);
    checkQuorum("w", options.w, host.n());
    host.assertOpen();
    const moment = at instanceof Date ? at.getTime() : at;
    return [
      parseArgument<string>("The bucket to rewind", bucket, TEXT, nothing),
      parseArgument<number>("The time to rewind to", moment, NUMBER, nothing),
      options,
    ] as const;
  };
  return {
    export(given) {
      assertNotGuest(host, "export");
      const options = parseOptions("export", given, EXPORT, "Nothing was exported.", isNotShared);
      checkQuorum("w", options.w, host.n());
      host.assertOpen();
      async function* exported(): AsyncGenerator<Uint8Array> {
        Object.assign(chunks, yield* (await archives()).exportArchive(host, store, page(), options));
      }
      const chunks = exported();
      return chunks;
    },
    async verifyArchive(source, given) {
      const { signal } = parseOptions("verifyArchive", given, STOPPABLE);
      return (await archives()).verifyArchive(source, signal);
    },
    async restore(source, given) {
      assertNotGuest(host, "restore");
      const options = parseOptions("restore", given, RESTORE, "Nothing was restored.", isNotShared);
      checkQuorum("w", options.w, host.n());
      host.assertOpen();
      return (await archives()).restoreArchive(host, store, source, options);
    },
    async previewRewind(bucket, at, given) {
      const taken = rewindArguments("previewRewind", bucket, at, given);
      return (await rewinding()).previewRewind(host, ...taken);
    },
    async rewind(bucket, at, given) {
      const taken = rewindArguments("rewind", bucket, at, given);
      return (await rewinding()).rewind(host, ...taken);
    },
  };
}
