/**
 * Gives the light clients of one browser a common id. They have no zone and may store nothing, so they agree on the
 * oldest tab's id through a BroadcastChannel, which also works over plain HTTP. The id ends with the last tab.
 */

let id: string | undefined;

/** Undefined outside a page. A new tab returns an id of its own until an older tab has answered. */
export function lightTabsId(): string | undefined {
  if (id !== undefined || typeof document === "undefined") return id;
  const channel = new BroadcastChannel("tabring/light-tabs");
  channel.onmessage = ({ data }: MessageEvent<unknown>) => {
    if (typeof data !== "string" || data === id) return;
    if (data < id!) id = data;
    else channel.postMessage(id);
  };
  id = [Date.now(), ...crypto.getRandomValues(new Uint32Array(2))].join("-");
  channel.postMessage(id);
  return id;
}
