/** The page that the fixture's devices open. It shows the note that the server has stored. */

import { openStore, parseInvite } from "tabring";

const store = await openStore(parseInvite(location.href)!);
store
  .bucket<string>("notes")
  .live("today")
  .subscribe((text) => (document.title = text ?? ""));
