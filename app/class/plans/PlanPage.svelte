<!-- The page that a plan's link opens. It saves the plan only on request, and shows no right answers. -->
<script lang="ts">
  import { fragmentOfPlace } from "../../lab/place.ts";
  import { type Plan, readPlan, stepTitle } from "./plan.ts";
  import { SavedPlans } from "./saved-plans.svelte.ts";

  let { text }: { text: string } = $props();

  const saved = new SavedPlans();
  const read = $derived(readPlan(fragmentOfPlace({ page: "plan", text })));
  let step = $state<"shown" | "saving" | "done">("shown");

  async function save(plan: Plan): Promise<void> {
    step = "saving";
    await saved.add(plan);
    step = "done";
  }
</script>

<svelte:head>
  <title>A plan for a class · Tabring</title>
</svelte:head>

<main class="article stack">
  <p class="brand"><a href="#/">Tabring</a></p>
  <h1 class="breaks">
    A plan for a class{#if "plan" in read}: <bdi>{read.plan.name}</bdi>{/if}
  </h1>
  {#if "plan" in read}
    <ol class="card snug">
      {#each read.plan.steps as each, i (i)}
        <li class="breaks"><bdi>{stepTitle(each)}</bdi></li>
      {/each}
    </ol>
    <div>
      <button class="primary" disabled={step !== "shown"} onclick={() => save(read.plan)}>Save in this browser</button>
    </div>
    <p role="status">
      {#if step === "done" && saved.isUnsaved}
        <span class="bad">This browser has refused to store the plan.</span>
      {:else if step === "done"}
        ✓ Saved. Open your class, and choose it under “Your plan”.
      {/if}
      If you teach from another address than this page’s, paste the link there, under “Open a colleague’s plan”.
    </p>
  {:else}
    <p class="card fault breaks" role="alert">{read.fault}</p>
  {/if}
</main>

<style>
  ol {
    padding-left: 2.5em;
    list-style: decimal;
  }
</style>
