/** A page that opens its store with the line from the documentation, twice. */

import { openStore, parseInvite } from "../../src/index.ts";

const open = () => openStore(parseInvite(location.href) ?? { cluster: "mine" });
const [store] = await Promise.all([open(), open()]);
window.tabring = { store };
