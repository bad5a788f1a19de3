<!-- Routes to the homework page that the URL names. -->
<script lang="ts">
  let { rest }: { rest: string } = $props();
</script>

<main>{rest}</main>
