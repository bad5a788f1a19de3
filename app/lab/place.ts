/**
 * The lab's routes ("places") and their URL fragments: the tour, the free lab (with or without a run), the real tabs of
 * a cluster (or the cluster chooser), the course, a unit, a lesson, a worked history, an assignment, an exercise, the
 * replay of its counterexample, the homework pages, the class's shared ring, a teacher's question or plan, a seed, a
 * test's trace, and the paper's results.
 */

import { type SeedPlace, linkOfSeed, seedOfLink } from "../../src/sim/seed-link.ts";

export type LabPlace =
  | { readonly page: "tour" }
  /** `key` is the one that was selected when the run was shared. */
  | { readonly page: "free"; readonly run: string | undefined; readonly key?: string }
  | {
      readonly page: "tabs";
      readonly cluster: string | undefined;
      /** The key that is selected at first. */
      readonly key?: string;
    }
  | { readonly page: "trace" }
  | { readonly page: "lessons" }
  | { readonly page: "paper" }
  | ({ readonly page: "seed" } & SeedPlace)
  | { readonly page: "unit"; readonly id: string }
  | { readonly page: "lesson"; readonly id: string }
  /** `id` is that of the exercise that the history prepares. */
  | { readonly page: "worked"; readonly id: string }
  | { readonly page: "exercise"; readonly id: string; readonly seed: number }
  | { readonly page: "replay"; readonly text: string }
  /** `rest` is the remainder of the fragment, which the homework pages parse. */
  | { readonly page: "homework"; readonly rest: string }
  | { readonly page: "room" }
  /** A teacher's own question, which the class's record supplies. */
  | { readonly page: "question"; readonly id: string }
  | { readonly page: "plan"; readonly text: string }
  | {
      readonly page: "assignment";
      readonly id: string;
      readonly seed: number;
      /** Whether to show the answers of many seeds, for the teacher. */
      readonly answers: boolean;
    };

export const SEED_MAX = 9_999;
const HOMEWORK = "#/lab/homework";

/** The fragment starts with #. Undefined if it is not a place in the lab. */
export function labPlaceIn(given: string): LabPlace | undefined {
  // Mail programs wrap and quote long links. No link of the homework pages has spaces or ">" of its own.
  const unwrapped = given.replace(/[\s>]|%(0A|0D|09|20|3E|C2%A0)/gi, "");
  const whole = unwrapped.startsWith(HOMEWORK) ? unwrapped : given;
  // A link that ends a sentence takes its punctuation along. Only the key of real tabs can end that way itself.
  const fragment = whole.startsWith("#/lab/tabs/") ? whole : whole.replace(/[.,;:!?)\]]{1,5}$/, "");
  const [, path, query] = /^#\/lab(\/[^?]*)?(?:\?(.*))?$/.exec(fragment) ?? [];
  if (path === undefined && !/^#\/lab(\?|$)/.test(fragment)) return undefined;
  const fields = new URLSearchParams(query ?? "");
  const key = fields.get("key");
  if (path === undefined || path === "/" || path === "/free") {
    const run = fields.get("run") ?? undefined;
    return run === undefined && path !== "/free" ? { page: "tour" } : { page: "free", run, ...(run && key && { key }) };
  }
  if (path === "/trace") return { page: "trace" };
  if (path === "/lessons") return { page: "lessons" };
  if (path === "/tabs") return { page: "tabs", cluster: undefined };
  const [, cluster] = /^\/tabs\/([A-Za-z0-9_-]{1,64})$/.exec(path) ?? [];
  if (cluster !== undefined) return { page: "tabs", cluster, ...(key && { key }) };
  if (path === "/room") return { page: "room" };
  if (path === "/question") return { page: "question", id: fields.get("id") ?? "" };
  if (path === "/plan") return { page: "plan", text: fields.get("of") ?? "" };
  if (path === "/replay") return { page: "replay", text: fields.get("of") ?? "" };
  if (/^\/homework(\/|$)/.test(path)) return { page: "homework", rest: fragment.slice(HOMEWORK.length) };
  if (path === "/paper") return { page: "paper" };
  const seeded = seedOfLink(fragment);
  if (seeded !== undefined) return { page: "seed", ...seeded };
  const [, kind, task] = /^\/(assignment|exercise)\/([a-z-]+)$/.exec(path) ?? [];
  if (task !== undefined) {
    const seed = Number(fields.get("seed") ?? 1);
    if (!Number.isInteger(seed) || seed < 0 || seed > SEED_MAX) return undefined;
    if (kind === "exercise") return { page: "exercise", id: task, seed };
    return { page: "assignment", id: task, seed, answers: fields.has("answers") };
  }
  const [, page, id] = /^\/(unit|lesson|worked)\/([a-z-]+)$/.exec(path) ?? [];
  return id === undefined ? undefined : { page: page as "unit" | "lesson" | "worked", id };
}

/** Whether the page is in presentation mode: large type and little besides the ring, for a projector. */
export function isBig(fragment: string): boolean {
  return new URLSearchParams(fragment.split("?")[1] ?? "").has("big");
}

/** The URL fragment of the same place with presentation mode on or off. */
export function fragmentBig(fragment: string, big: boolean): string {
  const [path = "", query] = fragment.split("?");
  const fields = (query ?? "").split("&").filter((field) => field !== "" && field !== "big");
  if (big) fields.push("big");
  return fields.length === 0 ? path : `${path}?${fields.join("&")}`;
}

export function fragmentOfPlace(place: LabPlace): string {
  if (place.page === "tour") return "#/lab";
  if (place.page === "trace") return "#/lab/trace";
  if (place.page === "lessons") return "#/lab/lessons";
  if (place.page === "tabs") {
    if (place.cluster === undefined) return "#/lab/tabs";
    return `#/lab/tabs/${place.cluster}${place.key === undefined ? "" : `?key=${encodeURIComponent(place.key)}`}`;
  }
  if (place.page === "room") return "#/lab/room";
  if (place.page === "question") return `#/lab/question?id=${place.id}`;
  if (place.page === "plan") return `#/lab/plan?of=${place.text}`;
  if (place.page === "replay") return `#/lab/replay?of=${place.text}`;
  if (place.page === "homework") return `${HOMEWORK}${place.rest}`;
  if (place.page === "exercise") return `#/lab/exercise/${place.id}?seed=${place.seed}`;
  if (place.page === "paper") return "#/lab/paper";
  if (place.page === "seed") return linkOfSeed(place);
  if (place.page === "unit" || place.page === "lesson" || place.page === "worked")
    return `#/lab/${place.page}/${place.id}`;
  if (place.page === "assignment")
    return `#/lab/assignment/${place.id}?seed=${place.seed}${place.answers ? "&answers" : ""}`;
  if (place.run === undefined) return "#/lab/free";
  return `#/lab?${place.key === undefined ? "" : `key=${encodeURIComponent(place.key)}&`}run=${place.run}`;
}
