<!-- Lets the teacher remove a student and copy the teacher's link. The projected page never shows that link. -->
<script lang="ts">
  import { type Invite, linkOf } from "../shared/invite.ts";
  import { count, listed } from "../shared/words.ts";
  import type { ClassAccess } from "./class-access.svelte.ts";
  import type { Group } from "./groups.ts";
  import type { ListedPupil } from "./teacher-state.svelte.ts";

  type Props = { access: ClassAccess; pupils: readonly ListedPupil[]; groups: readonly Group[]; invite: Invite };
  let { access, pupils, groups, invite }: Props = $props();

  let chosen = $state("");
  let told = $state("");

  const guests = $derived(pupils.filter(({ person, isRemoved }) => person !== undefined && !isRemoved));
  const withSecret = $derived(pupils.filter(({ person }) => person === undefined).length);
  const person = $derived(guests.find(({ id }) => id === chosen)?.person);
  const names = $derived(listed(guests.filter((pupil) => pupil.person === person).map(({ name }) => name)));

  async function remove(): Promise<void> {
    const whom = names;
    await access.remove(person!);
    told = access.failure === undefined ? `Removed: ${whom}.` : `${whom} could not be removed. Try again.`;
    if (access.failure === undefined) chosen = "";
  }

  async function copy(): Promise<void> {
    told = await navigator.clipboard.writeText(linkOf({ ...invite, projected: false })).then(
      () => "Copied. This link gives full control of the class, so keep it from your students.",
      () => "The browser does not let this page copy.",
    );
  }
</script>

<section class="card stack" aria-labelledby="access-title">
  <h2 id="access-title">Access</h2>
  {#if withSecret > 0}
    <details class="card heed small" data-testid="teach-old-links">
      <summary>{count(withSecret, "student")} joined by an older link. Why does that matter?</summary>
      <p>That link contains the secret. Whoever has it can read and change everything, and cannot be removed.</p>
      <p>For private answers, start a new class, or restart the server once with <code>--new-secret</code>.</p>
    </details>
  {/if}
  <label>
    Remove a student
    <select bind:value={chosen} data-testid="teach-whom">
      <option value="">Choose a name</option>
      {#each groups as group (group.id)}
        <optgroup label={group.name}>
          {#each guests.filter((guest) => guest.group === group.id) as { id, name } (id)}
            <option value={id}>
              {name}
            </option>
          {/each}
        </optgroup>
      {/each}
    </select>
  </label>
  {#if person !== undefined}
    <p class="small breaks">
      The browser used by <bdi>{names}</bdi> can never join this class again. The answers stay.
      {#if !access.link.isEnded}Also close the class to newcomers, or the student can return in another browser.{/if}
    </p>
    <div>
      <button class="danger" data-testid="teach-remove" disabled={access.isBusy} onclick={remove}>
        Remove permanently
      </button>
    </div>
  {/if}
  {#if isSecureContext}
    <p class="small soft">This page’s address works only in this browser. Another browser needs the teacher’s link.</p>
    <div><button data-testid="teach-copy" onclick={copy}>Copy the teacher’s link</button></div>
  {/if}
  <p class="small optional breaks" role="status">{told}</p>
</section>
