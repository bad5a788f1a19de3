<!-- What the projector shows while students take the tour on their own devices. -->
<section class="card stack" aria-label="The task">
  <p class="lead-in">Take the tour on your own device. Afterwards, you should be able to answer:</p>
  <ul class="snug">
    <li>Which nodes keep the copies of a cart?</li>
    <li>How many of them must confirm a write?</li>
    <li>What happens to a write while one of them is down?</li>
  </ul>
</section>

<style>
  section {
    padding: 1.5em;
    font-size: 1.35em;
  }
  .lead-in {
    font-weight: 600;
  }
  ul {
    padding-left: 1.2em;
    list-style: disc;
  }
</style>
