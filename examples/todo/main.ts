import { openStore, parseInvite } from "tabring";
import { newKey, showError, showFooter } from "../page.ts";

type Todo = { text: string; done: boolean };

const store = await openStore(parseInvite(location.href) ?? { cluster: "todo" });
const todos = store.bucket<Todo>("todos");
const input = document.querySelector("input")!;
const list = document.querySelector("ul")!;
const blank = document.querySelector("template")!.content.querySelector("li")!;

document.querySelector("form")!.onsubmit = () => {
  void todos.put(newKey(), { text: input.value, done: false });
  input.value = "";
};

// Reuse existing rows, so that another user's change does not swallow a click or steal the focus.
todos.live().subscribe((entries) => {
  const keys = new Set(entries.map(({ key }) => key));
  for (const row of list.querySelectorAll("li")) if (!keys.has(row.id)) row.remove();
  entries.forEach(({ key, value, conflict }, at) => {
    const row =
      document.getElementById(key) ?? list.insertBefore(document.importNode(blank, true), list.children.item(at));
    const box = row.querySelector("input")!;
    // The function can run again later, so it gets `done` as a value and does not read the checkbox.
    const tick = (done: boolean) => todos.update(key, (todo = value) => ({ ...todo, done }));
    row.id = key;
    box.checked = value.done;
    box.onchange = () => tick(box.checked);
    row.querySelector("span")!.textContent = value.text;
    const [keep, remove] = row.querySelectorAll("button");
    keep!.hidden = !conflict;
    keep!.onclick = () => todos.put(key, value); // Unlike an update, a put replaces all sides of a conflict.
    remove!.onclick = () => todos.delete(key);
  });
});

// The list cannot mark an item that somebody else has deleted, so the user whose change was hidden is told here.
store.on("conflict", ({ value, hidden, own }) => {
  const { text } = hidden[0] as Todo;
  if (own) showError(`Your change to “${text}” is hidden: another device has ${value ? "changed" : "deleted"} it.`);
});

showFooter(store);
