<!-- The links at the end of a task: on to the next one, and back to the list. -->
<script lang="ts">
  import { type Homework, fragmentOfPage } from "./homework.ts";

  let { homework, task, quiet = false }: { homework: Homework; task: string; quiet?: boolean } = $props();

  const next = $derived(homework.tasks[homework.tasks.indexOf(task) + 1]);
</script>

{#if next === undefined}
  <a class={["button", { plain: quiet }]} href={fragmentOfPage("/do", homework)}>Review and hand in</a>
{:else}
  <a class={["button", { plain: quiet }]} href={fragmentOfPage("/do", homework, { task: next })}>Next task</a>
  <a class="button plain" href={fragmentOfPage("/do", homework)}>All tasks</a>
{/if}
