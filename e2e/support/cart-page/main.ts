import { inviteLink, openStore, parseInvite, type Store } from "tabring";

const $ = (selector: string) => document.querySelector<HTMLInputElement>(selector)!;
const showError = (error: unknown) => ($("#error").innerText = String(error));

const invite = parseInvite(location.href);
if (invite) openStore(invite).then(showCart, showError);

function showCart(store: Store) {
  const carts = store.bucket<string[]>("carts");
  const cart = carts.live("ours");
  const save = (books: string[]) => carts.put("ours", books).catch(showError);

  cart.subscribe((books = []) => {
    $("ul").replaceChildren();
    for (const book of books) {
      const remove = Object.assign(document.createElement("button"), { innerText: "Remove" });
      remove.onclick = () => save(books.filter((other) => other !== book));
      $("ul").appendChild(document.createElement("li")).append(`${book} `, remove);
    }
    $("#add").onsubmit = () => {
      void save([...books, $("#add input").value]);
      $("#add input").value = "";
    };

    // After concurrent writes, `values` has more than one version of the cart.
    const versions = cart.values ?? [];
    $("#conflict").hidden = versions.length < 2;
    $("#cart").disabled = versions.length > 1 || cart.state === "loading";
    $("#versions").innerText = `Conflict: ${versions.map((each) => `[${each.join(", ")}]`).join(" and ")}`;
    $("#merge").onclick = () => save([...new Set(versions.flat())].sort());
  });

  $("#cut").onchange = () => ($("#cut").checked ? store.faults.cutOff() : store.faults.heal());
  $("#invite").setAttribute("href", inviteLink(store.invite, location.href).href);
  store.safety.subscribe(({ text }) => ($("#status").innerText = text));
}
