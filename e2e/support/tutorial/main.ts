import { AccessError, type Grant, openStore, type Store } from "tabring";
import { Note } from "./note.ts";

const $ = (selector: string) => document.querySelector<HTMLInputElement>(selector)!;
const show = (error: Error & { userMessage?: string }) => ($("#error").innerText = error.userMessage ?? error.message);
addEventListener("unhandledrejection", (event) => show(event.reason as Error));
const button = (innerText: string, onclick: () => unknown) =>
  Object.assign(document.createElement("button"), { innerText, onclick });

async function post(path: string) {
  const timeout = new AbortController(); // Safari 15 has no AbortSignal.timeout.
  setTimeout(() => timeout.abort(), 5_000);
  const response = await fetch(path, { method: "POST", signal: timeout.signal });
  if (!response.ok) throw new Error(`${path} failed with status ${response.status}.`);
  return response;
}

let session: (Grant & { user: string }) | null;
void openStore({
  grant: async () => (session = (await (await post("/grant")).json()) as typeof session),
  endSession: () => post("/sign-out"),
}).then(showNotes, (error: Error) => (error instanceof AccessError ? ($("#sign-in").hidden = false) : show(error)));

function showNotes(store: Store) {
  const group = new URLSearchParams(location.search).get("group") ?? "lobby";
  const notes = store.bucket("notes", { schema: Note });
  const save = (key: string, note: { text: string; by: string }) =>
    notes.put(key, note).catch((error: Error) => {
      $("#add input").value ||= note.text; // The user can correct the text, and add it again.
      show(error);
    });
  notes.live({ prefix: `${group}/` }).subscribe((entries) => {
    $("ul").replaceChildren();
    for (const { key, value } of entries) {
      const remove = button("Delete", () => notes.delete(key));
      const edit = button("Edit", async () => {
        const text = prompt("Note", value.text);
        if (text) await save(key, { ...value, text });
      });
      $("ul").appendChild(document.createElement("li")).append(`${value.by}: ${value.text} `, edit, " ", remove);
    }
  });
  store.on("conflict", ({ hidden, own }) => {
    const texts = hidden.map((note) => Note.parse(note).text).join(", ");
    if (own) $("#error").innerText = `A change on another device has hidden your edit: ${texts}`;
  });
  $("#add").onsubmit = async () => {
    const note = { text: $("#add input").value, by: session!.user };
    $("#add input").value = $("#error").innerText = "";
    await save(`${group}/${Date.now()}-${Math.random()}`, note);
  };
  $("#sign-out").onclick = () => store.signOut({ confirm: () => confirm("Lose your unsent changes?") });
  store.unspread.subscribe((count) => {
    const text = count ? "Saved on this device only." : "Saved.";
    $("#saved").innerText = store.unspread.state === "offline" ? "Closed. Changes are not saved." : text;
  });
  store.refusedWrites.subscribe((writes) => {
    $("#refused").replaceChildren();
    for (const write of writes) {
      const what = write.deleted ? "A deletion" : `"${(write.value as { text: string }).text}"`;
      const retry = button("Retry", () => write.retry());
      const discard = button("Discard", () => confirm("Discard the only copy of this change?") && write.discard());
      const row = $("#refused").appendChild(document.createElement("p"));
      row.append(`${what} was not saved. ${write.error.userMessage} `, retry, " ", discard);
    }
  });

  const showStatus = ({ guest, reason, signedOut }: Store["status"]) => {
    const joined = guest?.scopes.includes(group);
    $("#member").innerText = `${joined ? "Leave" : "Join"} ${group}`;
    $("#member").onclick = () => post(`/${joined ? "leave" : "join"}/${group}`);
    $("#status").innerText = reason;
    $("#add").hidden = !joined;
    $("main").hidden = signedOut === true;
    $("#sign-in").hidden = !signedOut;
  };
  showStatus(store.status);
  store.on("status", showStatus);
}
