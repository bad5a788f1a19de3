/**
 * One tab of a chaos run. It exposes a store where the test helper `Tab` expects it, and functions that work on many
 * keys at once. The URL fragment names the cluster, and says whether this tab bootstraps it.
 */

import { type GetOptions, type GetResult, openStore } from "../../src/index.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { JOURNAL_LIMITS } from "../../src/host/driver/journal.ts";
import type { Bytes, Refusal } from "../support/tabs.ts";
import { BankPage } from "./bank/bank-page.ts";
import type { Write } from "./history.ts";
import type { Read } from "./judge.ts";

/** Few partitions, so that tabs join within seconds and the processor is free for the faults. */
const PARTITIONS = 16;
const READS_AT_ONCE = 16;
const READ_MS = 60_000;
/** Shorter than most faults. */
const BRIEF_MS = 1_500;

// Checkpoint often, so that faults coincide with checkpoints.
JOURNAL_LIMITS.foldAfterMs = 1_000;

const fields = new URLSearchParams(location.hash.slice(1));
const bootstraps = fields.has("found");
const store = await openStore({
  cluster: fields.get("cluster") ?? "",
  secret: fields.get("secret") ?? "",
  seeds: [`ws://${location.host}/signal`],
  ...(fields.has("brief") ? { dormantAfterMs: BRIEF_MS } : {}),
  ...(bootstraps ? { found: true, quorum: { partitions: PARTITIONS } } : {}),
});

async function get(key: string, options?: GetOptions): Promise<{ readonly read: Read; readonly context: Bytes }> {
  const { siblings, context, report }: GetResult = await store.get(key, options);
  const shown = siblings.map(({ operation, value }) => ({
    operation,
    value: value === null ? null : new TextDecoder().decode(value),
  }));
  return { read: { key, node: report.coordinator, siblings: shown }, context: Array.from(context) };
}

function refusalOf(error: unknown): Refusal {
  const { name, code, message } = error as Refusal;
  return { name, code, message };
}

class ChaosPage {
  /** Reads with the cluster's default quorum, as an application does. */
  get(key: string): Promise<{ readonly read: Read; readonly context: Bytes } | Refusal> {
    return get(key).catch(refusalOf);
  }

  async write(
    { key, value, operation }: Write,
    context: Bytes | undefined,
  ): Promise<{ readonly context: Bytes; readonly siblings: number; readonly answered: readonly NodeId[] } | Refusal> {
    const options = { operation, context: context === undefined ? undefined : Uint8Array.from(context) };
    try {
      const result = await (value === null
        ? store.delete(key, options)
        : store.put(key, new TextEncoder().encode(value), options));
      const { siblings, report } = result;
      return { context: Array.from(result.context), siblings, answered: report.answered };
    } catch (error) {
      return refusalOf(error);
    }
  }

  /** Reads each key from `r` of its owners. */
  async readAll(keys: readonly string[], r: number): Promise<Read[]> {
    const reads: Read[] = [];
    const queue = [...keys];
    const reader = async (): Promise<void> => {
      for (let key = queue.pop(); key !== undefined; key = queue.pop())
        reads.push((await get(key, { r, pr: r, timeoutMs: READ_MS })).read);
    };
    await Promise.all(Array.from({ length: READS_AT_ONCE }, reader));
    return reads;
  }

  /** Returns the clock and versions of each key on this tab's disk, as strings that can be compared. */
  async onDisk(keys: readonly string[]): Promise<string[]> {
    const texts: string[] = [];
    // Read in batches, because a long run has more keys than the storage accepts concurrent calls.
    for (let from = 0; from < keys.length; from += READS_AT_ONCE) {
      const some = keys.slice(from, from + READS_AT_ONCE);
      for (const { record } of await Promise.all(some.map((key) => store.inspector.recordsOf(key)))) {
        const versions = record?.set.siblings.map(({ dots, operation }) => ({ dots, operation }));
        texts.push(JSON.stringify([record?.set.clock, versions]));
      }
    }
    return texts;
  }

  ownersOf(keys: readonly string[]): NodeId[][] {
    return keys.map((key) => store.preferenceList(key).flatMap(({ node, role }) => (role === "owner" ? [node] : [])));
  }
}

declare global {
  interface Window {
    chaos: ChaosPage;
    bank: BankPage;
  }
}
window.chaos = new ChaosPage();
window.bank = new BankPage(store);
window.tabring = { store };
