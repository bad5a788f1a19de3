<!-- A labelled drop-down list. Bind its `value`, or pass `pick` if the value is derived from the choice. -->
<script lang="ts" generics="Value extends string | number">
  interface Props {
    label: string;
    of: readonly Value[];
    value: Value | undefined;
    words?: (value: Value) => string;
    pick?: (value: Value) => void;
    testid?: string;
  }
  let { label, of, value = $bindable(), words = String, pick = (next) => (value = next), testid }: Props = $props();
</script>

<label>
  {label}
  <select {value} onchange={(event) => pick(of[event.currentTarget.selectedIndex]!)} data-testid={testid}>
    {#each of as each (each)}<option value={each}>{words(each)}</option>{/each}
  </select>
</label>
