/** The page for `tabring/svelte`. */

import { mount } from "svelte";
import Cards from "./Cards.svelte";
import { offer } from "./job.ts";
import { TABRING, cardsIn } from "./store.ts";
import { editedView } from "./view-jobs.ts";

const list = (isBare: boolean) =>
  editedView((store, target) => mount(Cards, { target, props: { live: cardsIn(store).live(), isBare } }));

offer(TABRING, { list: list(false), bareList: list(true) });
