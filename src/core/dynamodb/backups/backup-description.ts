/** An on-demand backup, and the forms in which DynamoDB describes one. */

import { arnOf } from "../catalog/arn.ts";
import { capacityDescription, elementsOf } from "../catalog/description.ts";
import { encryptionDescription } from "../catalog/recorded-settings.ts";
import type { TypedSettings } from "../catalog/table.ts";
import { specificationOf } from "../streams/specification.ts";

/** The manifest of a backup. This is a stored format. */
export interface Backup {
  readonly id: string;
  readonly arn: string;
  readonly name: string;
  readonly at: number;
  readonly settings: TypedSettings;
  readonly items: number;
  /** The length of its snapshot file. */
  readonly bytes: number;
}

type Status = "AVAILABLE" | "DELETED";

export const backupArnOf = (table: string, suffix: string): string => `${arnOf(table)}/backup/${suffix}`;

export const backupDetails = ({ arn, name, bytes, at }: Backup, status: Status): object => ({
  BackupArn: arn,
  BackupName: name,
  BackupSizeBytes: bytes,
  BackupStatus: status,
  BackupType: "USER",
  BackupCreationDateTime: at / 1_000,
});

const sourceOf = ({ name, id }: TypedSettings): object => ({ TableName: name, TableId: id, TableArn: arnOf(name) });

export const backupSummary = (backup: Backup): object => ({
  ...sourceOf(backup.settings),
  ...backupDetails(backup, "AVAILABLE"),
});

export function backupDescription(backup: Backup, status: Status): object {
  const { key, createdAt, capacity, indexes, ttlAttribute, kmsKey } = backup.settings;
  const described = (isGlobal: boolean): object[] | undefined => {
    const own = indexes.filter((index) => index.isGlobal === isGlobal);
    if (own.length === 0) return undefined;
    return own.map((index) => ({
      IndexName: index.name,
      KeySchema: elementsOf(index),
      Projection: { ProjectionType: index.projection, NonKeyAttributes: index.included },
      ...(index.capacity && capacityDescription(index.capacity)),
    }));
  };
  return {
    BackupDetails: backupDetails(backup, status),
    SourceTableDetails: {
      ...sourceOf(backup.settings),
      KeySchema: elementsOf(key),
      TableCreationDateTime: createdAt / 1_000,
      ItemCount: backup.items,
      BillingMode: capacity.provisioned === undefined ? "PAY_PER_REQUEST" : "PROVISIONED",
      ...capacityDescription(capacity),
    },
    SourceTableFeatureDetails: {
      LocalSecondaryIndexes: described(false),
      GlobalSecondaryIndexes: described(true),
      SSEDescription: encryptionDescription(kmsKey),
      StreamDescription: specificationOf(backup.settings.stream?.view),
      TimeToLiveDescription: ttlAttribute && { TimeToLiveStatus: "ENABLED", AttributeName: ttlAttribute },
    },
  };
}
