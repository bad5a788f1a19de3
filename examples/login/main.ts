import { AccessError, openStore, type Store, TabringError, UnsentWritesError } from "tabring";
import { showError } from "../page.ts";
import serviceWorker from "./offline-worker.ts?worker&url";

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

async function signOut(store: Store): Promise<void> {
  try {
    await store.signOut();
  } catch (error) {
    if (!(error instanceof UnsentWritesError)) throw error;
    if (!confirm("Your plan is only on this device. Sign out and lose it?")) return;
    await store.signOut({ discardUnsent: true });
  }
  // The session needs this cookie, so it ends even if the server cannot be told now.
  document.cookie = "signed-in=; Max-Age=0";
  await fetch("/sign-out", { method: "POST" }).catch(() => undefined);
}

function showSignIn(): void {
  document.querySelector<HTMLElement>("#team")!.hidden = true;
  document.querySelector<HTMLInputElement>("#team input")!.value = "";
  document.querySelector("footer small")!.textContent = "";
  document.querySelector<HTMLElement>("#sign-in")!.hidden = false;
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

  // The store also closes when the user signs out in another tab, or the session ends.
  const showState = ({ signedOut, reason }: Store["status"]) => {
    if (signedOut) showSignIn();
    else document.querySelector("footer small")!.textContent = reason;
  };
  document.querySelector<HTMLElement>("#team")!.hidden = false;
  document.querySelector<HTMLElement>("#sign-out")!.onclick = () => signOut(store);
  showState(store.status);
  store.on("status", showState);
}

// Browsers run service workers only on HTTPS and on localhost.
if (isSecureContext) void navigator.serviceWorker.register(serviceWorker, { scope: "/" });

const store = await open().catch((error: unknown) => {
  showSignIn();
  // An AccessError means that nobody is signed in.
  if (!(error instanceof TabringError)) showError("The server cannot be reached. You can sign in when you are online.");
  else if (!(error instanceof AccessError)) showError(error);
  return undefined;
});
if (store) show(store);
Object.assign(window, { store }); // Try `await store.bucket("plans").list()` in the console.
