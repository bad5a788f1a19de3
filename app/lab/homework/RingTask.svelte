<!-- An assignment or a "Break it" task in a homework: the lab with the student's own cluster, or their saved run. -->
<script lang="ts">
  import { untrack } from "svelte";
  import { decodeRun } from "../model/time/run-link.ts";
  import { assignmentNamed } from "../assignments/index.ts";
  import Bench from "../bench/Bench.svelte";
  import type { Student } from "./hand-in.ts";
  import { type Homework, seedOf } from "./homework.ts";
  import RingTaskCard from "./RingTaskCard.svelte";
  import { Drafts } from "./saved.svelte.ts";

  const props: { homework: Homework; student: Student; task: string } = $props();
  const { homework, student, task } = untrack(() => props);

  const assignment = assignmentNamed(task)!;
  const seed = seedOf(homework, student.number);
  const posed = assignment.pose(seed);
  const answer = new Drafts(homework, student).get(task)?.answer;
  const start =
    answer !== undefined && "run" in answer
      ? {
          readRun: () => decodeRun(answer.run),
          firstKey: posed.key,
          resumes: posed,
          heading: assignment.title,
        }
      : { exercise: { assignment, seed, posed } };
</script>

<Bench {...start}>
  {#snippet card(session)}<RingTaskCard {session} {posed} {homework} {student} {task} />{/snippet}
</Bench>
