import Gun from "gun/gun.js";
import "gun/lib/radix.js";
import "gun/lib/radisk.js";
import "gun/lib/store.js";
import "gun/lib/rindexed.js";

export function open(server, show) {
  const gun = Gun({ peers: [server], localStorage: false });
  const items = gun.get("items");
  // Cache the values from `on`, as an application would, because `once` waits for a timer.
  const shown = new Map();
  items.map().on((text, key) => {
    shown.set(key, text);
    show(text);
  });
  return {
    isText: true,
    isLinked: () => gun.back("opt.peers")[server]?.wire?.readyState === WebSocket.OPEN,
    read: (key) => shown.get(key),
    write: (entries) => void items.put(Object.fromEntries(entries)),
  };
}
