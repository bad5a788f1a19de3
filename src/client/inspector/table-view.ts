/** The tab "Tables": the tables of the cluster, and their items. */

import type { Store, TableInfo } from "../api.ts";
import type { KeyPart } from "../../core/tables/table-request.ts";
import { badge, button, disclosure, element, form, hint, labelled, named } from "./elements.ts";
import { preview, setText, textInput, valueBlock } from "./elements.ts";
import { pageOf, shortId } from "./inspected-store.ts";
import { PagedList, type View } from "./paged-list.ts";
import { indented } from "./stored-values.ts";
import { type ItemEntry, type ItemQuery, listTables, readItems } from "./table-pages.ts";

export function tableView(store: Store, closed: AbortSignal): View {
  const nameInput = textInput({ required: "" });
  const partitionInput = textInput({ placeholder: '12, "12" or text' });
  const [votes, caption] = [hint(), hint("Select a table, or enter its name.")];
  let query: ItemQuery | undefined;
  /** The table that was last picked from the list. A plain table and a typed table may have the same name. */
  let picked: TableInfo | undefined;
  let era = store.status.tables?.era;

  const showItems = (): void => {
    const table = nameInput.value.trim();
    const typed = picked?.name === table ? picked.typed : undefined;
    query = { table, typed, partition: parsePartition(partitionInput.value) };
    tables.reload();
    items.restart();
  };
  const select = (table: TableInfo): void => {
    picked = table;
    nameInput.value = table.name;
    partitionInput.value = "";
    showItems();
  };
  const isShown = ({ name, typed }: TableInfo): boolean => name === query?.table && typed === (query.typed ?? typed);
  const tables: PagedList<TableInfo, number> = new PagedList(
    {
      label: "Tables",
      empty: "The cluster has no tables.",
      async read(from, signal) {
        const listed = await listTables(store, signal);
        return { ...pageOf(listed.tables, from), gaps: listed.gaps };
      },
      identify: (table) => [`${table.name} ${table.typed}`, isShown(table)],
      draw: (table) =>
        button(
          element("span", {}, named(table.name), table.typed && " ", table.typed && badge("DynamoDB")),
          () => select(table),
          {
            "aria-current": `${isShown(table)}`,
          },
        ),
    },
    closed,
  );
  const items = new PagedList<ItemEntry, string>(
    {
      label: "Items",
      empty: "There are no such items.",
      async read(after, signal) {
        caption.textContent = "";
        const page = await readItems(store, { ...query!, after }, signal);
        const read = `Read at ${new Date().toLocaleTimeString()} from one replica, which may lag.`;
        if (!signal.aborted && page.entries.length > 0)
          caption.textContent = page.settings === undefined ? read : `${read} Settings: ${page.settings}`;
        return page;
      },
      // An item contains its key, so no two items have the same text.
      identify: ({ key, text, version }) => [key ? JSON.stringify(key) : text, version ?? text],
      draw: ({ key, text, version }) =>
        disclosure(
          [
            key && named(key.map((part) => JSON.stringify(part)).join(", ")),
            version !== undefined && badge(`version ${version}`),
            preview(text),
          ],
          () => [valueBlock(indented(text))],
        ),
    },
    closed,
  );
  const poll = (): void => {
    const status = store.status.tables;
    const reached = status?.reached.reduce((sum, { votes }) => sum + votes, 0);
    const leader = status?.leader === undefined ? "unknown" : shortId(status.leader);
    setText(votes, status ? `Votes: ${reached} reachable, ${status.needed} needed. Leader: ${leader}.` : "");
    // The first table has been created, or the tables were recovered.
    if (era !== status?.era) tables.reload();
    era = status?.era;
  };
  const fields = [labelled("Table", nameInput), labelled("Partition key", partitionInput)];
  return {
    element: element(
      "div",
      { class: "split" },
      element("div", { class: "names" }, tables.element, votes),
      element("div", {}, form(showItems, ...fields, element("button", {}, "Show items")), caption, items.element),
    ),
    poll,
    refresh() {
      poll();
      tables.reload();
      if (query !== undefined) items.reload();
    },
  };
}

/** A JSON number or string stands for its value, and any other text for itself. */
function parsePartition(text: string): KeyPart | undefined {
  if (text === "") return undefined;
  try {
    const value: unknown = JSON.parse(text);
    // A number of a typed table may have more digits than a double.
    return typeof value === "string" || (Number.isFinite(value) && !/\d{18}/.test(text.replace(".", "")))
      ? (value as KeyPart)
      : text;
  } catch {
    return text;
  }
}
