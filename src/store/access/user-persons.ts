/**
 * Finds the person of a user id that is not in its composed Unicode form (`base/spellings.ts`). Such an id has the
 * person of the composed one, unless it has data under the person that earlier releases derived from its own spelling.
 *
 * A person may appear anywhere, so the first such id makes a store read the whole cluster once. Limits: the ids of all
 * persons that the data names stay in memory.
 */

import { NotReadyError, TabringError } from "../../base/errors.ts";
import { composed } from "../../base/spellings.ts";
import { type Person, personIn } from "../../core/access/person.ts";
import { personOfUser } from "../../wire/grant.ts";
import { exportArchive } from "../backup/archive-export.ts";
import { piecesOf } from "../backup/archive-source.ts";
import type { StoreHost } from "../parts.ts";

const PERSON = /\b[0-9a-f]{20}\b/g;

const searches = new WeakMap<StoreHost, Promise<ReadonlySet<Person>>>();

export async function personOfSpelling(host: StoreHost, user: string): Promise<Person> {
  const { cluster } = host.parts();
  const own = personOfUser(cluster, user);
  // A renewal must not change the person of an open page, whose writes may be on their way.
  const isLinked =
    host
      .driver()
      .access?.guests()
      .some(({ person }) => person === own) === true;
  if (isLinked) return own;
  if (!searches.has(host)) searches.set(host, personsWithData(host));
  try {
    return (await searches.get(host)!).has(own) ? own : personOfUser(cluster, composed(user));
  } catch (error) {
    searches.delete(host);
    host.assertOpen();
    if (!(error instanceof TabringError)) throw error;
    const message =
      "The user's id is not in its composed Unicode form, and the data could not be searched for an earlier person " +
      "of that spelling. No grant was issued. Retry when the members that hold the data are reachable.";
    throw Object.assign(new NotReadyError(message), { cause: error });
  }
}

/** The persons that have written a key, or that a key or a table's item names. */
async function personsWithData(host: StoreHost): Promise<Set<Person>> {
  const persons = new Set<Person>();
  for await (const piece of piecesOf(() => exportArchive(host, { roles: false }), undefined)) {
    const records = piece.kind === "records" ? piece.records : [];
    const authors = records.flatMap(({ set }) => set.clock.flatMap(({ actor }) => personIn(actor) ?? []));
    const texts = piece.kind === "items" ? piece.items : records.map(({ key }) => key);
    for (const person of [...authors, ...texts.flatMap((text) => text.match(PERSON) ?? [])]) persons.add(person);
  }
  return persons;
}
