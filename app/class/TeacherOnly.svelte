<!-- Shown instead of the teacher's page in a browser that does not have the cluster's secret. -->
<script lang="ts">
  import { type Invite, fragmentOf } from "../shared/invite.ts";

  let { invite }: { invite: Invite | undefined } = $props();
</script>

<svelte:head>
  <title>For the teacher only · Tabring</title>
</svelte:head>

<main class="stack article" data-testid="teacher-only">
  <h1>This page is for the teacher</h1>
  <p>
    To join the class, scan the code on your teacher’s screen. If you are the teacher, open the link that the server
    prints after “Teach a class”, or use the browser in which you started the class.
  </p>
  <div class="row">
    {#if invite !== undefined}
      <a class="button" href={fragmentOf({ ...invite, class: "pupil" })}>Join as a student</a>
    {/if}
    <a class="button plain" href="#/">To the start page</a>
  </div>
</main>

<style>
  main {
    max-width: 36rem;
  }
</style>
