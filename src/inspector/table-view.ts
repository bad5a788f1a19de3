/** The tab "Tables": the tables that this node knows of, and their items. */

import type { Store } from "../api.ts";
import type { KeyPart } from "../core/tables/table-request.ts";
import { badge, button, disclosure, element, form, hint, labelled, named } from "./elements.ts";
import { preview, setText, textInput, valueBlock } from "./elements.ts";
import { pageOf, shortId } from "./inspected-store.ts";
import { PagedList, type View } from "./paged-list.ts";
import { indented } from "./stored-values.ts";
import { type ItemEntry, hasReplica, knownTables, readItems } from "./table-pages.ts";

const WITH_REPLICA = "Lists the tables in this node's replica, and those that this page has opened.";
const WITHOUT_REPLICA =
  "This node has no replica of the tables and cannot ask for their names, so it lists only those that this page has " +
  "opened or that its role names. Enter the name of any other.";

export function tableView(store: Store, closed: AbortSignal): View {
  const nameInput = textInput({ required: "" });
  const partitionInput = textInput({ placeholder: '12, "12" or text' });
  const [origin, votes, caption] = [hint(), hint(), hint("Select a table, or enter its name.")];
  let query: { readonly table: string; readonly partition: KeyPart | undefined } | undefined;

  const showItems = (): void => {
    query = { table: nameInput.value.trim(), partition: parsePartition(partitionInput.value) };
    tables.reload();
    items.restart();
  };
  const select = (name: string): void => {
    nameInput.value = name;
    partitionInput.value = "";
    showItems();
  };
  const tables: PagedList<string, number> = new PagedList(
    {
      label: "Tables",
      empty: "This node knows of no table.",
      read: (from) => pageOf([...knownTables(store).keys()], from),
      identify: (name) => [name, name === query?.table],
      draw: (name) => button(named(name), () => select(name), { "aria-current": `${name === query?.table}` }),
    },
    closed,
  );
  const items = new PagedList<ItemEntry, string>(
    {
      label: "Items",
      empty: "There are no such items.",
      async read(after, signal) {
        const settings = knownTables(store).get(query!.table);
        caption.textContent = "";
        const page = await readItems(store, { ...query!, after }, signal);
        const read = `Read at ${new Date().toLocaleTimeString()} from one replica, which may lag.`;
        if (!signal.aborted && page.entries.length > 0)
          caption.textContent = settings === undefined ? read : `${read} Settings: ${settings}`;
        return page;
      },
      // An item contains its key, so no two items have the same text.
      identify: ({ key, text, version }) => [key ? JSON.stringify(key) : text, version],
      draw: ({ key, text, version }) =>
        disclosure(
          [
            key && named(key.map((part) => JSON.stringify(part)).join(", ")),
            badge(`version ${version}`),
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
    setText(origin, hasReplica(store) ? WITH_REPLICA : WITHOUT_REPLICA);
    setText(votes, status ? `Votes: ${reached} reachable, ${status.needed} needed. Leader: ${leader}.` : "");
    tables.reload();
  };
  const fields = [labelled("Table", nameInput), labelled("Partition key", partitionInput)];
  return {
    element: element(
      "div",
      { class: "split" },
      element("div", { class: "names" }, tables.element, origin, votes),
      element("div", {}, form(showItems, ...fields, element("button", {}, "Show items")), caption, items.element),
    ),
    poll,
    refresh() {
      poll();
      if (query !== undefined) items.reload();
    },
  };
}

/** A JSON number or string stands for its value, and any other text for itself. */
function parsePartition(text: string): KeyPart | undefined {
  if (text === "") return undefined;
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "string" || Number.isFinite(value) ? (value as KeyPart) : text;
  } catch {
    return text;
  }
}
