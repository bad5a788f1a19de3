<!-- A link as a QR code, with the link as text below it. -->
<script lang="ts">
  import { generate } from "lean-qr";
  import { QUIET, qrPath } from "./qr-path.ts";

  let { text, label }: { text: string; label: string } = $props();

  const code = $derived(generate(text));
  const side = $derived(code.size + 2 * QUIET);
</script>

<figure class="snug">
  <svg viewBox="0 0 {side} {side}" role="img" aria-label="{label}, as a QR code" data-testid="qr" data-size={code.size}>
    <!-- Dark on light in both themes, because many cameras cannot read inverted codes. -->
    <rect width={side} height={side} fill="#fff" />
    <path d={qrPath({ size: code.size, get: (x, y) => code.get(x, y) })} fill="#000" shape-rendering="crispEdges" />
  </svg>
  <figcaption class="small breaks">
    <a href={text} target="_blank" rel="noopener" data-testid="qr-link">{text}</a>
  </figcaption>
</figure>

<style>
  svg {
    display: block;
    width: min(100%, var(--code, 22rem));
    border-radius: var(--round);
  }
</style>
