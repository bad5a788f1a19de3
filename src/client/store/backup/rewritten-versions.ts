/** Writes earlier versions again, for restores and rewinds. */

import { toHex } from "../../../base/bytes.ts";
import { soleServerQuorum } from "../../../core/dynamo/membership/sole-server.ts";
import { TabringError } from "../../../base/errors.ts";
import { type Person, guestId, operationPrefix, personIn } from "../../../core/dynamo/protocol/person.ts";
import type { Actor, Key, OperationId } from "../../../core/dynamo/protocol/identifiers.ts";
import { withoutMarkers } from "../../../core/dynamo/horizon/markers.ts";
import { type Clock, type DvvSet, type Sibling, descends, joinClocks } from "../../../core/dynamo/replica/dvvset.ts";
import { compareAge } from "../../values/version-order.ts";
import { isLiveAt } from "../../values/expiry.ts";
import type { StoreHost } from "../parts.ts";
import { authorOf, readsAsDeleted, readsTheSame } from "./restored-key.ts";

/**
 * A version's author is in its dot, so a guest's value is written under an actor of that person. The actor is new,
 * because the guest may still be using its own.
 */
export function actorFor(host: StoreHost, version: Sibling): Actor | undefined {
  const author = authorOf(version);
  return author === undefined ? undefined : newActor(host, author);
}

function newActor(host: StoreHost, person: Person | undefined): Actor {
  const { random } = host.parts();
  return ((person === undefined ? toHex(random(16)) : guestId(person, toHex(random(2)))) + toHex(random(8))) as Actor;
}

/**
 * An erasure deletes a value whose clock names only the erased person, so a copy of a shared value must still show that
 * it had several writers. The source's own entries could cover other writes of the target key. New actors cover none.
 */
export function withWritersOf(host: StoreHost, source: DvvSet, context: Clock): Clock {
  const entries = withoutMarkers(source.clock);
  const writers = new Set(entries.map(({ actor }) => personIn(actor)));
  if (writers.size < 2 || descends(context, entries)) return context;
  // All members count as one writer, so three writers include two guests if there are that many.
  const actors = [...writers].slice(0, 3).map((person) => newActor(host, person));
  return joinClocks(
    context,
    actors.sort().map((actor) => ({ actor, counter: 1 })),
  );
}

/** Makes the key read as `wanted` does, with new timestamps. Returns the number of versions that it wrote. */
export async function overwrite(
  host: StoreHost,
  key: Key,
  wanted: DvvSet,
  { w, signal }: { readonly w?: number | undefined; readonly signal: AbortSignal },
): Promise<number> {
  const quorum = soleServerQuorum(host.driver().view, key);
  const { set, first } = await host.driver().get(key, { r: quorum }, undefined, signal);
  const wall = host.expiry().reading();
  if (readsTheSame(wall, wanted, set)) return 0;
  // A plain bucket shows the newest version, so preserve the order of the versions, and rewrite a delete that hid them.
  const live = [...wanted.siblings].sort(compareAge).filter((sibling) => isLiveAt(wall, sibling));
  const versions = [...live, ...(readsAsDeleted(wall, wanted) ? [undefined] : [])];
  const context = withWritersOf(host, wanted, set.clock);
  let at = -Infinity;
  // All versions are written with the context of the same read, so that none of them replaces another.
  for (const version of versions) {
    host.assertOpen();
    const actor = version && actorFor(host, version);
    const prefix = actor === undefined ? "" : operationPrefix(actor);
    const operation = (prefix + toHex(host.parts().random(16)).slice(prefix.length)) as OperationId;
    at = Math.max(host.wall(), at + 1);
    const write = { value: version?.value ?? null, context, operation, actor, at, w: w ?? quorum };
    await host.driver().put(key, write, first, undefined, signal);
  }
  return versions.length;
}

/**
 * The error of one request says that nothing was sent or changed, which is not true of a call that has made others.
 * Returns a copy that says `state` instead, because several callers may share one error.
 */
export function partway(error: unknown, state: string): unknown {
  if (!(error instanceof TabringError)) return error;
  const own = error.message.replace(/ (Nothing was \w+|This step changed nothing)[^.]*\./g, "");
  const copy = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(error) as object) as Error;
  const message = `${own} ${state}`;
  return Object.assign(copy, error, { message, stack: error.stack?.replace(error.message, () => message) });
}
