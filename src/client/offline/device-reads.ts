/**
 * Reads for buckets with `offline: "keep"`. If no node replies, a read returns what the device knows, with `local` set.
 */

import type { GetResult } from "../api.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { EMPTY, equal } from "../../core/dynamo/replica/dvvset.ts";
import { type Deadline, within } from "../../host/driver/time-limit.ts";
import { type Kept, endOf, isAbsence, isComplete, keptGet, pause, pauseWhile, unanswered } from "./kept-requests.ts";
import type { ReadOptions, RequestHost } from "./request-host.ts";
import type { NodeHost } from "./node-host.ts";
import type { Device } from "./device.ts";
import type { Drafts } from "./drafts.ts";

const READ_RETRY_MS: Millis = 250;

export type Looked = Kept<GetResult>;

export class DeviceReads {
  readonly #host: RequestHost;
  readonly #store: Pick<NodeHost, "assertOpen">;
  readonly #device: Device;
  readonly #drafts: Drafts;

  constructor(host: RequestHost, store: NodeHost, device: Device, drafts: Drafts) {
    this.#host = host;
    this.#store = store;
    this.#device = device;
    this.#drafts = drafts;
  }

  /** `needsValue` means that the caller acts on the value, so a key unknown to the device is worth a longer wait. */
  async get(key: Key, given: ReadOptions, needsValue: boolean): Promise<Looked> {
    const host = this.#host;
    const device = this.#device;
    const options = { ...given, endsAt: endOf(host, given) };
    const got = await this.#get(key, options, needsValue);
    if (!needsValue || got.reached || got.siblings.length > 0 || device.firstLinkMs === 0) return got;
    const isLinking = () => device.firstLinkMs > 0 && !host.closed.aborted;
    await pauseWhile(host, isLinking, options.endsAt.leftMs / 2, options.signal);
    options.signal?.throwIfAborted();
    return this.#get(key, options, needsValue);
  }

  async #get(key: Key, options: ReadOptions & { readonly endsAt: Deadline }, needsValue: boolean): Promise<Looked> {
    const host = this.#host;
    const device = this.#device;
    const loading = device.loadingKey(key);
    if (loading !== undefined) await loading;
    const since = device.cache.tick;
    const waiting = this.#drafts.of(key);
    if (device.serves(key, options) && device.contact.isCutOff) await this.#firstLink(options);
    if (!device.serves(key, options)) {
      const got = await keptGet(host, key, { ...options, needsOwners: needsValue });
      device.over(key, got.set, isComplete(got) ? since : undefined);
      return { ...host.resultOf(key, got), reached: got.reached };
    }
    const isWorthWaiting = () => needsValue && !device.knows(key);
    for (;;) {
      const request = device.contact.isCutOff ? undefined : keptGet(host, key, options, !isWorthWaiting());
      const got = await request?.catch(unlessAbsence);
      if (got === undefined) {
        await within(host, host.now() + options.endsAt.leftMs, device.refresh(key), "the device").catch(
          () => undefined,
        );
        options.signal?.throwIfAborted();
        this.#store.assertOpen();
        host.guest()?.assertAllowed("read", key);
        if (isWorthWaiting() && READ_RETRY_MS < Math.min(options.endsAt.leftMs, device.patienceMs(false))) {
          await pause(host, READ_RETRY_MS, options.signal);
          continue;
        }
      }
      const [first, report] = got ? [got.first, got.report] : [host.self(), unanswered(host)];
      // The tabs of an offline device can form a quorum, but have missed what the others have written.
      const reached =
        got?.reached === true && (device.contact.state !== "offline" || device.contact.speaksForCluster(report));
      const overlaid = device.over(key, got?.set ?? EMPTY, isComplete({ reached, report }) ? since : undefined, {
        isAnswered: !!got,
      });
      const { stored } = overlaid;
      const read = { stored, reached: reached && device.contact.speaksForCluster(report), report };
      if (got !== undefined) this.#drafts.onRead(key, read, waiting);
      const set = device.outbox.over(key, stored, device.rowsToRead(key));
      const isLocal = got === undefined || overlaid.isCached || !equal(set, stored);
      return { ...host.resultOf(key, { set, first, report }), reached, ...(isLocal && { local: true }) };
    }
  }

  /** Waits for a newly opened node's first link, for at most half of the call's remaining time. */
  #firstLink({ endsAt, signal }: ReadOptions & { readonly endsAt: Deadline }): Promise<void> {
    const device = this.#device;
    const msMax = Math.min(device.patienceMs(true), endsAt.leftMs / 2);
    return pauseWhile(this.#host, () => device.contact.isCutOff, msMax, signal);
  }
}

function unlessAbsence(error: unknown): undefined {
  if (!isAbsence(error)) throw error;
  return undefined;
}
