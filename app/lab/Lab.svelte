<!-- Routes to the lab page that the URL names. All pages except the tour are loaded lazily. -->
<script lang="ts">
  import Tour from "./tour/Tour.svelte";
  import { type LabPlace, fragmentOfPlace } from "./place.ts";
  import Loaded from "../components/Loaded.svelte";

  let { place }: { place: LabPlace } = $props();

  const free = () => import("./bench/Bench.svelte");
  const linked = () => import("./bench/LinkedBench.svelte");
  const chooser = () => import("./tabs/TabsChooser.svelte");
  const tabs = () => import("./tabs/TabsBench.svelte");
  const trace = () => import("./traces/TracePage.svelte");
  const seeds = () => import("./seeds/SeedBench.svelte");
  const paperPage = () => import("./paper/PaperResults.svelte");
  const learning = () => import("./LearnPages.svelte");
  const worked = () => import("./course/worked/WorkedPage.svelte");
  const exercise = () => import("./exercises/ExercisePage.svelte");
  const replay = () => import("./exercises/ReplayPage.svelte");
  const homework = () => import("./homework/HomeworkPages.svelte");
  const room = () => import("../class/room/RoomPage.svelte");
  const question = () => import("../class/QuestionPage.svelte");
  const plan = () => import("../class/plans/PlanPage.svelte");
  const failed = "A part of the lab could not be loaded.";
</script>

{#if place.page === "tour"}
  <Tour />
{:else if place.page === "free" && place.run !== undefined}
  <Loaded code={linked()} props={{ text: place.run, key: place.key }} waiting="Opening the lab…" {failed} />
{:else if place.page === "free"}
  <Loaded code={free()} props={{ keepsRun: true }} waiting="Opening the lab…" {failed} />
{:else if place.page === "tabs" && place.cluster === undefined}
  <Loaded code={chooser()} props={{}} {failed} />
{:else if place.page === "tabs" && place.cluster !== undefined}
  <Loaded code={tabs()} props={{ cluster: place.cluster, key: place.key }} {failed} />
{:else if place.page === "trace"}
  <Loaded code={trace()} props={{}} waiting="Opening the lab…" {failed} />
{:else if place.page === "seed"}
  {const waiting = $derived("Simulating up to the moment that you chose…")}
  <Loaded code={seeds()} props={{ place }} {waiting} {failed} />
{:else if place.page === "paper"}
  <Loaded code={paperPage()} props={{}} waiting="Opening the paper’s results…" {failed} />
{:else if place.page === "worked"}
  <Loaded code={worked()} props={{ id: place.id }} waiting="Opening the history…" {failed} />
{:else if place.page === "exercise"}
  <Loaded code={exercise()} props={{ place }} waiting="Opening the exercise…" {failed} />
{:else if place.page === "replay"}
  <Loaded code={replay()} props={{ text: place.text }} waiting="Opening the lab…" {failed} />
{:else if place.page === "homework"}
  <Loaded code={homework()} props={{ rest: place.rest }} waiting="Opening the homework…" {failed} />
{:else if place.page === "question"}
  <Loaded code={question()} props={{ place: fragmentOfPlace(place) }} waiting="Opening the question…" {failed} />
{:else if place.page === "plan"}
  <Loaded code={plan()} props={{ text: place.text }} waiting="Opening the plan…" {failed} />
{:else if place.page === "room"}
  <Loaded code={room()} props={{}} waiting="Opening the ring…" {failed} />
{:else if place.page === "lessons" || place.page === "unit" || place.page === "lesson" || place.page === "assignment"}
  <Loaded code={learning()} props={{ place }} waiting="Opening the lessons…" {failed} />
{/if}
