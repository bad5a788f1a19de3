/** For tests: Svelte's `$state`, which only files that Svelte compiles can use. */

export function stateOf<Value>(value: Value): Value {
  const state = $state({ value });
  return state.value;
}
