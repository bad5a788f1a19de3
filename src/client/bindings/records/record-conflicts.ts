/** Finds the hidden values of a record's fields for the event `conflict`. */

import { decodeJson } from "../../../reconcile/canonical-json.ts";
import { type FieldRecord, shownFirst } from "../../../reconcile/field-record.ts";
import { digestOf, recordFromJson } from "../../../reconcile/record-format.ts";
import type { FieldConflicts } from "../../store/change-traits.ts";
import { actors } from "../page-actors.ts";
import type { RecordSchema } from "./record-schema.ts";
import { IMPLIED, historyOf } from "./record-values.ts";

export function fieldConflicts(
  shapes: RecordSchema,
  show: (address: string, record: FieldRecord) => unknown,
): FieldConflicts {
  return {
    has(value) {
      for (const writes of historyOf(value)?.fields.values() ?? []) if (writes.length > 1) return true;
      return false;
    },
    of(address, stored, isOwn, store) {
      const siblings = stored.map((bytes) => shapes.current(address, recordFromJson(decodeJson(bytes, Infinity))!));
      const record = shapes.merged(siblings);
      const hidden = new Map<string, unknown>();
      const ids: string[] = [];
      let own = false;
      for (const [name, [shown, ...others]] of record.fields)
        for (const write of others) {
          // No user has chosen a default or an initial value.
          if (write.at === IMPLIED || digestOf(write.text) === digestOf(shown!.text)) continue;
          try {
            const fields = new Map(record.fields).set(name, [write]);
            hidden.set(digestOf(write.text) + name, show(address, { ...record, fields }));
          } catch {
            // The schema rejects this value beside the other fields. `conflictsOf` still has it.
            continue;
          }
          ids.push(`${write.step.join()} ${name}`);
          const showsIt = ({ fields }: FieldRecord) => shownFirst(fields.get(name)?.[0] ?? shown!, write) === 0;
          own ||= actors.owns(write.step, store) || siblings.some((sibling, at) => isOwn[at] && showsIt(sibling));
        }
      return { value: show(address, record), hidden: [...hidden.values()], ids, own };
    },
  };
}
