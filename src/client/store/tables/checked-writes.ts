/**
 * Writes that update or test an item under a schema. The leader does not know the schema, so the caller reads the item,
 * evaluates the write (`shown-item.ts`), and sends it on condition that the item still has the version that was
 * read. If another write came between, it starts again. What is stored is therefore what was validated.
 *
 * A batch starts again as a whole too, so that an error on a later attempt still means that nothing was written.
 *
 * The leader accepts a retry only if it equals the first attempt, so the versions of each attempt are remembered. An
 * attempt that lost the race has used up its operation id; the next id is derived from it, so that a retry follows the
 * same chain of attempts.
 *
 * Limits: ATTEMPTS_MAX attempts per call, and REMEMBERED_MAX attempts per store.
 */

import { BoundedMap } from "../../../base/bounded-map.ts";
import { toHex, utf8Encode } from "../../../base/bytes.ts";
import { OperationReusedError, OutcomeUnknownError, TimedOutError } from "../../../base/errors.ts";
import { md5Of } from "../../../base/md5.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { digestOf } from "../../../core/tables/plain/operations.ts";
import type { FoundItem, ItemWrite, TableResult } from "../../../core/tables/table-request.ts";
import { parseOperation } from "../../../host/driver/request.ts";
import { withRandomPart } from "./operation-ids.ts";
import { writeOnShown } from "./shown-item.ts";
import type { TableHandle } from "./table-schema.ts";

const ATTEMPTS_MAX = 50;
/** The tables remember no more operations than this either. */
const REMEMBERED_MAX = 16_384;
/** The random backoff is at most this long, multiplied by the number of attempts so far. */
const AGAIN_MS: Millis = 25;
const ABSENT: FoundItem = { version: 0 };

export interface Step {
  readonly table: TableHandle;
  readonly write: ItemWrite;
}

export type WriteOutcome = Extract<TableResult, { outcome: "written" }>;

/** The requests of one call. */
export interface WriteRequests {
  readonly isBatch?: boolean;
  read(writes: readonly ItemWrite[]): Promise<readonly FoundItem[]>;
  write(writes: readonly ItemWrite[], operation: string): Promise<WriteOutcome>;
  newOperation(): string;
  /** Waits for a random time of up to `ms`. Returns false at once if the call has no time left for that. */
  backOff(ms: Millis): Promise<boolean>;
}

interface Attempt {
  /** Identifies the writes as the caller gave them. */
  readonly digest: number;
  /** For each write, the version that was added to it as a condition. */
  readonly versions: readonly (number | undefined)[];
  /** For each write, what is sent in its place because the stored item differs from the one that reads show. */
  readonly substitutes: readonly (ItemWrite | undefined)[];
}

export function isChecked({ table: { validator }, write }: Step): boolean {
  return validator !== undefined && (write.kind === "update" || typeof write.condition === "object");
}

export class CheckedWrites {
  readonly #attempts = new BoundedMap<string, Attempt>(REMEMBERED_MAX);

  /** `given` is the option `operation`. Throws a `SchemaError` if an update would make its item invalid. */
  async write(steps: readonly Step[], given: unknown, requests: WriteRequests): Promise<WriteOutcome> {
    const digest = digestOf(steps.map(({ write }) => write));
    let operation: string | undefined = given === undefined ? undefined : parseOperation(given);
    for (let tries = 1; ; tries++) {
      const earlier = operation === undefined ? undefined : this.#attempts.get(operation);
      const { versions, substitutes } =
        earlier?.digest === digest ? earlier : await evaluated(steps, requests, given !== undefined);
      // A generated id contains the latest known log index, which the read has just brought up to date.
      const id: string = (operation ??= requests.newOperation());
      this.#attempts.set(id, { digest, versions, substitutes });
      const writes = steps.map((step, at) => {
        const write = substitutes[at] ?? step.write;
        return requests.isBatch
          ? { ...write, readVersion: versions[at] }
          : { ...write, version: versions[at] ?? write.version };
      });
      const outcome = await requests.write(writes, id).catch((error: unknown) => {
        if (!(error instanceof OperationReusedError) || earlier?.digest === digest) throw error;
        // The id belongs to another attempt, which a retry must still find here.
        if (earlier === undefined) this.#attempts.delete(id);
        else this.#attempts.set(id, earlier);
        throw earlier === undefined ? unknownOutcome(id) : error;
      });
      const { failed, refused, items } = outcome;
      if (requests.isBatch && refused?.length !== 0) return outcome;
      // If the item still has the version that was read, the caller's own condition has failed.
      if (failed === undefined || versions[failed] === undefined) return outcome;
      const isAsRead = items[failed]?.version === versions[failed];
      if (isAsRead && steps[failed]!.write.condition !== undefined) return outcome;
      if (tries === ATTEMPTS_MAX || !(await requests.backOff(tries * AGAIN_MS)))
        throw new TimedOutError("other devices to stop writing the item");
      operation = withRandomPart(id, toHex(md5Of(utf8Encode(id))));
    }
  }
}

/**
 * A write gets the version that it was evaluated against, unless the caller has named a version itself. With the
 * caller's own operation id, a write that the leader can evaluate goes unchanged, so that any store can retry it.
 */
async function evaluated(
  steps: readonly Step[],
  requests: WriteRequests,
  isCallersId: boolean,
): Promise<Omit<Attempt, "digest">> {
  const checked = steps.filter(isChecked);
  const items = await requests.read(checked.map(({ write }) => write));
  const results = steps.map((step) => {
    if (!isChecked(step)) return {};
    const { table, write } = step;
    // Version 0 is the only one that an item can have again, because the item may be deleted after the read.
    const found = write.version === 0 ? ABSENT : (items[checked.indexOf(step)] ?? ABSENT);
    const isCurrent = (write.version ?? found.version) === found.version;
    const substitute = isCurrent ? writeOnShown(table, write, found) : undefined;
    const isPinned = write.version === undefined && !(isCallersId && write.kind !== "update" && !substitute);
    return { version: isPinned ? found.version : undefined, substitute };
  });
  return {
    versions: results.map(({ version }) => version),
    substitutes: results.map(({ substitute }) => substitute),
  };
}

function unknownOutcome(operation: string): OutcomeUnknownError {
  return new OutcomeUnknownError(
    "This `operation` was used before, and only the store that sent a write under a schema can repeat it. It was " +
      "not applied again. Read the item, and repeat the write with a new `operation` only if it is missing.",
    operation,
  );
}
