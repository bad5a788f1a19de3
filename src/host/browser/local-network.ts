/**
 * Explains a failed connection by the browser's Local Network Access permission. A public page needs the user's consent
 * to reach a server on the local network or on this computer, and a socket without it fails like one to a dead server.
 *
 * A page cannot see which network a name resolves to, and the permission reads "prompt" on every page that has never
 * needed it. So the explanation depends on how the addresses look, and says "may" where it is not certain.
 */

import { isLoopback } from "../wire/signaling-news.ts";
import { isPrivate } from "./server-addresses.ts";

export class LocalNetworkPermission {
  readonly #address: string;
  #status: PermissionStatus | undefined;
  #isClosed = false;

  /** Calls `onChange` once the permission's state is known, and whenever it changes. */
  constructor(address: string, onChange: (isGranted: boolean) => void) {
    this.#address = address;
    const watch = async (): Promise<void> => {
      // A page may always connect to the server that it came from.
      if (new URL(address).host === location.host) return;
      const name = isLoopback(address) ? "loopback-network" : "local-network";
      const status = await navigator.permissions.query({ name: name as PermissionName });
      if (this.#isClosed) return;
      this.#status = status;
      status.onchange = () => onChange(status.state === "granted");
      onChange(false);
    };
    // Node, and browsers without this permission, end up here.
    watch().catch(() => undefined);
  }

  /** What the user must do, if the permission is a likely cause. `isUnanswered` means that the socket timed out. */
  advice(isUnanswered: boolean): string | undefined {
    const state = this.#status?.state;
    if (state === undefined || state === "granted") return undefined;
    const { host } = new URL(this.#address);
    const [isLocal, isPageLocal] = [isPrivate(this.#address), isPrivate(location.href)];
    const access = `access to ${isLoopback(this.#address) ? "apps on this device" : "the local network"}`;
    const needs = `this page needs to reach ${host}`;
    if (state === "prompt")
      // A socket waits while the browser asks, and fails if the user has dismissed the question.
      return isLocal && (isUnanswered || !isPageLocal)
        ? `The browser may be waiting for permission for ${access}, which ${needs}. Choose "Allow" when it asks.`
        : undefined;
    // The permission always reads "denied" on a page without HTTPS, even where it is not needed.
    if (!isSecureContext)
      return isLocal && !isPageLocal
        ? `The browser denies a page without HTTPS ${access}, which ${needs}. Open the page over HTTPS.`
        : undefined;
    const inFrame = self === top ? "" : ", and in the embedding page";
    const remedy = `Allow it in the browser's settings for this site${inFrame}.`;
    if (isLocal) return `The browser has denied permission for ${access}, which ${needs}. ${remedy}`;
    return navigator.onLine && self === top
      ? `If ${host} is on the local network, the browser has denied the permission to reach it. ${remedy}`
      : undefined;
  }

  close(): void {
    this.#isClosed = true;
    if (this.#status !== undefined) this.#status.onchange = null;
  }
}
