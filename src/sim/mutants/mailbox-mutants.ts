/** Bugs in the use of the server's mailbox. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (file: string, title: string) => ({ caughtBy: ["test"], test: { file, title } }) as const;
const unit = (title: string) => by("client/store/store-mailbox.test.ts", title);
const JUDGE = by(
  "sim/stores/days/days.test.ts",
  "with a mailbox, sound or failing, devices that take turns become equal",
);

export const mailboxMutants = mutantsIn<Mutant>({
  "host/mailbox/box-exchange.ts": {
    "lost-hints-keep-their-marks": {
      trap: "The mailbox withholds a slot, one reader writes over it, and the next calls its list complete.",
      bug: "A write that replaces a damaged part leaves the marks of the absent members.",
      ...unit("no list claims to be complete until the writer has returned"),
      find: "isLossy ||= !isIntact;",
      replace: "isLossy ||= !isIntact && bytes < 0;",
    },
    "hints-are-not-merged": {
      trap: "Devices that take turns never see each other's writes.",
      bug: "A member writes the merge of a part back, but does not store it.",
      ...JUDGE,
      find: "while (records.length > 0)",
      replace: "while (records.length > MERGED_MAX)",
    },
  },
  "host/mailbox/mailbox-sync.ts": {
    "marks-are-believed-before-the-hints": {
      trap: "A list is live although the mailbox has withheld some of its keys.",
      bug: "A member believes the marks without having all parts of their head.",
      ...unit("no list claims to be complete until the writer has returned"),
      find: "const box = this.#hasAll ? this.#exchange?.connection.box : undefined;",
      replace: "const box = this.#exchange?.connection.box;",
    },
  },
  "host/mailbox/mailboxes.ts": {
    "every-member-leaves-a-mark": {
      trap: "A page closes just after an edit, and the next device calls its list complete.",
      bug: "The server vouches for a member whatever that has last said.",
      ...unit("a device that closes before its deposit is awaited"),
      find: "member.isDeposited && isInOrder",
      replace: "isInOrder",
    },
    "outdated-write-is-stored": {
      trap: "Two devices deposit at once, and one removes the other's hints.",
      bug: "The server does not compare a write's version.",
      ...by("server/mailbox/server-mailbox.test.ts", "a box and the marks of its members survive a restart"),
      find: 'else if (!isCurrent) member.send(newsOf("raced", box));',
      replace: "",
    },
  },
  "client/offline/device-links.ts": {
    "update-does-not-wait-for-the-mailbox": {
      trap: "The founder's first edit of the day hides what a colleague did at night.",
      bug: "A device that knows no other takes itself for the only one before it has read the mailbox.",
      ...unit("an update that is made while the server is down runs again"),
      find: "!partners.every(hasLeft) || mailbox.mayHaveNews",
      replace: "!partners.every(hasLeft)",
    },
  },
  "client/store/safety.ts": {
    "second-tab-is-elsewhere": {
      trap: "A board that exists in one browser only says that it is safe.",
      bug: "Work counts as safe whenever the outbox is empty.",
      ...by("client/store/safety.test.ts", "a second tab of the same browser does not make the work safe"),
      find: ' && !facts.has("only-here")',
      replace: "",
    },
  },
});
