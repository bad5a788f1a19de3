/** The page for presence. */

import type { Store } from "tabring";
import { presence } from "tabring/presence";
import { pointerAt } from "../inputs.ts";
import { offer, oneByOne, until } from "./job.ts";
import { TABRING } from "./store.ts";

const join = (store: Store) => ({ store, here: presence(store, pointerAt(0), "board") });

offer<ReturnType<typeof join>>(
  {
    connect: async (server) => join(await TABRING.connect(server)),
    isLinked: ({ store, here }, tabs) => TABRING.isLinked(store, tabs) && here.others.current.length === tabs - 1,
    saved: () => Promise.resolve(),
  },
  {
    moves: {
      write: ({ here }, size) => oneByOne(size, (i) => here.set(pointerAt(i + 1))),
      read: async ({ here }, size) => (await until(here.others, ([other]) => other?.state.x === size))[0]!.state,
      expected: pointerAt,
    },
  },
);
