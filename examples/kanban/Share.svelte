<script lang="ts">
  import { generate } from "lean-qr";
  import { type Store, inviteLink } from "tabring";

  const { store, name }: { store: Store; name: string } = $props();
  const link = $derived(inviteLink(store.invite, location.href).href);
  let dialog: HTMLDialogElement;
  let isCopied = $state(false);

  async function copy() {
    await navigator.clipboard.writeText(link);
    isCopied = true;
  }
</script>

<button class="primary" onclick={() => dialog.showModal()}>Share</button>
<dialog bind:this={dialog} aria-label="Share" onclose={() => (isCopied = false)}>
  <h2>Share “{name}”</h2>
  <p>Anyone who has this link can read, change and delete the board.</p>
  <div class="row">
    {#if isSecureContext}<button class="primary" onclick={copy}>{isCopied ? "Copied" : "Copy"}</button>{/if}
    <input aria-label="Link" readonly value={link} onclick={(event) => event.currentTarget.select()} />
  </div>
  {#if location.hostname === "localhost"}
    <p><small>This link works only on this computer. A private window acts as a second device.</small></p>
  {:else}
    <canvas
      aria-label="The link as a QR code"
      {@attach (canvas: HTMLCanvasElement) => generate(link).toCanvas(canvas)}
    ></canvas>
  {/if}
  <div class="row"><button onclick={() => dialog.close()}>Close</button></div>
</dialog>
