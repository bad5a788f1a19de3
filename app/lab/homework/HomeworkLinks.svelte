<!-- The two links of a homework, with a warning if students cannot reach this address from home. -->
<script lang="ts">
  import { downloadText } from "../../shared/download.ts";
  import { reachOf } from "./address-reach.ts";
  import CopyButton from "./CopyButton.svelte";
  import { type Homework, fileNameOf, fragmentOfPage, labelOf } from "./homework.ts";

  let { homework, markingKey }: { homework: Homework; markingKey: string } = $props();

  const address = location.href.split("#")[0]!;
  const reach = reachOf(location.hostname);
  const forStudents = $derived(address + fragmentOfPage("/do", homework));
  const forMarking = $derived(address + fragmentOfPage("/mark", homework, { key: markingKey }));

  function save(): void {
    const text = `${labelOf(homework)}\n\nMarking link (not for students):\n${forMarking}\n`;
    downloadText(fileNameOf(["marking link", homework.group, homework.title], "txt"), text);
  }
</script>

<div class="tiles">
  <section class="card snug" aria-labelledby="for-students">
    <h2 class="minor" id="for-students">Link for students</h2>
    <input
      type="text"
      readonly
      aria-label="The link to send to students"
      data-testid="homework-link"
      value={forStudents}
      onfocus={(event) => event.currentTarget.select()}
    />
    <div class="row">
      <a class="button plain" href={forStudents} target="_blank" rel="noopener">Try it</a>
      <CopyButton text={() => forStudents} words="Copy the link" primary />
    </div>
  </section>
  <section class="card snug" aria-labelledby="for-marking">
    <h2 class="minor" id="for-marking">Marking link, for you only</h2>
    <p class="small">
      Keep a copy. You need it to mark on another computer, or after this browser’s data is cleared. It shows the right
      answers, so do not send it to students.
    </p>
    <div class="row">
      <button onclick={save}>Save as a file</button>
      <CopyButton text={() => forMarking} words="Copy the marking link" />
    </div>
  </section>
</div>
{#if reach !== "public"}
  <p class="card heed breaks" data-testid="homework-reach">
    <strong>Students cannot open this link from home.</strong>
    The address {location.host} works only {reach === "computer" ? "on this computer" : "in this local network"}. Run
    <code>npm run build</code>, upload <code>app/dist</code> to any static web host, and create the homework there.
  </p>
{/if}

<style>
  .tiles {
    --tile: 22rem;
  }
  section {
    align-content: space-between;
  }
</style>
