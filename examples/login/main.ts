import { AccessError, openStore, type Store } from "tabring";
import "../page.ts";

async function fetchJson<Result>(path: string): Promise<Result> {
  const response = await fetch(path, { signal: AbortSignal.timeout(5_000) });
  if (!response.ok) throw new Error(`The server answered ${path} with status ${response.status}.`);
  return (await response.json()) as Result;
}

async function open(): Promise<Store> {
  return openStore({
    cluster: await fetchJson<string>("/cluster"),
    seeds: [`${location.origin.replace("http", "ws")}/signal`],
    // Called now, before the grant expires, and after a refusal. Null means signed out; an error means offline.
    grant: () => fetchJson<string | null>("/grant"),
  });
}

function show(store: Store): void {
  const { person, guest } = store.status;
  const prefix = `${guest!.scopes[0]}/`;
  const plans = store.bucket("plans");
  const [team, names] = [plans.live({ prefix }), store.bucket<string>("names").live({ prefix })];
  const input = document.querySelector<HTMLInputElement>("#team input")!;
  input.form!.onsubmit = () => void plans.put(prefix + person!, input.value);

  const render = () => {
    // Members verify `author`. They do not look at values, so the page has to check those.
    const rows = team.current.map(({ author, value }) => {
      const name = names.current.find(({ key }) => key === `${prefix}${author}`)?.value ?? "Somebody";
      const textContent = `${name}: ${typeof value === "string" ? value : "?"}`;
      return Object.assign(document.createElement("li"), { textContent });
    });
    document.querySelector("ul")!.replaceChildren(...rows);
  };
  for (const live of [team, names]) live.subscribe(render);

  const showState = () => (document.querySelector("footer small")!.textContent = store.status.reason);
  showState();
  store.on("status", showState);
}

const store = await open().catch((error: unknown) => {
  if (error instanceof AccessError) return undefined; // Nobody is signed in.
  throw error;
});
document.querySelector<HTMLElement>(store ? "#team" : "#sign-in")!.hidden = false;
if (store) show(store);
Object.assign(window, { store }); // Try `await store.bucket("plans").list()` in the console.
