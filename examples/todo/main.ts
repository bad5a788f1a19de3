import { openStore, parseInvite } from "tabring";
import { newKey, showFooter } from "../page.ts";

const store = await openStore(parseInvite(location.href) ?? { cluster: "todo" });
const todos = store.bucket<{ text: string; done: boolean }>("todos");
const input = document.querySelector("input")!;

document.querySelector("form")!.onsubmit = () => {
  void todos.put(newKey(), { text: input.value, done: false });
  input.value = "";
};

todos.live().subscribe((entries) => {
  const focused = document.activeElement?.id;
  const items = entries.map(({ key, value }) => {
    const item = document.importNode(document.querySelector("template")!.content, true);
    const box = Object.assign(item.querySelector("input")!, { id: key, checked: value.done });
    box.onchange = () => todos.update(key, (todo = value) => ({ ...todo, done: box.checked }));
    item.querySelector("span")!.textContent = value.text;
    item.querySelector("button")!.onclick = () => todos.delete(key);
    return item;
  });
  document.querySelector("ul")!.replaceChildren(...items);
  if (focused) document.getElementById(focused)?.focus({ preventScroll: true });
});

showFooter(store);
