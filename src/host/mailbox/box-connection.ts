/** One connection of a member to its box: requests with their replies, and the latest head that the server has sent. */

import { NotReadyError, TabringError } from "../../base/errors.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock, DialMailbox, MailboxSocket } from "../driver/ports.ts";
import { type BoxNews, type Request, newsCodec, requestCodec } from "./mailbox-messages.ts";
import { EMPTY_HEAD, type Head, type SealedBox } from "./sealed-box.ts";

/** A message of the server, with its head opened. */
export interface OpenedBox extends Omit<BoxNews, "head">, Head {
  /** The box has a head that no member has sealed, so it counts as empty and has to be replaced. */
  readonly isDamaged: boolean;
}

export class BoxConnection {
  /** Undefined until the first reply. */
  box: OpenedBox | undefined;
  isClosed = false;
  readonly #sealed: SealedBox;
  readonly #clock: Pick<Clock, "after">;
  readonly #timeoutMs: Millis;
  readonly #socket: MailboxSocket;
  #onReply: ((reply: OpenedBox | undefined) => void) | undefined;
  #state = "";

  /** `onChange` is called when another member has changed the box, and when the server ends the connection. */
  constructor(
    dial: DialMailbox,
    sealed: SealedBox,
    clock: Pick<Clock, "after">,
    timeoutMs: Millis,
    onChange: () => void,
  ) {
    this.#sealed = sealed;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#socket = dial((message) => {
      if (this.isClosed) return;
      const news = message && this.#opened(message);
      if (news === undefined) this.close();
      else this.box = news;
      if (news === undefined || news.outcome === "changed") onChange();
      else this.#onReply?.(news);
    });
  }

  /** Rejects, and closes the connection, if there is no reply. */
  ask(request: Exclude<Request, { kind: "state" }>): Promise<OpenedBox> {
    return new Promise((resolve, reject) => {
      const cancel = this.#clock.after(this.#timeoutMs, () => this.close());
      this.#onReply = (reply) => {
        cancel();
        this.#onReply = undefined;
        if (reply === undefined) reject(new NotReadyError("The server's mailbox does not answer."));
        else resolve(reply);
      };
      if (this.isClosed) this.#onReply(undefined);
      else this.#socket.send(requestCodec.encode(request));
    });
  }

  /** Tells the server whether the box has everything that this member has, unless it knows that. */
  setDeposited(isDeposited: boolean): void {
    const state = isDeposited ? String(this.box!.version) : "";
    if (state === this.#state || this.isClosed) return;
    this.#state = state;
    this.#socket.send(requestCodec.encode({ kind: "state", version: this.box!.version, isDeposited }));
  }

  close(): void {
    if (!this.isClosed) this.#socket.close();
    this.isClosed = true;
    this.#onReply?.(undefined);
  }

  /** Undefined if the message cannot be used. */
  #opened(message: Uint8Array): OpenedBox | undefined {
    try {
      const { head: bytes, ...news } = newsCodec.decode(message);
      const head = this.#sealed.openHead(bytes);
      return { ...news, ...(head ?? EMPTY_HEAD), isDamaged: head === undefined && news.version > 0 };
    } catch (error) {
      if (error instanceof TabringError) return undefined;
      throw error;
    }
  }
}
