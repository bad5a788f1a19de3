<!-- Routes to the homework page that the URL names. `rest` is the part of the fragment after "#/lab/homework". -->
<script lang="ts">
  import { untrack } from "svelte";
  import Loaded from "../../components/Loaded.svelte";
  import { unitNamed } from "../course/units.ts";
  import { decodeHomework, fragmentOfPage, lockOf } from "./homework.ts";
  import HomeworkList from "./HomeworkList.svelte";
  import Page from "./Page.svelte";
  import { isUnsaved, loaded, markingKeyOf, saveOwnHomework } from "./saved.svelte.ts";
  import StudentPages from "./StudentPages.svelte";

  let { rest }: { rest: string } = $props();

  const marking = () => import("./MarkingPage.svelte");
  const replay = () => import("./HandedInRun.svelte");
  const failed = "A part of the homework could not be loaded.";

  const [path, query] = untrack(() => rest).split("?");
  const fields = new URLSearchParams(query);
  const decoded = decodeHomework(fields.get("set") ?? "");
  const homework = "problem" in decoded ? undefined : decoded;
  const unit = unitNamed(fields.get("unit") ?? "");

  let isReady = $state(false);
  let markingKey = $state<string>();

  async function open(): Promise<void> {
    await loaded;
    if (path === "/mark" && homework !== undefined) {
      const linkedKey = /^\w+/.exec(fields.get("key") ?? "")?.[0];
      markingKey = [linkedKey, markingKeyOf(homework)].find((key) => key && lockOf(key) === homework.lock);
      if (markingKey !== undefined && linkedKey !== undefined) {
        await saveOwnHomework(homework, markingKey);
        // The stored key leaves the address bar, so that it is not projected or sent to students by mistake.
        if (!isUnsaved()) return location.replace(fragmentOfPage("/mark", homework));
      }
    }
    isReady = true;
  }
  void open();
</script>

{#if !isReady}
  <p class="article" role="status">Opening the homework…</p>
{:else if path === "" || path === "/"}
  <HomeworkList template={homework ?? (unit && { title: unit.title, tasks: [...unit.homework] })} />
{:else if path === "/run"}
  <Loaded code={replay()} props={{ fields }} waiting="Replaying the run…" {failed} />
{:else if "problem" in decoded}
  <Page title="This homework cannot be opened">
    <p class="card fault" role="alert">{decoded.problem} Your saved work is safe.</p>
  </Page>
{:else if path !== "/mark"}
  <StudentPages homework={decoded} task={fields.get("task") ?? undefined} />
{:else if markingKey === undefined}
  <Page title="This page needs the marking link">
    <p class="card heed" role="alert">
      This browser does not have the key to mark “{decoded.title}”. The whole marking link is on the homework’s page in
      the browser where it was created.
    </p>
    <p><a class="button" href={fragmentOfPage("/do", decoded)}>Do this homework as a student</a></p>
  </Page>
{:else}
  <Loaded code={marking()} props={{ homework: decoded, markingKey }} waiting="Opening the hand-ins…" {failed} />
{/if}
