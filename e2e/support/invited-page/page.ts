/** A page that opens its store twice, with the line of code that the documentation recommends. */

import { forgetCluster, openStore, parseInvite } from "../../../src/index.ts";

declare global {
  interface Window {
    forgetCluster?: typeof forgetCluster;
    closeAll?: () => Promise<unknown>;
  }
}
window.forgetCluster = forgetCluster;

const open = () => openStore(parseInvite(location.href) ?? { cluster: "mine" });
const [store, again] = await Promise.all([open(), open()]);
window.closeAll = () => Promise.all([store.close(), again.close()]);
window.tabring = { store };
