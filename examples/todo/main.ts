import { openStore, parseInvite } from "tabring";
import { conflictsOf, record, resolving, undoHistory } from "tabring/crdt";
import { newKey, showError, showFooter } from "../page.ts";

type Todo = { text: string; done: boolean };

const store = await openStore(parseInvite(location.href) ?? { cluster: "todo" });
// A record survives a delete that has not seen its latest change, so the list can ask about it.
const todos = store.bucket("todos", record<Todo>());
const deletions = undoHistory();
const input = document.querySelector("input")!;
const list = document.querySelector("ul")!;
const undo = document.querySelector<HTMLElement>("#undo")!;
const blank = document.querySelector("template")!.content.querySelector("li")!;

document.querySelector("form")!.onsubmit = () => {
  void todos.put(newKey(), { text: input.value, done: false });
  input.value = "";
};

// Reuse existing rows, so that another user's change does not swallow a click or steal the focus.
todos.live().subscribe((entries) => {
  const keys = new Set(entries.map(({ key }) => key));
  for (const row of list.querySelectorAll("li")) if (!keys.has(row.id)) row.remove();
  entries.forEach(({ key, value, revived }, at) => {
    const row =
      document.getElementById(key) ?? list.insertBefore(document.importNode(blank, true), list.children.item(at));
    const box = row.querySelector("input")!;
    const choose = () => todos.update(key, resolving(value, { done: box.checked }));
    row.id = key;
    box.checked = value.done;
    box.onchange = choose;
    row.querySelector("span")!.textContent = value.text;
    const [keep, remove] = row.querySelectorAll("button");
    keep!.hidden = !revived && conflictsOf(value).done === undefined;
    keep!.textContent = revived ? "Deleted elsewhere: keep it" : "Changed elsewhere: keep this";
    keep!.onclick = choose;
    // The second click of a double click would hit the next row.
    remove!.onclick = ({ detail }) => detail < 2 && deletions.track(todos).delete(key);
  });
});

deletions.steps.subscribe((steps) => (undo.hidden = steps.undo === 0));
undo.onclick = async () => (await deletions.undo()) === "superseded" && showError("The item is back already.");

showFooter(store);
