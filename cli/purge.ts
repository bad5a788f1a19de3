/** `tabring purge`: frees the space of deleted keys without waiting for `--forget-after`. */

import { NotReadyError } from "../src/base/errors.ts";
import type { Command } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";

export const purge: Command = {
  summary: "forget deleted keys now, and wipe deleted data from the disks",
  operands: [],
  details: `Makes the servers forget all deleted keys and unneeded clock entries now, and not only after
--forget-after. It also wipes deleted values and table items from their files.
Nothing that is stored is lost. A device that is away with a write whose outcome it does
not know will show that write as refused, and a member that is away may set versions aside.`,
  flags: {},
  timeoutMs: 600_000,
  async run(call) {
    const { terminal, signal, timeoutMs } = call;
    const store = await call.connect();
    terminal.progress("Waiting for the servers to read their records");
    await store.purge({ signal, timeoutMs }).catch((error: unknown) => {
      // The cluster has answered, and no retry helps until its setting is changed, so this is not "unreachable".
      const { parameters, forgetting } = store.status;
      const neverForgets = parameters !== undefined && forgetting.afterMs === Infinity;
      throw error instanceof NotReadyError && neverForgets ? new CommandFailure("failed", error.message) : error;
    });
    if (call.isJson) await terminal.json({ purged: true });
    else if (!terminal.isQuiet) await terminal.lines(["Purged. Histories and backups keep their own copies."]);
  },
};
