/**
 * One store for everybody in a page who opens the same cluster. Frameworks open a component twice, and a development
 * server runs a changed file again: neither may add a member to the cluster.
 *
 * Everybody gets an object of their own for the same store. Its `close` closes the store when all others are closed,
 * too. An opening waits until an earlier store of the same cluster has closed, and so it is the same node.
 */

import type { Store } from "./api.ts";

interface Shared {
  readonly opening: Promise<Store>;
  users: number;
  closed: boolean;
}

const shared = new Map<string, Shared>();
const closing = new Map<string, Promise<unknown>>();

export async function sharedStore(name: string, open: () => Promise<Store>): Promise<Store> {
  let entry = shared.get(name);
  if (entry === undefined || (await isClosed(entry))) {
    // Somebody else may have opened it meanwhile.
    entry = shared.get(name) === entry ? undefined : shared.get(name);
    entry ??= { opening: (closing.get(name) ?? Promise.resolve()).then(open), users: 0, closed: false };
    shared.set(name, entry);
  }
  const own = entry;
  own.users++;
  const leave = async (): Promise<void> => {
    if (--own.users > 0) return;
    if (shared.get(name) === own) shared.delete(name);
    const closed = own.opening.then((store) => store.close()).catch(() => undefined);
    closing.set(name, closed);
    await closed;
    if (closing.get(name) === closed) closing.delete(name);
  };
  try {
    return handleOf(await own.opening, leave);
  } catch (error) {
    await leave();
    throw error;
  }
}

/** A store can also close because it has left its cluster, or because its disk is gone. */
async function isClosed({ opening }: Shared): Promise<boolean> {
  const store = await opening.catch(() => undefined);
  return store === undefined || store.status.state === "closed";
}

function handleOf(store: Store, leave: () => Promise<void>): Store {
  let left: Promise<void> | undefined;
  const close = () => (left ??= leave());
  const own = new Map<PropertyKey, unknown>([
    ["close", close],
    [Symbol.asyncDispose, close],
  ]);
  return new Proxy(store, {
    get(target, name) {
      if (own.has(name)) return own.get(name);
      const value = Reflect.get(target, name, target) as unknown;
      if (typeof value !== "function") return value;
      const bound = value.bind(target) as unknown;
      own.set(name, bound);
      return bound;
    },
  });
}
