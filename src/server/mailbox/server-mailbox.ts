/** Starts the mailbox on the data folder, and deletes its unused boxes every hour. */

import { type MailboxLimits, mailboxLimits } from "../../host/mailbox/mailbox-limits.ts";
import { Mailboxes } from "../../host/mailbox/mailboxes.ts";
import { BoxDatabase, hasMailbox } from "./box-database.ts";
import type { MailboxSockets } from "./mailbox-sockets.ts";

const EXPIRE_EVERY_MS = 3_600_000;

interface MailboxSetup {
  readonly dataFolder: string;
  readonly given: Partial<MailboxLimits> | boolean | undefined;
  readonly wall: () => number;
  readonly notice: (text: string) => void;
  readonly onlyBox: string | undefined;
}

export interface RunningMailbox {
  close(): void;
}

/** `sockets` is undefined if the server runs without its mailbox. @throws StorageError, NewerFormatError */
export function startMailbox(sockets: MailboxSockets | undefined, setup: MailboxSetup): RunningMailbox | undefined {
  const { dataFolder, given, notice } = setup;
  if (sockets === undefined && !hasMailbox(dataFolder)) return undefined;
  const database = new BoxDatabase(dataFolder, notice);
  if (sockets === undefined) {
    database.dropMarks();
    database.close();
    notice("The data folder has a mailbox, whose hints are kept but not served. To serve them, add --mailbox.");
    return undefined;
  }
  const limits = mailboxLimits(given);
  let mailboxes: Mailboxes;
  database.onEmptied = () => sockets.serve((mailboxes = new Mailboxes(database, { ...setup, limits })));
  database.onEmptied();
  mailboxes!.expire();
  const timer = setInterval(() => mailboxes.expire(), EXPIRE_EVERY_MS);
  return {
    close() {
      clearInterval(timer);
      sockets.close();
      database.close();
    },
  };
}
