/** For tests: Svelte's `$state` and `$effect`, which only files that Svelte compiles can use. */

export function stateOf<Value>(value: Value): Value {
  const state = $state({ value });
  return state.value;
}

/** Returns the function that ends the effect. */
export function effectOf(run: () => void): () => void {
  return $effect.root(() => {
    $effect(run);
  });
}
