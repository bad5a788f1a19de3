<!-- A book cover, coloured by shelf. Hidden from screen readers, because the title and author appear next to it. -->
<script lang="ts">
  let { title, author, cloth }: { title: string; author: string; cloth: number } = $props();

  const CLOTHS = ["#7b3a2c", "#34486b", "#5a4a1f", "#8a5a20", "#6a3557", "#3d4a3a", "#1f5c62", "#594238"];
</script>

<div class="cover" style:--cloth={CLOTHS[cloth % CLOTHS.length]} aria-hidden="true">
  <span class={["title", { long: title.length > 30 }]}>{title}</span>
  <span class="author">{author}</span>
</div>

<style>
  .cover {
    display: flex;
    flex-direction: column;
    justify-content: space-between;
    aspect-ratio: 3 / 4;
    padding: 9% 9% 8% 15%;
    border-radius: 2px 5px 5px 2px;
    background:
      linear-gradient(90deg, rgb(0 0 0 / 28%) 0 5%, rgb(255 255 255 / 14%) 6% 7%, transparent 9%),
      linear-gradient(160deg, rgb(255 255 255 / 12%), rgb(0 0 0 / 12%)), var(--cloth);
    color: #fdf6e6;
    font-family: var(--serif);
    line-height: 1.15;
    box-shadow: 0 2px 5px rgb(0 0 0 / 22%);
    overflow: hidden;
    font-size: var(--cover-text, 0.9375rem);
  }
  .title {
    padding-top: 0.5em;
    border-top: 1px solid rgb(253 246 230 / 55%);
    display: -webkit-box;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 5;
    line-clamp: 5;
    overflow: hidden;
  }
  .title.long {
    font-size: 0.8em;
  }
  .author {
    font-size: 0.75em;
    font-style: italic;
    opacity: 0.9;
  }
</style>
