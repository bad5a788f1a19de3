/** The page for buckets and the mailbox. */

import { cardOf, cardsOf, idOf } from "../inputs.ts";
import { inTurn, offer } from "./job.ts";
import { TABRING, cardsIn, fill, shownCards } from "./store.ts";

offer(TABRING, {
  fill: { write: fill, read: (store, size) => shownCards(cardsIn(store), size), expected: cardsOf },
  puts: {
    write: (store, size) => inTurn(size, (i) => cardsIn(store).put(idOf(i), cardOf(i))),
    read: (store, size) => shownCards(cardsIn(store), size),
    expected: cardsOf,
  },
});
