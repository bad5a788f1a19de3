/**
 * Finds the guests that may be allowed to listen to a channel, without visiting the others. A role allows a channel
 * either to all of its guests, or to those whose person or scope is a segment of the channel's name. The result can
 * include too many, because the gate still checks each message.
 *
 * Limit: one entry for each admitted guest, and one for each of its scopes if its role has channels with a scope.
 */

import { SetMap } from "../../../base/set-map.ts";
import { composed } from "../../../base/spellings.ts";
import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import { type GuestTerms, Rights, underlying } from "./rights.ts";
import type { Role } from "./role.ts";

/** No segment contains a slash, so `{self}` never matches this person. */
const ANYBODY = { person: "/", role: "", scopes: [] };

export class ChannelAudience {
  readonly #byRole = new SetMap<Role, NodeId>();
  readonly #bySegment = new SetMap<string, NodeId>();

  add(node: NodeId, terms: GuestTerms): void {
    this.#byRole.add(terms.definition, node);
    for (const segment of segmentsOf(terms)) this.#bySegment.add(segment, node);
  }

  delete(node: NodeId, terms: GuestTerms): void {
    this.#byRole.delete(terms.definition, node);
    for (const segment of segmentsOf(terms)) this.#bySegment.delete(segment, node);
  }

  of(channel: string): NodeId[] {
    const segments = composed(underlying("listen", channel)[1]).split("/");
    const roles = [...this.#byRole.keys()].filter((definition) =>
      new Rights({ ...ANYBODY, definition }).can("listen", channel),
    );
    return [
      ...roles.flatMap((role) => [...this.#byRole.get(role)]),
      ...[...new Set(segments)].flatMap((segment) => [...this.#bySegment.get(segment)]),
    ];
  }
}

function segmentsOf({ person, scopes, definition: { channels, documents, presence } }: GuestTerms): string[] {
  const patterns = JSON.stringify([channels?.listen, documents, presence]);
  return [
    ...(patterns.includes("{self}") ? [person] : []),
    ...(patterns.includes("{scope}") ? scopes.map((scope) => composed(scope)) : []),
  ];
}
