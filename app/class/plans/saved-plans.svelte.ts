/** The teacher's own plans. They belong to the browser and not to a class, so every class can use them. */

import { generateLetters } from "../../shared/invite.ts";
import { KeptMap } from "../../shared/kept-map.ts";
import type { Plan } from "./plan.ts";

const kept = new KeptMap<Plan>("tabring-plans", "plans");

export class SavedPlans {
  /** By id. */
  all: ReadonlyMap<string, Plan> = $state.raw(new Map());
  /** The browser has refused the last change, which then lasts only as long as this page. */
  isUnsaved = $state(false);
  #changes = 0;

  /** Takes over what other tabs have saved. */
  async load(): Promise<void> {
    const before = this.#changes;
    const all = await kept.all();
    if (before === this.#changes && !this.isUnsaved) this.all = new Map(all);
  }

  /** Returns the id under which the plan is saved. A plan that is already here is not saved twice. */
  async add(plan: Plan): Promise<string> {
    await this.load();
    const id = [...this.all].find(([, known]) => isSame(known, plan))?.[0] ?? newPlanId();
    await this.save(id, plan);
    return id;
  }

  async save(id: string, plan: Plan): Promise<void> {
    const change = ++this.#changes;
    this.all = new Map([...this.all, [id, plan]]);
    await kept.keep(id, plan);
    const stored = new Map(await kept.all());
    if (change === this.#changes) this.isUnsaved = !isSame(stored.get(id), plan);
  }

  async delete(id: string): Promise<void> {
    this.#changes++;
    this.all = new Map([...this.all].filter(([each]) => each !== id));
    await kept.forget(id);
  }
}

export const newPlanId = (): string => `own-${generateLetters(10)}`;

const isSame = (a: Plan | undefined, b: Plan): boolean => JSON.stringify(a) === JSON.stringify(b);
