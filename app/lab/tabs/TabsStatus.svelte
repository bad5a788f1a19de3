<!--
  What the lab knows about these tabs: which ones report, which ones it knows only through others, and what
  is missing. Also opens one more tab.
-->
<script lang="ts">
  import { fragmentOf, type Invite } from "../../shared/invite.ts";
  import { rememberedInvites } from "../../shared/remembered.ts";
  import { count, listed } from "../../shared/words.ts";
  import { shortValue } from "../bench/node-tags.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { actsThatEnd, faultWords } from "./fault-words.ts";
  import type { TabsVisit } from "./tabs-visit.ts";

  let { session, tabs }: { session: LabSession; tabs: TabsVisit } = $props();

  let invite = $state.raw<Invite>();
  void rememberedInvites().then((known) => (invite = known.find(({ cluster }) => cluster === tabs.cluster)));

  const scene = $derived(session.scene);
  const reporting = $derived(scene.nodes.filter(({ id }) => tabs.recording.reports(id)));
  const unreported = $derived(
    scene.nodes.filter(({ id, state }) => state === "running" && !tabs.recording.reports(id)),
  );
  const servers = $derived(unreported.filter(({ isServer }) => isServer).map(({ name }) => nodeLabel(name)));
  const hearsay = $derived(unreported.filter(({ isServer }) => !isServer).map(({ name }) => nodeLabel(name)));
  const missing = $derived((void scene.number, tabs.recording.missing));

  /** The current faults, regardless of the time being shown. */
  const faulty = $derived(
    (
      void scene.number,
      tabs.recording.tabs.flatMap(({ id, name, faults }) => {
        const last = faults.at(-1)?.what;
        if (last === undefined || !tabs.recording.reports(id)) return [];
        const words = faultWords(last, session.labelOf);
        return words.length === 0 ? [] : [{ name, faults: last, words: `${nodeLabel(name)} ${listed(words)}` }];
      })
    ),
  );

  $effect.pre(() => {
    session.drawing = { valueWords };
  });

  function valueWords(value: string): string {
    const titles = tabs.titlesIn(value);
    if (titles === undefined) return shortValue(value);
    const [first = "empty cart", ...others] = titles;
    return others.length === 0 ? first : `${first} +${others.length}`;
  }

  function endFaults(): void {
    for (const act of actsThatEnd(faulty)) if (!session.act(act)) return;
  }

  function openTab(): void {
    if (invite === undefined) return;
    const address = `${location.href.split("#")[0] ?? ""}${fragmentOf(invite)}`;
    window.open(address, "_blank", "noopener,popup,width=520,height=760");
  }
</script>

<section
  class="card row world-status"
  aria-label="The tabs"
  data-testid="lab-tabs-status"
  data-reporting={reporting.length}
>
  <p>
    <strong>{tabs.cluster}</strong>:
    {#if reporting.length === 0}
      no tab reports. Open the cluster in another tab of this browser{scene.nodes.length === 0
        ? ""
        : "; you see the last known state"}.
    {:else}
      {count(reporting.length, "tab")} of this browser {reporting.length === 1 ? "reports" : "report"}.
      {#if servers.length > 0}{listed(servers)} {servers.length === 1 ? "is the server" : "are servers"}.{/if}
      {#if hearsay.length > 0}
        {`${listed(hearsay)} ${hearsay.length === 1 ? "is" : "are"}`} known only through other tabs: another browser, or
        a tab that is silent.
      {/if}
    {/if}
    {#if missing.untold > 0}
      <span class="small soft">
        {count(missing.untold, "event")}
        {missing.untold === 1 ? "is" : "are"} missing, because there were too many to report.
      </span>
    {/if}
    {#if missing.strange > 0}
      <span class="small soft" data-testid="lab-tabs-strange">
        A tab runs another version of this page, which the lab cannot read. Reload that tab.
      </span>
    {/if}
  </p>
  {#if faulty.length > 0}
    <p class="bad" role="status" data-testid="lab-faults-on" data-count={faulty.length}>
      Faults set on purpose: {faulty.map(({ words }) => words).join("; ")}.
    </p>
    <button data-testid="lab-end-faults" onclick={endFaults}>End these faults</button>
  {/if}
  {#if invite === undefined}
    <span class="small soft">To add a tab, open the invite link in a new window.</span>
  {:else}
    <button data-testid="lab-open-tab" onclick={openTab}>Open one more tab</button>
  {/if}
</section>
