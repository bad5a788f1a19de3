<!-- A link to a part of the page, visible only while it has the keyboard focus. -->
<script lang="ts">
  import { goTo } from "./focus.ts";

  let { to, text }: { to: string; text: string } = $props();

  /** The URL's fragment holds the invite, so the browser must not follow the link itself. */
  function skip(event: MouseEvent): void {
    event.preventDefault();
    goTo(to);
  }
</script>

<a class="button" href="#{to}" onclick={skip}>{text}</a>

<style>
  a {
    position: fixed;
    top: var(--gap-s);
    left: var(--gap-s);
    z-index: 4;
  }
  a:not(:focus) {
    transform: translateY(-200%);
  }
</style>
