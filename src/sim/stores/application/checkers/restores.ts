/** Judges the state after a restore: transfers are whole, and no page shows the history that was lost. */

import { type Account, BankPage, type Results, isTransfer } from "../bank-page.ts";
import type { World } from "../world.ts";

const PATIENT = { timeoutMs: 60_000 };

/** Half of a transfer may be missing only if `leftBehind()` names that account, even after a recovery. */
export async function checkTransfers(world: World): Promise<void> {
  const { store } = world.servers[0]!;
  const { items } = await world.wait(store.table<Account>("accounts").scan(PATIENT));
  const named = (await world.wait(store.leftBehind(PATIENT))).map(({ key }) => key[0]);
  for (const account of items)
    for (const [transfer, other] of Object.entries(account).filter(([name]) => isTransfer(name))) {
      const isWhole = items.find(({ id }) => id === other)?.[transfer] === account.id;
      if (!isWhole && !named.includes(other))
        world.history.fail(
          "serializable",
          `the account ${account.id} has ${transfer}, but the account ${other} lacks it`,
        );
    }
  world.history.throwIfFailed();
}

/** Every live result of a page must become that of a server, which has seen nothing of the lost history. */
export async function checkPages(world: World, pages: readonly BankPage[]): Promise<void> {
  const server = new BankPage(world, world.servers[0]!);
  server.follow();
  const difference = (): string | undefined => {
    const expected = server.shown();
    for (const page of pages)
      for (const [kind, text] of Object.entries(page.shown()) as [keyof Results, string][])
        if (text !== expected[kind])
          return `the ${kind} of ${page.name} is "${text}", but the server has "${expected[kind]}"`;
    return undefined;
  };
  let checkedAt = -Infinity;
  let found: string | undefined;
  const isEqual = (): boolean => {
    // Comparing after every timer would take most of the seed's time.
    if (world.clock.now() >= checkedAt + 1_000) [checkedAt, found] = [world.clock.now(), difference()];
    return found === undefined;
  };
  await world.expect(isEqual, "convergence", () => found!);
}

/** What each page has saved or deleted after the backup is saved or deleted again. */
export async function checkNotes(world: World, pages: readonly BankPage[]): Promise<void> {
  const notes = world.servers[0]!.store.bucket<number>("notes");
  for (const { name } of pages)
    for (const [key, expected] of [
      [`early-${name}`, 0],
      [`late-${name}`, 1],
    ] as const) {
      const { length } = (await world.wait(notes.get(key))).values;
      if (length !== expected)
        world.history.fail("convergence", `after the restore, ${key} has ${length} values instead of ${expected}`);
    }
  world.history.throwIfFailed();
}
