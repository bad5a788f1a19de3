import { openStore } from "tabring";

const store = await openStore({ cluster: "my-app" });
const notes = store.bucket<string>("notes");

await notes.put("today", "buy milk");
notes.live("today").subscribe((text) => (document.title = text ?? "nothing yet")); // here, and in every other tab
