import type { DndZoneAttributes } from "svelte-dnd-action";
import type { Item } from "./cards.ts";

// An attachment cannot declare the events that it dispatches.
declare module "svelte/elements" {
  interface HTMLAttributes<T> extends DndZoneAttributes<Item> {}
}
