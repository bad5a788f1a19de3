/** A page with a strict Content-Security-Policy. It opens one store before importing the inspector, and one after. */

import { openStore, parseInvite } from "../../../src/index.ts";

async function start(): Promise<void> {
  await openStore(parseInvite(location.href)!);
  await import("../../../src/inspector.ts");
  const button = document.querySelector("button")!;
  button.disabled = false;
  button.onclick = async () => (await openStore({ cluster: "drafts" })).bucket("drafts").put("first", "Dear all");
}

addEventListener("securitypolicyviolation", ({ violatedDirective }) => reportError(new Error(violatedDirective)));
void start();
