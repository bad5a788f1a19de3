import { openStore } from "tabring";

export async function share(server, show) {
  const notes = (await openStore(server)).bucket("notes");
  notes.live("today").subscribe(show);
  return (text) => notes.put("today", text);
}
