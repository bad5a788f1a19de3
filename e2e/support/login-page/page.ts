/** A list of notes whose pages are guests. `app.ts` is its server. */

import { openStore } from "../../../src/index.ts";

const fetchText = async (path: string): Promise<string> => (await fetch(path)).text();

void navigator.serviceWorker.register("/worker.js");
if (document.cookie.includes("user=")) {
  const store = await openStore({
    cluster: await fetchText("/cluster"),
    seeds: [`ws://${location.host}/signal`],
    grant: async () => (await fetchText("/grant")) || null,
  });
  const notes = store.bucket<string>("notes");
  const input = document.querySelector<HTMLInputElement>("#note")!;
  input.disabled = false;
  input.form!.onsubmit = (event) => {
    event.preventDefault();
    void notes.put(input.value, input.value);
  };
  notes.live().subscribe((entries) => {
    const rows = entries.map(({ value }) => Object.assign(document.createElement("li"), { textContent: value }));
    document.querySelector("ul")!.replaceChildren(...rows);
  });
}
