/** `tabring set-aside`: lists, restores or discards the values that returning members have set aside. */

import { assertOneOf, usageFailure } from "./arguments.ts";
import { assertDataOnline, linksSettled } from "./cluster-waits.ts";
import type { Command } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";
import { counted, shownName, shownTime } from "./printable.ts";
import { cipherOf, recordOf, shownValue, unsealed } from "./values.ts";

export const setAside: Command = {
  summary: "list, restore or discard values that were set aside",
  operands: ["[ID]"],
  details: `A member that returns after --forget-after sets aside the values that may or may not have been
deleted. Lists each with its id, time, key and value. With --restore, writes it to its key again; if the key has a value
by now, the two become siblings. Exits with 3 if there is no such id.

  tabring set-aside
  tabring set-aside 5d41402abc4b2a76b9719d911017c592 --restore
  tabring set-aside --all --discard`,
  flags: {
    restore: ["", "write the value to its key again"],
    discard: ["", "delete the value"],
    all: ["", "restore or discard all values"],
  },
  async run(call) {
    const { operands, flags, terminal, signal, timeoutMs } = call;
    const [id] = operands;
    assertOneOf(flags, "restore", "discard");
    const action = (["restore", "discard"] as const).find((name) => name in flags);
    if (action !== undefined && (id !== undefined) === "all" in flags)
      throw usageFailure(`--${action} needs either an id or --all`, '"tabring set-aside" lists the ids');
    const store = await call.connect();
    await linksSettled(store, call);
    assertDataOnline(store);
    const entries = (await store.setAside({ signal, timeoutMs })).filter((entry) => (id ?? entry.id) === entry.id);
    if (id !== undefined && entries.length === 0)
      throw new CommandFailure("notFound", `No value with the id ${shownName(id)} is set aside.`);
    for (const entry of entries) {
      signal.throwIfAborted();
      if (action !== undefined) {
        await entry[action]();
        continue;
      }
      const { key, at } = entry;
      const versions = unsealed(cipherOf(store), key, [{ bytes: (await entry.read()) ?? null, at }]);
      const value = shownValue(versions[0]!, terminal.isInteractive);
      if (call.isJson) await terminal.json({ id: entry.id, at, ...recordOf(key, versions) });
      else await terminal.lines([[entry.id, shownTime(at), shownName(key), value].join("\t")]);
    }
    if (action === undefined) return;
    const done = action === "restore" ? "Restored" : "Discarded";
    if (call.isJson) await terminal.json({ [done.toLowerCase()]: entries.length });
    else if (!terminal.isQuiet) await terminal.lines([`${done} ${counted(entries.length, "value")}.`]);
  },
};
