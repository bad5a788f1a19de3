/**
 * Sends a document's updates to the open pages ahead of the store. An update that is too large, is lost, or is made
 * before the document's generation is known arrives through the store instead.
 *
 * A message is an update in base64. After a deletion it starts with the generation and a colon, so that a page which
 * has not noticed the deletion cannot add to the next document.
 */

import type { Channel, Store } from "../../api.ts";
import { fromBase64, toBase64 } from "../../../base/base64.ts";
import type { AccessError } from "../../../base/errors.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ExtensionHost } from "../../store/extension-host.ts";
import { warnAside } from "../../values/live.ts";
import { intervalMs, trySend } from "../guest-traffic.ts";
import { throttle } from "../throttle.ts";
import { assertValidUpdate, mergeAll } from "./updates.ts";

const SEND_MS: Millis = 25;
/** The largest update that fits into a channel message as base64. */
const SENT_BYTES_MAX = 12_000;

interface Subject {
  readonly name: string;
  readonly generation: () => number | undefined;
  readonly onUpdate: (update: Uint8Array, isUntrusted: boolean) => void;
  readonly onError: (error: AccessError) => void;
}

export class UpdateChannel {
  readonly #subject: Subject;
  readonly #channel: Channel<string>;
  readonly #unsent: Uint8Array[] = [];
  readonly #sendSoon: () => void;

  constructor(store: Store, host: ExtensionHost, subject: Subject) {
    this.#subject = subject;
    this.#channel = store.channel(`$yjs/${subject.name}`);
    this.#channel.on((text, _, author) => this.#onMessage(text, author !== undefined), { onError: subject.onError });
    this.#sendSoon = throttle(
      host,
      () => intervalMs(host, SEND_MS),
      () => this.#sendUnsent(),
    );
  }

  send(update: Uint8Array): void {
    this.#unsent.push(update);
    this.#sendSoon();
  }

  close(): void {
    this.#unsent.length = 0;
    this.#channel.close();
  }

  #sendUnsent(): void {
    const [updates, generation] = [this.#unsent.splice(0), this.#subject.generation()];
    if (updates.length === 0 || generation === undefined) return;
    const update = mergeAll(updates);
    if (update.length > SENT_BYTES_MAX) return;
    // A change that exceeds a guest's limits arrives through the store, and saving reports a missing right.
    trySend(() => this.#channel.send((generation === 0 ? "" : `${generation}:`) + toBase64(update)));
  }

  #onMessage(text: string, isUntrusted: boolean): void {
    let update: Uint8Array;
    try {
      const colon = text.indexOf(":");
      if ((colon < 0 ? 0 : Number(text.slice(0, colon))) !== this.#subject.generation()) return;
      update = fromBase64(text.slice(colon + 1));
      assertValidUpdate(update);
    } catch (error) {
      return warnAside(`$yjs/${this.#subject.name}: one message`, error);
    }
    this.#subject.onUpdate(update, isUntrusted);
  }
}
