/**
 * Supports the sole attempt of a put: one that only a single node has been sent (`ClientWrite.lendAbove`). If that node
 * replies that it has written nothing, the writer may give the put another dot, or the dot to another put.
 *
 * Limits: the last ATTEMPTS_MAX attempts, and HELD_MAX values with HELD_BYTES_MAX bytes in all.
 */

import { BoundedMap } from "../../../base/bounded-map.ts";
import { crc32 } from "../../../base/crc32.ts";
import { isGuestId } from "../protocol/person.ts";
import type { Key, NodeId } from "../protocol/identifiers.ts";
import { BULK_ABOVE_BYTES } from "../protocol/link-progress.ts";
import type { ClientWrite, CoordinateGet, CoordinatePut, RequestFailure } from "../protocol/message.ts";
import type { ForwardedRequest } from "./forwarded-request.ts";

const ATTEMPTS_MAX = 4_096;
const HELD_MAX = 64;
const HELD_BYTES_MAX = 32 * 1_048_576;

/** The request as it must be sent once some node may have it. */
export function asRepeat(what: ForwardedRequest): ForwardedRequest {
  if (what.kind === "get" || what.write.lendAbove === undefined) return what;
  return { ...what, write: { ...what.write, lendAbove: undefined } };
}

/** A coordinator's failure before it has minted the write. For a sole attempt, it proves that nothing was written. */
export function failureBeforeMinting(code: "not-ready" | "storage", write: ClientWrite | undefined): RequestFailure {
  return write?.lendAbove === undefined ? { code } : { code, isFinal: true };
}

/** The same for a put that would leave too many siblings. No other coordinator can still accept a sole attempt. */
export function rejectionOf({ lendAbove, omittedChecksum }: ClientWrite, siblings: number): RequestFailure {
  const isFinal = lendAbove !== undefined && omittedChecksum === undefined;
  return { code: "too-many-siblings", siblings, ...(isFinal && { isFinal }) };
}

/**
 * Whether the failure of a sole attempt proves that no node has written it. "overloaded" is given before any work
 * begins. The other codes may come from a member that has handed the put on to a silent one, so they need `isFinal`.
 */
export function isUnwritten(failure: RequestFailure): boolean {
  return failure.code === "overloaded" || ("isFinal" in failure && failure.isFinal === true);
}

/** A duplicated frame could be written after its first copy was answered with "nothing was written". */
export class SeenAttempts {
  readonly #seen = new BoundedMap<string, true>(ATTEMPTS_MAX);

  get memory(): unknown {
    return [...this.#seen.keys()];
  }

  /** Notes the request, and returns true if it must be ignored. */
  isDuplicate(from: NodeId, asked: CoordinateGet | CoordinatePut): boolean {
    if (asked.kind === "coordinate-get" || asked.write.lendAbove === undefined) return false;
    const name = `${from} ${asked.request} ${asked.write.operation}`;
    if (this.#seen.has(name)) return true;
    this.#seen.set(name, true);
    return false;
  }
}

/** Keeps the large value of a put that was lent a dot, so that its writer need not upload it again. */
export class HeldValues {
  readonly #writes = new BoundedMap<string, ClientWrite>(HELD_MAX);

  get memory(): unknown {
    return [...this.#writes];
  }

  hold(key: Key, write: ClientWrite): void {
    // The gate checks a guest's limits against the value in its put, so that value must be the one that is stored.
    if ((write.value?.length ?? 0) <= BULK_ABOVE_BYTES || isGuestId(write.actor!)) return;
    this.#writes.set(write.operation + key, write);
    let bytes = [...this.#writes.values()].reduce((sum, { value }) => sum + value!.length, 0);
    for (const [name, { value }] of this.#writes) {
      if (bytes <= HELD_BYTES_MAX) break;
      this.#writes.delete(name);
      bytes -= value!.length;
    }
  }

  /** Returns the write with its value, if that is omitted and held here. Otherwise returns it unchanged. */
  restore(key: Key, write: ClientWrite): ClientWrite {
    const held = this.#writes.size === 0 ? undefined : this.#writes.get(write.operation + key);
    if (held === undefined || write.after === undefined) return write;
    this.#writes.delete(write.operation + key);
    if (write.omittedChecksum !== crc32(held.value!)) return write;
    return { ...write, value: held.value, siblingsMax: held.siblingsMax, omittedChecksum: undefined };
  }
}
