import { StorageError } from "../../base/errors.ts";
import type { NoRoom } from "../../core/dynamo/protocol/message.ts";

/** A server's storage has refused a commit for lack of room. The node passes `why` on to its clients. */
export class NoRoomError extends StorageError {
  readonly why: NoRoom;
  constructor(why: NoRoom, message: string) {
    super(message);
    this.why = why;
  }
}
