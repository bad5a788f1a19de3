/** Parses the scenario commands that read pages, and those that change a table as a whole or its indexes. */

import type { IndexSettings, ItemWrite, TableSettings } from "../../core/tables/table-request.ts";
import type { Request } from "../tables/table-requests.ts";
import { isTyped } from "../tables/typed-values.ts";
import { ScenarioError, numbersOf } from "./scenario-words.ts";

/** The deletes of this many items with such long keys do not fit into one message to a follower. */
const FILL_ITEMS = 400;
const FILL_KEY = "x".repeat(950);

export interface TableCommand {
  readonly table: string;
  readonly settings: TableSettings;
  readonly words: readonly string[];
  /** The cursor of the last page that any node returned. */
  readonly next: string | undefined;
  operation(): { readonly operation: string; readonly since: number };
}

/** Parses each word such as `best:team/points`. */
export function indexesIn(words: readonly string[]): Record<string, IndexSettings> {
  const matches = words.map((word) => /^(\w+):(\w+)(?:\/(\w+))?$/.exec(word)).filter((match) => match !== null);
  return Object.fromEntries(matches.map(([, name, partition, sort]) => [name!, { partition: partition!, sort }]));
}

/** Returns undefined for any other verb. */
export function requestFor(verb: string, command: TableCommand): Request | undefined {
  const { table, settings, words } = command;
  const index = words.find((word) => word.startsWith("index="))?.slice("index=".length);
  if (verb === "query" || verb === "scan") {
    if (words.includes("next") && command.next === undefined) throw new ScenarioError("the last page has no cursor");
    const after = words.includes("next") ? command.next : undefined;
    const limit = numbersOf(words).get("limit") ?? 100;
    const page = { table, index, limit, after, isEventual: words.includes("eventual") };
    if (verb === "scan") return { kind: verb, ...page };
    const keys = isTyped(table) && { keys: settings.indexes?.[index ?? ""] ?? settings };
    return { kind: verb, ...page, partition: words[0] ?? "", isReverse: words.includes("reverse"), ...keys };
  }
  if (verb === "drop") return { kind: verb, table, index, ...command.operation() };
  if (verb === "ttl") {
    const [attribute = "", state] = words;
    return { kind: "set-ttl", table, attribute, isEnabled: state !== "off", ...command.operation() };
  }
  if (verb !== "fill") return undefined;
  const from = numbersOf(words).get("from") ?? 0;
  const put = (i: number): ItemWrite => ({ table, kind: "put", item: { [settings.partition]: FILL_KEY + i } });
  return { kind: "batch", writes: Array.from({ length: FILL_ITEMS }, (_, i) => put(from + i)), ...command.operation() };
}
