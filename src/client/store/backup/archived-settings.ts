/**
 * The settings of `setBucket` in an archive. Like the roles (`archived-roles.ts`), they are a record in the canary's
 * bucket. An archive without settings has no such record.
 *
 * Limit: a light client cannot change settings, so its restore only checks that the cluster has them.
 */

import type { BucketSettings, RestoreOptions, SettingsRestoreReport, Store } from "../../api.ts";
import { utf8Decode, utf8Encode } from "../../../base/bytes.ts";
import { DamagedArchiveError } from "../../../base/errors.ts";
import { composed } from "../../../base/spellings.ts";
import { parseJson } from "../../../core/extensions/access/access-message.ts";
import {
  BUCKETS_MAX,
  BUCKET_NAME_CHARACTERS_MAX,
  type BucketPolicy,
  type BucketProperties,
  isBucketPolicy,
  sameProperties,
  validateBucket,
} from "../../../core/dynamo/membership/buckets.ts";
import { integer, list, object, oneOf, only, or, text } from "../../../core/dynamo/protocol/shapes.ts";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import type { ArchiveRecord } from "../../../host/wire/archive.ts";
import { CANARY_BUCKET } from "../canary.ts";
import type { StoreHost } from "../parts.ts";
import { recordOf } from "./archived-roles.ts";

export interface ArchivedSettings {
  readonly name: string;
  readonly properties: BucketProperties;
}

const quorum = or(undefined, integer(0));
const settingsShape = list(
  BUCKETS_MAX,
  object({
    name: text(1, BUCKET_NAME_CHARACTERS_MAX),
    properties: object({
      ...{ r: quorum, w: quorum, pr: quorum, pw: quorum, dw: quorum },
      buffered: or(undefined, oneOf(true, false)),
      policy: only<BucketPolicy>(isBucketPolicy),
    }),
  }),
);

const ofBucket = (all: readonly ArchivedSettings[], bucket: string | undefined) =>
  all.filter(({ name }) => bucket === undefined || composed(name) === composed(bucket));

export const settingsKey = (archive: string): string => `${CANARY_BUCKET}/${archive}/settings`;

export function exportedSettings(store: Pick<Store, "buckets">, archive: string, bucket?: string): ArchiveRecord[] {
  const all = ofBucket(store.buckets(), bucket).map(({ name, properties }) => ({ name, properties }));
  return all.length === 0 ? [] : [recordOf(archive, settingsKey(archive), utf8Encode(JSON.stringify(all)))];
}

export function settingsIn({ set }: ArchiveRecord): ArchivedSettings[] {
  const all = parseJson(settingsShape, utf8Decode(set.siblings[0]?.value ?? new Uint8Array()) ?? "");
  if (all === undefined) throw new DamagedArchiveError("its settings of buckets are invalid");
  return all;
}

/** Throws if the cluster would be left without archived settings. Otherwise returns the function that writes them. */
export function planSettings(
  host: StoreHost,
  store: Pick<Store, "buckets" | "setBucket">,
  archived: readonly ArchivedSettings[],
  { settings, bucket, table, into, existing }: RestoreOptions,
): () => Promise<SettingsRestoreReport[]> {
  const isLight = host.parts().light === true;
  const wanted = settings === false || (table ?? into) !== undefined ? [] : ofBucket(archived, bucket);
  const present = store.buckets();
  const planned = wanted.map((entry) => {
    const [known] = ofBucket(present, entry.name);
    if (known === undefined) return { ...entry, outcome: "written" } as const;
    if (sameProperties(known.properties, entry.properties)) return { ...entry, outcome: "unchanged" } as const;
    return { ...entry, outcome: existing === "replace" && !isLight ? "written" : "kept" } as const;
  });
  const writes = planned.filter(({ outcome }) => outcome === "written");
  const without = "To restore without the settings, pass --no-settings (the option `settings: false`).";
  for (const { name, properties } of writes) {
    const fault = validateBucket(name, properties, host.n());
    if (fault !== undefined)
      throw new InvalidArgumentError(
        `The archived settings of the bucket ${JSON.stringify(name)} do not fit this cluster: ${fault}. ` +
          `Nothing was restored. Give the bucket other settings with \`setBucket\` first. ${without}`,
      );
  }
  if (isLight && writes.length > 0) {
    const calls = writes.map(
      ({ name, properties }) => `setBucket(${JSON.stringify(name)}, ${JSON.stringify(properties)})`,
    );
    throw new InvalidArgumentError(
      "The archive has settings of buckets that this cluster lacks, and only a member can set them. Nothing was " +
        `restored. Restore with \`server.store\` or in a member tab, or first call ${calls.join(", ")} there. ` +
        without,
    );
  }
  return async () => {
    for (const { name, properties } of writes) await store.setBucket(name, properties as BucketSettings);
    return planned.map(({ name, outcome }) => ({ name, outcome }));
  };
}
