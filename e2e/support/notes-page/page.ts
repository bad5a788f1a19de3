/** A list of notes for the tests of `tabring/playwright`. Like most applications, it does not expose its store. */

import { openStore, parseInvite } from "../../../src/index.ts";

const store = await openStore(parseInvite(location.href) ?? { cluster: "notes" });
const notes = store.bucket<string>("notes");
const input = document.querySelector("input")!;

input.disabled = false;
input.form!.onsubmit = (event) => {
  event.preventDefault();
  void notes.put(input.value, input.value);
};
notes.live().subscribe((entries) => {
  const rows = entries.map(({ value }) => Object.assign(document.createElement("li"), { textContent: value }));
  document.querySelector("ul")!.replaceChildren(...rows);
});
