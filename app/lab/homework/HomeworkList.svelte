<!-- The lecturer's first page: the homework that this browser knows, and a form for a new one. -->
<script lang="ts">
  import { untrack } from "svelte";
  import { count, dateOf } from "../../shared/words.ts";
  import { randomHex } from "../../state/hash.ts";
  import { type Homework, TEXT_LENGTH_MAX, fragmentOfPage, idOf, labelOf, lockOf } from "./homework.ts";
  import Page from "./Page.svelte";
  import { ownHomework } from "./saved.svelte.ts";
  import { TASK_KINDS, newTaskOf } from "./tasks.ts";

  /** `template` fills in the form, with a unit's homework or that of another group. */
  let { template }: { template: Pick<Homework, "title" | "tasks"> | undefined } = $props();

  const earlier = $derived(ownHomework());
  let title = $state(untrack(() => template?.title) ?? "");
  let group = $state("");
  const chosen = $state(Object.fromEntries(untrack(() => template?.tasks ?? []).map((id) => [newTaskOf(id), true])));
  let isRefused = $state(false);
  const tasks = $derived(TASK_KINDS.flatMap((kind) => kind.tasks.map(({ id }) => id)).filter((id) => chosen[id]));

  function create(event: SubmitEvent): void {
    event.preventDefault();
    isRefused = tasks.length === 0;
    if (isRefused) return;
    const key = randomHex(12);
    const homework = { lock: lockOf(key), title: title.trim(), group: group.trim(), tasks };
    location.hash = fragmentOfPage("/mark", homework, { key });
  }
</script>

<Page title="Homework">
  <p class="lead">
    Choose tasks and send one link. Each student gets their own clusters and sends back one file. This browser replays
    and marks the files, and exports the results.
  </p>
  {#if earlier.length > 0 && template === undefined}
    <section class="snug" aria-labelledby="earlier">
      <h2 id="earlier">Your homework</h2>
      <ul data-testid="homework-list">
        {#each earlier as { homework, addedAtMs } (idOf(homework))}
          <li>
            <a class="card tight breaks" href={fragmentOfPage("/mark", homework)}>
              <span class="serif lead">{labelOf(homework)}</span>
              <span class="small soft">{count(homework.tasks.length, "task")} · {dateOf(addedAtMs)}</span>
            </a>
          </li>
        {/each}
      </ul>
    </section>
  {/if}
  <form class="card stack" aria-labelledby="new" onsubmit={create}>
    <h2 id="new">New homework</h2>
    <div class="tiles">
      <label>
        Title
        <input type="text" required pattern=".*\S.*" maxlength={TEXT_LENGTH_MAX} bind:value={title} />
      </label>
      <label>
        Group <span class="soft">(optional)</span>
        <input type="text" maxlength={TEXT_LENGTH_MAX} bind:value={group} />
      </label>
    </div>
    <div class="tiles">
      {#each TASK_KINDS as { kind, tasks: offered } (kind)}
        <fieldset>
          <legend class="serif lead">{kind}</legend>
          {#each offered as task (task.id)}
            <label class="check">
              <input type="checkbox" data-task={task.id} bind:checked={chosen[task.id]} />
              {task.title}
            </label>
          {/each}
        </fieldset>
      {/each}
    </div>
    <div class="row">
      <button class="primary">Create the link</button>
      {#if isRefused && tasks.length === 0}
        <span class="bad" role="alert">Choose at least one task.</span>
      {:else}
        <span class="soft">{count(tasks.length, "task")} chosen. Each is worth one point.</span>
      {/if}
    </div>
  </form>
  <p class="small soft">To mark homework that was created in another browser, open its marking link in this one.</p>
</Page>

<style>
  p.lead {
    max-width: 48rem;
  }
  form {
    --tile: 17rem;
  }
  ul {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(100%, 19rem), 1fr));
    gap: var(--gap-s) var(--gap);
  }
  li a {
    height: 100%;
    color: var(--ink);
    text-decoration: none;
  }
  li a:hover {
    border-color: var(--act);
  }
</style>
