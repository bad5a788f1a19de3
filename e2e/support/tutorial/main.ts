import { openStore, type Store } from "tabring";
import { Note } from "./note.ts";

const $ = (selector: string) => document.querySelector<HTMLElement>(selector)!;
const showError = (error: Error) => ($("#error").textContent = error.message);
addEventListener("unhandledrejection", (event) => showError(event.reason as Error));

async function call(method: string, path: string) {
  const response = await fetch(path, { method, signal: AbortSignal.timeout(5_000) });
  if (!response.ok) throw new Error(`${path} failed with status ${response.status}.`);
  return response;
}

function showNotes(store: Store, user: string) {
  const group = new URLSearchParams(location.search).get("group") ?? "lobby";
  const notes = store.bucket("notes", { schema: Note });

  notes.live({ prefix: `${group}/` }).subscribe((entries) => {
    $("ul").replaceChildren();
    for (const { key, value } of entries) {
      const button = Object.assign(document.createElement("button"), { textContent: "Delete" });
      button.onclick = () => notes.delete(key);
      $("ul").appendChild(document.createElement("li")).append(`${value.by}: ${value.text} `, button);
    }
  });
  $("#add").onsubmit = async () => {
    const input = document.querySelector<HTMLInputElement>("#add input")!;
    const note = { text: input.value, by: user };
    input.value = $("#error").textContent = "";
    await notes.put(`${group}/${Date.now()}-${Math.random()}`, note);
  };
  store.unspread.subscribe((count) => ($("#saved").textContent = count ? "Saved on this device only." : "Saved."));
  store.refusedWrites.subscribe((writes) => {
    for (const { error } of writes) showError(error);
    $("#discard").hidden = writes.length === 0;
    $("#discard").onclick = async () => {
      $("#error").textContent = "";
      for (const write of writes) await write.discard();
    };
  });

  const showStatus = ({ guest, reason, signedOut }: Store["status"]) => {
    const joined = guest?.scopes.includes(group);
    $("#member").textContent = `${joined ? "Leave" : "Join"} ${group}`;
    $("#member").onclick = () => call("POST", `/${joined ? "leave" : "join"}?group=${group}`);
    $("#status").textContent = reason;
    $("#add").hidden = !joined;
    $("main").hidden = signedOut === true;
    $("#sign-in").hidden = !signedOut;
  };
  showStatus(store.status);
  store.on("status", showStatus);
}

type Session = { user: string; grant: string; cluster: string } | null;
const fetchSession = async () => (await (await call("GET", "/grant")).json()) as Session;

const session = await fetchSession();
if (session) {
  const store = await openStore({
    cluster: session.cluster,
    seeds: [`${location.origin.replace("http", "ws")}/signal`],
    grant: async () => (await fetchSession())?.grant ?? null,
  });
  showNotes(store, session.user);
  $("#sign-out").onclick = async () => {
    await store.signOut();
    await call("POST", "/sign-out").catch(() => showError(new Error("Still signed in. Reload and try again.")));
  };
} else $("#sign-in").hidden = false;
