<!-- The two ways into a class, for the projector: the QR code for phones, and the short code for laptops. -->
<script lang="ts">
  import QrCode from "../components/QrCode.svelte";

  interface Props {
    /** The guest link, if other devices can open it. */
    link: string | undefined;
    address: string;
    code: string | undefined;
  }
  let { link, address, code }: Props = $props();
</script>

<div class="ways">
  {#if link !== undefined}<QrCode text={link} label="The link for your class" />{/if}
  {#if code !== undefined}
    <p class="tight">
      <span class="soft">{link === undefined ? "Open" : "Scan the code, or open"}</span>
      <strong class="address breaks" data-testid="teach-address">{address.replace(/\/join$/, "")}<wbr />/join</strong>
      <span class="soft">and type</span>
      <strong class="code" data-testid="teach-code">{code}</strong>
    </p>
  {/if}
</div>

<style>
  .ways {
    display: flex;
    flex-wrap: wrap;
    gap: var(--gap) 1.5em;
    align-items: center;
    container-type: inline-size;
  }
  .ways :global(figure) {
    grid-template-columns: minmax(0, 1fr);
    width: min(100%, var(--code));
  }
  .ways :global(figcaption) {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  p {
    flex: 1 1 16rem;
    font-size: max(1rem, 2cqi);
  }
  .address {
    font-size: 1.3em;
    line-height: 1.2;
  }
  .code {
    font:
      700 max(2.5rem, 7.5cqi) / 1.1 ui-monospace,
      "DejaVu Sans Mono",
      monospace;
    white-space: nowrap;
  }
</style>
