/** Shared by the example pages: styles, key generation, error display, and the footer with the invite. */

import { generate } from "lean-qr";
import { inviteLink, QuorumError, type Store } from "tabring";
import "./style.css";

/** A unique key that sorts by time. Pages on plain http have no `crypto.randomUUID`. */
export const newKey = (): string => [Date.now(), ...crypto.getRandomValues(new Uint32Array(2))].join("-");

/** Shows the store's status, and an invite as a link and a QR code. Returns a function that stops the updates. */
export function showFooter(store: Store): () => void {
  const footer = document.querySelector("footer")!;
  footer.innerHTML = `<details><summary>Invite others</summary><canvas role="img" aria-label="QR code"></canvas>
    <p><a target="_blank">Open another tab</a></p></details><small></small>`;
  const link = inviteLink(store.invite, location.origin + location.pathname).href;
  const code = footer.querySelector("canvas")!;
  footer.querySelector("a")!.href = link;
  if (store.status.seed === "same-browser" || ["localhost", "127.0.0.1", "[::1]"].includes(location.hostname))
    code.replaceWith("For phones, start with --host and open the invite with this computer's network address.");
  else generate(link).toCanvas(code);

  const showState = () => (footer.querySelector("small")!.textContent = store.status.reason);
  showState();
  Object.assign(window, { store }); // Try `store.faults.cutOff()` and `store.faults.heal()` in the console.
  return store.on("status", showState);
}

/** Shows an error until the next click. The message of a refusal or a missed quorum is for developers, not users. */
export function showError(error: unknown): void {
  const { userMessage, message = String(error) } = Object(error) as { userMessage?: string; message?: string };
  const unconfirmed = "The connection broke, so this may not have been saved. Check it, and try again.";
  document.querySelector("[role=alert]")!.textContent =
    userMessage ?? (error instanceof QuorumError ? unconfirmed : message);
}

// This file is also imported during server-side rendering, where there is no document.
if (typeof document !== "undefined") {
  addEventListener("error", (event) => showError(event.error ?? event.message));
  addEventListener("unhandledrejection", (event) => showError(event.reason));
  addEventListener("click", () => showError(""));
  // Browsers do not reload the page when a pasted invite link differs only after the "#".
  addEventListener("hashchange", () => location.reload());
}
