/** Validates an archived plain table and its items, and compares it with the table that has its name now. */

import { addressOf, tablePrefix } from "../rows/address.ts";
import { childOf } from "./attribute-path.ts";
import { define } from "./define.ts";
import * as shapes from "../group-message.ts";
import { keyItem, keyOf, settingsAddress, markAfter, textOf } from "./item.ts";
import { KeyChecker, keyNames } from "./key-checker.ts";
import { isSameJson } from "./operations.ts";
import { assertNotRestoring } from "../point-in-time/restore-marker.ts";
import { Refused, quoted } from "../rows/refused.ts";
import { type RestoredTable, tableRefusal } from "./restored-table.ts";
import type { RowView } from "../rows/row-view.ts";
import { completeSettings } from "./table-list.ts";
import { type ArchivedTable, ITEM_DEPTH_MAX, type KeyType, TABLE_NAME, type TableSettings } from "../table-request.ts";

const typesIn = ({ partitionType, sortType }: TableSettings) => [partitionType, sortType];

export function restoredPlainTable(archived: ArchivedTable): RestoredTable {
  const { name, heldTypes = [] } = archived;
  const settings = shapes.parsed(shapes.settings, archived.settings);
  if (!TABLE_NAME.test(name)) throw new Refused(`${quoted(name)} is not a valid name for a table`);
  // The shape drops unknown settings, which the comparison notices.
  if (settings === undefined || !isSameJson(JSON.stringify(settings), archived.settings))
    throw tableRefusal(archived, "has invalid settings");
  return {
    prefix: tablePrefix(name),
    stateIn(view) {
      assertNotRestoring(view.at(settingsAddress(name)));
      if (view.at(settingsAddress(name)) === undefined) return "absent";
      const present = completeSettings(name, view);
      for (const setting of ["partition", "sort", "expires"] as const) {
        const [own, other] = [present, settings].map((each) => JSON.stringify(each[setting]) ?? "none");
        if (own !== other)
          throw tableRefusal(archived, `exists with another \`${setting}\`: ${own}, where the archive has ${other}`);
      }
      for (const [place, attribute] of keyNames(settings).entries())
        if (!accepts(name, present, place, heldTypes[place], view))
          throw tableRefusal(archived, `exists with another type for its key attribute ${quoted(attribute)}`);
      return isSameJson(JSON.stringify(present), archived.settings) ? "same" : "other";
    },
    create: (view, index) => define(name, settings, index, view).rows,
    itemOf(given) {
      const item = shapes.parsed(shapes.item, given);
      if (item === undefined) throw new Refused(`An item must be a JSON object of at most ${ITEM_DEPTH_MAX} levels`);
      const key = keyOf(settings, item);
      for (const [place, type = "mixed"] of typesIn(settings).entries())
        if (type !== "mixed" && type !== typeof key[place])
          throw new Refused(`The key ${JSON.stringify(key)} does not have the declared types`);
      // Any number is accepted, because stored tables and their archives may have implausible deadlines.
      const deadline = settings.expires === undefined ? null : (childOf(item, settings.expires) ?? null);
      if (deadline !== null && typeof deadline !== "number")
        throw new Refused(`The attribute ${quoted(settings.expires!)} must be a number`);
      const expiresAt = deadline === null ? 0 : Math.max(1, deadline);
      const isExpired = (wall: number): boolean => expiresAt > 0 && expiresAt <= wall;
      const text = textOf(item, markAfter(given));
      return { address: addressOf(name, key), text, expiresAt, key: keyItem(settings, key), isExpired };
    },
  };
}

/** Whether an existing table accepts keys of the type that the archived items have at this place of their key. */
function accepts(name: string, present: TableSettings, place: number, held: KeyType | undefined, view: RowView) {
  const declared = typesIn(present)[place];
  if (held === undefined || declared === "mixed") return true;
  if (declared !== undefined) return declared === held;
  // An interrupted restore of a mixed table may have written only one of the two types.
  if (held === "mixed") return true;
  const part = held === "number" ? 0 : "";
  try {
    new KeyChecker(view).assertKnownTypes(name, present, place === 0 ? [part] : [undefined, part]);
    return true;
  } catch (error) {
    if (error instanceof Refused) return false;
    throw error;
  }
}
