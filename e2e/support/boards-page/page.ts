/** A page that opens no store, like a list of boards. Tests call the library through `window.library`. */

import { record } from "../../../src/crdt.ts";
import * as main from "../../../src/index.ts";

const library = { ...main, record };
declare global {
  interface Window {
    library: typeof library;
    openBoard: main.Store;
  }
}
window.library = library;
