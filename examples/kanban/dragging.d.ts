import type { DndEvent } from "svelte-dnd-action";
import type { Item } from "./cards.ts";

// An attachment cannot declare the events that it dispatches.
declare module "svelte/elements" {
  interface HTMLAttributes<T> {
    onconsider?: (event: CustomEvent<DndEvent<Item>>) => void;
    onfinalize?: (event: CustomEvent<DndEvent<Item>>) => void;
  }
}
