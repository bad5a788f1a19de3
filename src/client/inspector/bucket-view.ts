/**
 * The tab "Buckets": the buckets, their keys, and the siblings of each key. It shows snapshots, because a live list
 * would use up one of the follows that members allow the application.
 */

import type { BucketListing, Store } from "../api.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { badge, button, disclosure, element, facts, form, hint, labelled, named } from "./elements.ts";
import { preview, textInput, timeOf, valueBlock } from "./elements.ts";
import { internalsOf, pageOf, shortId, unreachedGap } from "./inspected-store.ts";
import { type KeyEntry, readKeys } from "./key-pages.ts";
import { PagedList, type View } from "./paged-list.ts";
import { type ValueReader, counted } from "./stored-values.ts";

const SEAL_KEY = { type: "password", required: "", pattern: "[\\w\\-]{43}", title: "43 characters, from newSealKey" };

export function bucketView(store: Store, values: ValueReader, closed: AbortSignal): View {
  const prefixInput = textInput();
  const deletedInput = element("input", { type: "checkbox" });
  const sealInput = textInput(SEAL_KEY);
  const caption = hint("Select a bucket, or enter the start of a key.");
  let prefix: string | undefined;
  let listing: BucketListing | undefined;

  const showKeys = (wanted: string): void => {
    prefix = prefixInput.value = wanted;
    sealForm.hidden = true;
    if (listing !== undefined) buckets.reload();
    keys.restart();
  };
  const showListing = (from: number | undefined) => {
    const { complete, unreached } = listing!;
    const { guest, reachable } = store.status;
    const gap =
      guest === undefined || reachable === 0 || unreached.length > 0
        ? unreachedGap(unreached)
        : "A guest may not find every bucket, for example if its role has a wildcard. Enter a prefix to read another.";
    return { ...pageOf(listing!, from), gaps: complete ? [] : [gap] };
  };
  const buckets: PagedList<BucketListing[number], number> = new PagedList(
    {
      label: "Buckets",
      empty: "No bucket holds data.",
      read: (from, signal) =>
        listing !== undefined
          ? showListing(from)
          : store.listBuckets({ reserved: true, offline: "keep", signal }).then((found) => {
              listing = found;
              return showListing(from);
            }),
      identify: ({ name }) => [name, prefix?.startsWith(`${name}/`) === true],
      draw: ({ name }) =>
        button(named(name), () => showKeys(`${name}/`), {
          "aria-current": `${prefix?.startsWith(`${name}/`) ?? false}`,
        }),
    },
    closed,
  );
  const keys = new PagedList<KeyEntry, Key>(
    {
      label: "Keys",
      empty: "No key has this prefix.",
      async read(after, signal) {
        caption.textContent = "";
        const page = await readKeys(store, { prefix: prefix!, after, deleted: deletedInput.checked }, signal);
        if (!signal.aborted)
          caption.textContent = `Read at ${new Date().toLocaleTimeString()}. Refresh to see changes.`;
        return page;
      },
      identify: ({ key, siblings }) => [
        key,
        [values.keysEntered, siblings.map((each) => ({ ...each, value: !each.value }))],
      ],
      draw({ key, siblings }) {
        const shown = siblings.map(({ value }) => value && values.show(key, value));
        if (shown.some((value) => value?.isLocked)) sealForm.hidden = false;
        const absence = ({ expiresAt }: KeyEntry["siblings"][number]) => (expiresAt ? "expired" : "deleted");
        const newest = shown.find((value) => value !== null);
        return disclosure(
          [
            named(key),
            siblings.length > 1 && badge(counted(siblings.length, "sibling"), "warning"),
            siblings.some(({ isPending }) => isPending) && badge("in outbox"),
            newest ? preview(newest.start ?? newest.text) : badge(absence(siblings[0]!)),
          ],
          () => [
            store.status.role === "member" ? facts(placeOf(store, key)) : undefined,
            ...siblings.map((sibling, i) =>
              element(
                "div",
                { class: "sibling", role: "group", "aria-label": `Sibling ${i + 1} of ${siblings.length}` },
                facts({
                  Value: shown[i]?.format ?? absence(sibling),
                  Written: timeOf(sibling.at) + (sibling.isPending ? ", still in the outbox" : ""),
                  Expiry: sibling.expiresAt !== undefined && timeOf(sibling.expiresAt),
                  Author: sibling.author,
                  Dot: named(sibling.dots.map(({ actor, counter }) => `${actor}:${counter}`).join(", ")),
                }),
                shown[i] ? valueBlock(shown[i].text) : undefined,
              ),
            ),
          ],
        );
      },
    },
    closed,
  );
  const unlock = (): void => {
    values.useKey(sealInput.value);
    sealInput.value = "";
    keys.reload();
  };
  const sealForm = form(unlock, labelled("Seal key", sealInput), element("button", {}, "Decrypt"));
  sealForm.hidden = true;
  deletedInput.addEventListener("change", () => prefix !== undefined && keys.restart());
  const prefixForm = form(
    () => showKeys(prefixInput.value),
    labelled("Key prefix", prefixInput),
    element("button", {}, "Show keys"),
    element("label", { class: "check" }, deletedInput, "Include deleted keys"),
  );
  return {
    element: element(
      "div",
      { class: "split" },
      element("div", { class: "names" }, buckets.element),
      element("div", {}, prefixForm, sealForm, caption, keys.element),
    ),
    refresh() {
      listing = undefined;
      buckets.reload();
      if (prefix !== undefined) keys.reload();
    },
  };
}

/** The owners of a key, and what this member is to it. */
function placeOf(store: Store, key: Key): Record<string, string> {
  const list = store.preferenceList(key);
  const role = list.find(({ node }) => node === store.status.node)?.role ?? "fallback";
  const isCopy = role === "fallback" && internalsOf(store)[0].driver().status()?.copies?.isWhole === true;
  return {
    Owners: list.flatMap((entry) => (entry.role === "owner" ? shortId(entry.node) : [])).join(", "),
    "This node": isCopy ? "fallback, with an extra copy" : role,
  };
}
