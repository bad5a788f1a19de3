/** Watches what the nodes store: when each write leaves its device, and whether a replaced version returns. */

import { type History, type Tokens, formatTokens, formatWrite } from "../history.ts";

export class DiskChecker {
  readonly #history: History;
  readonly #node: string;
  /** For each key, the versions that this node has stored, and whether it still has them. */
  readonly #versions = new Map<string, Map<string, boolean>>();

  /** `node` is the name of the node's browser or server. */
  constructor(history: History, node: string) {
    this.#history = history;
    this.#node = node;
  }

  onStored(address: string, siblings: readonly Tokens[]): void {
    const history = this.#history;
    for (const write of siblings.flat().map((token) => history.writes[token]!)) {
      const { subject, visit } = write;
      write.storedAt ??= history.now();
      write.wasOnServer ||= this.#node.startsWith("server");
      if (visit.browser !== this.#node && write.leftAt === undefined) {
        write.leftAt = history.now();
        history.note(`${this.#node} stores write ${write.token}`, subject);
      }
      if (subject.owner !== undefined && visit.person !== subject.owner && visit.person !== "secret")
        history.fail(
          "guest-rights",
          `${formatWrite(write)} is stored, but only ${subject.owner} may write it`,
          subject,
        );
    }
    const subject = history.writesOf({ address })[0]?.subject;
    if (subject === undefined || subject.merges) return;
    const known = this.#versions.get(address) ?? new Map<string, boolean>();
    const versions = siblings.map(formatTokens);
    history.note(`${this.#node} has ${address} = ${versions.join(" and ") || "nothing"}`, subject);
    for (const version of versions)
      if (known.get(version) === false)
        history.fail("no-resurrection", `${this.#node} stores ${address} = ${version} again`, subject);
    for (const version of [...known.keys(), ...versions]) known.set(version, versions.includes(version));
    this.#versions.set(address, known);
  }
}
