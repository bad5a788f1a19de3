<!-- Shows bytes with every field framed and numbered, and a table that explains each field. -->
<script lang="ts">
  import type { Field } from "../../../src/lab/views/byte-fields.ts";
  import Table from "../../components/Table.svelte";

  interface Props {
    bytes: Uint8Array;
    fields: readonly Field[];
    label: string;
    /** Adds the name of the node to a value that identifies a node or an actor; returns other values unchanged. */
    nameOf: (value: string) => string;
  }
  let { bytes, fields, label, nameOf }: Props = $props();

  /** The maximum number of fields to show. The page reports how many were omitted. */
  const FIELDS_SHOWN = 240;
  const BYTES_SHOWN = 32;
  const TINTS = 4;

  const shown = $derived(fields.slice(0, FIELDS_SHOWN));

  function hexOf({ start, length }: Field): string {
    const some = Array.from(bytes.subarray(start, start + Math.min(length, BYTES_SHOWN)), (byte) =>
      byte.toString(16).padStart(2, "0"),
    );
    return some.join(" ") + (length > BYTES_SHOWN ? ` … ${length - BYTES_SHOWN} more` : "");
  }
</script>

<p class="dump" aria-hidden="true" data-testid="lab-dump">
  {#each shown as field, i (field.start)}<span
      class="field tint{i % TINTS}"
      data-start={field.start}
      data-hex={hexOf(field)}
    >
      <sup>{i + 1}</sup><code>{hexOf(field)}</code>
    </span>{/each}
</p>
<Table
  {label}
  caption="{label}: {bytes.length} bytes, {fields.length} fields"
  columns={["No.", "At", "Bytes", "Field", "Says"]}
  class="field-table"
  data-testid="lab-fields"
  data-bytes={bytes.length}
>
  {#each shown as field, i (field.start)}
    <tr data-start={field.start} data-length={field.length}>
      <td class="numbers"><span class="mark tint{i % TINTS}">{i + 1}</span></td>
      <td class="numbers">{field.start}</td>
      <td class="numbers">{field.length}</td>
      <th scope="row">
        {#if field.within.length > 0}<span class="soft small">{field.within.join(" › ")} › </span>{/if}{field.name}
      </th>
      <td class="value">{nameOf(field.value)}</td>
    </tr>
  {/each}
</Table>
{#if fields.length > FIELDS_SHOWN}
  <p class="small soft">The first {FIELDS_SHOWN} of {fields.length} fields are shown.</p>
{/if}

<style>
  .dump {
    display: flex;
    flex-wrap: wrap;
    gap: 0.25rem;
    overflow-wrap: anywhere;
  }
  .field {
    padding: 0.1rem 0.25rem;
    border: 1px solid var(--line);
    border-width: 0 2px;
    border-radius: 0.3rem;
  }
  sup {
    margin-right: 0.2rem;
    font-size: 0.65rem;
    font-weight: 700;
  }
  .mark {
    padding: 0 0.35rem;
    border-radius: 0.3rem;
    font-weight: 700;
  }
  .tint0 {
    background: color-mix(in srgb, var(--act) 14%, var(--card));
    border-color: var(--act);
  }
  .tint1 {
    background: var(--heed-paper);
    border-color: var(--heed);
  }
  .tint2 {
    background: color-mix(in srgb, var(--soft) 14%, var(--card));
    border-color: var(--soft);
  }
  .tint3 {
    background: var(--fault-paper);
    border-color: var(--fault);
  }
  :global(.field-table th) {
    font-weight: 500;
  }
  .value {
    max-width: 18rem;
    overflow-wrap: anywhere;
  }
</style>
