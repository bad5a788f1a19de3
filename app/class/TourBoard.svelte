<!-- What the projector shows while students take the tour on their own devices. -->
<script lang="ts">
  import WallText from "./WallText.svelte";
</script>

<WallText label="The task" scaleMax={2}>
  <p><strong>Take the tour on your own device. Afterwards, you should be able to answer:</strong></p>
  <ul>
    <li>Which nodes keep the copies of a cart?</li>
    <li>How many of them must confirm a write?</li>
    <li>What happens to a write while one of them is down?</li>
  </ul>
</WallText>

<style>
  ul {
    padding-left: 1.2em;
    line-height: 1.6;
    list-style: disc;
  }
</style>
