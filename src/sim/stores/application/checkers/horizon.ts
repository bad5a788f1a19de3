/** Judges the two ways in which a cluster that forgets may decline a write: it refuses the write, or sets it aside. */

import type { Millis } from "../../../../core/dynamo/protocol/identifiers.ts";
import { type History, type Tokens, type Visit, type Write, formatWrite } from "../history.ts";

/** A page lists an entry of its outbox as too old. The entry stands for the earlier writes that it has replaced. */
export function onTooOld(history: History, page: Visit, address: string, madeAt: Millis): void {
  const own = history
    .writesOf({ address })
    .filter(
      ({ visit, calledAt }) => visit.browser === page.browser && visit.person === page.person && calledAt <= madeAt,
    );
  const isReached = ({ outcome }: Write) => typeof outcome === "object" && outcome.reached;
  for (const write of own.filter((one) => !isReached(one)))
    decline(history, write, "refused as too old", write === own.at(-1));
  history.reached("write is refused as too old");
}

/** The key and the value of a version that is set aside are stored as two records, in any order. */
export class SetAsideChecker {
  readonly #history: History;
  readonly #parts = new Map<string, Uint8Array>();

  constructor(history: History) {
    this.#history = history;
  }

  onStored(
    address: string,
    [bytes]: readonly Uint8Array[],
    tokensOf: (key: string, value: Uint8Array) => Tokens,
  ): void {
    const [bucket, part, id] = address.split("/");
    if (bucket !== "$tabring-set-aside" || bytes === undefined) return;
    this.#parts.set(`${part} ${id}`, bytes);
    const [key, value] = [this.#parts.get(`keys ${id}`), this.#parts.get(`values ${id}`)];
    if (key === undefined || value === undefined) return;
    for (const token of tokensOf(new TextDecoder().decode(key), value)) {
      const write = this.#history.writes[token]!;
      // A member that was away took the write before it reached a server, and cannot tell what became of other copies.
      const isAmongBrowsers = write.leftAt !== undefined && write.wasOnServer !== true;
      if (isAmongBrowsers && this.#history.mayForget) write.isGivenUp = true;
      else decline(this.#history, write, "set aside", true);
    }
  }
}

/** A write that another computer has stored stays promised: only a later write may remove it. */
function decline(history: History, write: Write, how: string, isOwnEntry: boolean): void {
  if (write.leftAt !== undefined || write.isGivenUp === true) return;
  if (!history.mayForget || (isOwnEntry && write.isUnsent === true))
    history.fail("no-lost-write", `${formatWrite(write)} is ${how}, but cannot have been forgotten`, write.subject);
  write.isGivenUp = write.isUnsent !== true;
  history.note(`write ${write.token} is ${how}`, write.subject);
}
