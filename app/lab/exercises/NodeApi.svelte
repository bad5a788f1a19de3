<!-- What a student's node defines, and what it can call. -->
<script lang="ts">
  import type { Problem } from "./nodes/problem.ts";

  let { problem }: { problem: Problem } = $props();

  const API = $derived([
    ["onRequest(request)", "A client asks this node. Every solution defines this handler."],
    ["onMessage(from, message)", "A message has arrived."],
    ["onTimer(name)", "A timer has run out."],
    ["onStart()", "The node starts, or restarts after a crash."],
    ["me, nodes, peers", "The names of this node, of all nodes, and of the others."],
    ["send(to, message)", "Sends any JSON. It may be lost, delayed or duplicated."],
    ["reply(request, result)", "Answers a client, once. The request’s id will do too."],
    ["setTimer(name, ms), clearTimer(name)", "A timer fires once, and replaces one of the same name."],
    ["disk.get(key), .set(key, value), .delete(key), .keys()", "Only the disk survives a crash."],
    ...Object.entries(problem.functions ?? {}).map(([name, { signature, says }]) => [name + signature, says]),
    ["console.log(…)", "Appears at its step of a history."],
  ]);
</script>

<details open>
  <summary>The node’s API</summary>
  <dl class="small">
    {#each API as [code, says] (code)}
      <div>
        <dt><code>{code}</code></dt>
        <dd class="soft">{says}</dd>
      </div>
    {/each}
  </dl>
</details>

<style>
  div {
    display: grid;
    grid-template-columns: minmax(0, 4fr) minmax(0, 5fr);
    gap: var(--gap-s);
    padding: 0.2rem 0;
    border-top: 1px solid var(--line);
    line-height: 1.3;
  }
</style>
