import { AccessError, type Grant, openStore, type Store } from "tabring";
import { Note } from "./note.ts";

const $ = (selector: string) => document.querySelector<HTMLInputElement>(selector)!;
const show = (error: Error & { userMessage?: string }) => ($("#error").innerText = error.userMessage ?? error.message);
addEventListener("unhandledrejection", (event) => show(event.reason as Error));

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
  notes.live({ prefix: `${group}/` }).subscribe((entries) => {
    $("ul").replaceChildren();
    for (const { key, value } of entries) {
      const button = Object.assign(document.createElement("button"), { innerText: "Delete" });
      button.onclick = () => notes.delete(key);
      const edit = Object.assign(document.createElement("button"), { innerText: "Edit" });
      edit.onclick = async () => {
        const text = prompt("Note", value.text);
        if (text) await notes.put(key, { ...value, text });
      };
      $("ul").appendChild(document.createElement("li")).append(`${value.by}: ${value.text} `, edit, " ", button);
    }
  });
  store.on("conflict", ({ hidden, own }) => {
    const texts = hidden.map((note) => Note.parse(note).text).join(", ");
    if (own) $("#error").innerText = `A change on another device has hidden your edit: ${texts}`;
  });
  $("#add").onsubmit = async () => {
    const note = { text: $("#add input").value, by: session!.user };
    $("#add input").value = $("#error").innerText = "";
    await notes.put(`${group}/${Date.now()}-${Math.random()}`, note);
  };
  $("#sign-out").onclick = () => store.signOut({ confirm: () => confirm("Lose your unsent changes?") });
  store.unspread.subscribe((count) => {
    const text = count ? "Saved on this device only." : "Saved.";
    $("#saved").innerText = store.unspread.state === "offline" ? "Closed. Changes are not saved." : text;
  });
  store.refusedWrites.subscribe(([write]) => void write?.discard().then(() => show(write.error)));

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
