/** One handler for each kind in a union, instead of a long `switch`. The compiler checks that none is missing. */
export type Handlers<Union extends { readonly kind: string }, Rest extends readonly unknown[] = []> = {
  readonly [Kind in Union["kind"]]: (item: Extract<Union, { readonly kind: Kind }>, ...rest: Rest) => void;
};

/** Calls the handler for the kind of `item`. */
export function dispatch<Union extends { readonly kind: string }, Rest extends readonly unknown[]>(
  handlers: Handlers<Union, Rest>,
  item: Union,
  ...rest: Rest
): void {
  const handle = handlers[item.kind as Union["kind"]] as (item: Union, ...rest: Rest) => void;
  handle(item, ...rest);
}
