/**
 * Decides whether a start with `newSecret` replaces the cluster's secret. The option may have been left in a service
 * file, and replacing the secret at every restart would lock everybody out each time. Ignoring the option would be
 * worse, because the operator may want to exclude another member. So a label or an invite takes effect once, and the
 * bare option is refused at the second start in a row.
 *
 * Limit: remembers the last REMEMBERED_MAX labels and secrets.
 */

import { randomBytes } from "node:crypto";
import * as v from "valibot";
import type { Invite } from "../../client/api.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import type { StorageWrite } from "../../host/driver/ports.ts";
import { memberKeys, pinOf } from "../../host/wire/grant.ts";
import { fingerprintOf } from "../../host/wire/fingerprint.ts";
import { decodeTableRow, encodeTableRow } from "../../host/driver/table-row.ts";

/** A key in the `meta` store. */
export const SECRETS_KEY = "seed-secrets";
const REMEMBERED_MAX = 1_024;
const OPTION = "--new-secret (the option `newSecret`)";

const historySchema = v.object({
  /** The fingerprints of the replaced secrets. With `memberKeys`, they prove the change to browsers. */
  retired: v.array(v.string()),
  memberKeys: v.optional(v.record(v.string(), v.string())),
  labels: v.array(v.string()),
  /** Set if the last change had no label, until the server starts without the option. */
  unlabelled: v.optional(v.picklist(["generated", "invited"])),
});

export type SecretHistory = v.InferOutput<typeof historySchema>;

export interface SecretOptions {
  readonly newSecret?: boolean | string | undefined;
  readonly invite?: Invite | undefined;
}

export interface SecretPlan {
  readonly secret: string;
  readonly history: SecretHistory;
  readonly notice?: string;
}

export function parseHistory(row: Uint8Array | undefined): SecretHistory {
  const text = row && decodeTableRow(row);
  return text === undefined ? { retired: [], labels: [] } : v.parse(historySchema, JSON.parse(text));
}

export function historyWrite(history: SecretHistory): StorageWrite {
  return { store: "meta", key: SECRETS_KEY, value: encodeTableRow(JSON.stringify(history)) };
}

export function isRetired({ retired }: SecretHistory, secret: string): boolean {
  return retired.includes(hashOf(secret));
}

/** The writes for a folder that has no secret yet. @throws InvalidArgumentError */
export function firstHistory({ newSecret, invite }: SecretOptions, folder: string): StorageWrite[] {
  if (typeof newSecret === "string") return [historyWrite({ retired: [], labels: [newSecret] })];
  if (newSecret !== true) return [];
  if (invite !== undefined) return [historyWrite({ retired: [], labels: [], unlabelled: "invited" })];
  throw refusal(`${OPTION} found no cluster in ${folder}`, "Set --data (`dataFolder`) to the cluster's data folder");
}

/** Returns the secret and the history with which the server starts. @throws InvalidArgumentError */
export function planSecret(
  { cluster, secret }: Pick<Invite, "cluster" | "secret">,
  history: SecretHistory,
  options: SecretOptions,
): SecretPlan {
  const { newSecret = false, invite } = options;
  const { retired, labels, unlabelled } = history;
  if (invite !== undefined && isRetired(history, invite.secret))
    throw refusal("The invite has a secret that this server has replaced", "Use the current link, or omit the invite");
  const unchanged = { secret, history: unlabelled === undefined ? history : { ...history, unlabelled: undefined } };
  if (newSecret === false) return unchanged;
  if (invite === undefined || invite.secret === secret) {
    const notice = `The secret is unchanged, because this ${OPTION} has already taken effect.`;
    if (newSecret !== true && labels.includes(newSecret)) return { ...unchanged, notice };
    if (newSecret === true && invite !== undefined && unlabelled === "invited") return { secret, history, notice };
    if (invite !== undefined)
      throw refusal(
        `${OPTION} takes the secret from the invite, but the invite has the current secret`,
        "Pass the new link, or omit the invite to generate a secret",
      );
    if (newSecret === true && unlabelled !== undefined)
      throw refusal(
        `${OPTION} already replaced the secret at the previous start`,
        "Omit it to keep that secret. To replace the secret again, give it a label that you have not used before, " +
          "such as --new-secret=2",
      );
  }
  const { publicKey, privateKey } = memberKeys({ cluster, secret: Buffer.from(secret, "base64url") });
  const keys = { ...history.memberKeys, [pinOf(publicKey)]: Buffer.from(privateKey).toString("base64url") };
  return {
    secret: invite?.secret ?? randomBytes(32).toString("base64url"),
    history: {
      retired: [...retired, hashOf(secret)].slice(-REMEMBERED_MAX),
      memberKeys: Object.fromEntries(Object.entries(keys).slice(-REMEMBERED_MAX)),
      labels: newSecret === true ? labels : [...labels, newSecret].slice(-REMEMBERED_MAX),
      ...(newSecret === true && { unlabelled: invite === undefined ? "generated" : "invited" }),
    },
    notice:
      "The cluster has a new secret, and its data is kept. This server now refuses all earlier links and grants. " +
      "Open the new link in the tabs that stay, and start each other server with --new-secret --invite NEW_LINK." +
      (newSecret === true && invite === undefined ? " Omit --new-secret at the next start." : ""),
  };
}

function hashOf(secret: string): string {
  return fingerprintOf(Buffer.from(secret, "base64url"));
}

function refusal(fault: string, advice: string): InvalidArgumentError {
  return new InvalidArgumentError(`${fault}. Nothing was started, and the secret is unchanged. ${advice}.`);
}
