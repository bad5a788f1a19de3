/** The tab "Outbox": this browser's writes that have not reached their quorum, and those that members refused. */

import type { Store } from "../api.ts";
import { withoutDeadline } from "../../core/dynamo/replica/deadline.ts";
import { type Row, isStored } from "../offline/outbox-row.ts";
import { badge, disclosure, element, facts, hint, named, preview, setText, timeOf, valueBlock } from "./elements.ts";
import { internalsOf, pageOf } from "./inspected-store.ts";
import { PagedList, type View } from "./paged-list.ts";
import { type ValueReader, counted } from "./stored-values.ts";

export function outboxView(store: Store, values: ValueReader, closed: AbortSignal): View {
  const [host, { outbox, cache }] = internalsOf(store);
  const summary = hint();
  const rows = (): Row[] =>
    [...outbox.refused, ...[...outbox.keys()].flatMap((key) => outbox.rowsOf(key))]
      .filter((row) => host.guest()?.mayShow(row) !== false)
      .sort((a, b) => a.at - b.at);

  const draw = (row: Row): HTMLElement => {
    const { key, operation, at, refusal, write } = row;
    // An entry that a node has stored may have no value of its own. The cache then usually has it.
    const stored = (write ?? cache.get(key).siblings.find((sibling) => sibling.operation === operation))?.value;
    const value = stored ? values.show(key, withoutDeadline(stored)) : undefined;
    return disclosure(
      [
        named(key),
        badge(stateOf(row), isStored(row) ? "plain" : "warning"),
        stored === null && badge("delete"),
        value && preview(value.start ?? value.text),
      ],
      () => [
        facts({
          Value: stored === undefined ? "held by a node, not by the outbox" : value?.format,
          Written: timeOf(at),
          Operation: operation,
          Refusal: refusal?.message,
        }),
        value && valueBlock(value.text),
      ],
    );
  };
  const list = new PagedList<Row, number>(
    {
      label: "Outbox",
      empty: "The outbox is empty.",
      read: (from) => pageOf(rows(), from),
      identify: (row) => [row.operation + row.key, [stateOf(row), values.keysEntered]],
      draw,
    },
    closed,
  );
  const poll = (): void => {
    const refused = outbox.refused.size > 0 ? ` Members refused ${counted(outbox.refused.size, "write")}.` : "";
    const waiting = counted(outbox.count.current, "write");
    const text = host.guest() ? `Waiting to be sent: ${waiting}.` : `Waiting for a quorum: ${waiting} of this browser.`;
    setText(summary, text + refused);
    list.reload();
  };
  return { element: element("div", {}, summary, list.element), refresh: poll, poll };
}

function stateOf(row: Row): string {
  return row.refusal ? "refused" : isStored(row) ? "stored by too few nodes" : "only on this device";
}
