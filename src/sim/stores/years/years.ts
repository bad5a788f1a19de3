/**
 * Runs an application for years, and compares its sizes in the third month with those of the last third of the run.
 * A month is the server's `forgetAfterMs`.
 *
 * Each day has the server's job, a regular guest, a new guest or light client, and the devices that return. Member tabs
 * come from a fixed set of browsers. Visits and the script's runs get every timer; the time between them is skipped.
 */

import { Prng } from "../../../base/prng.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { withSeededGlobals } from "../application/virtual-time.ts";
import { DAY_MS, type Device, Site, SkippingClock } from "./site.ts";
import { BOUNDED, Sizes } from "./sizes.ts";
import { type Backlog, ENDINGS, VISITOR, Visits } from "./visits.ts";

const GROWTH_MAX = 1.2;
const MONTH_DAYS = 30;
const ABSENCES_DAYS = [1, 2, 7, 20, 29, 31, 33, 60, 100, 200, 400];
const MEMBERS = 12;

export interface YearsOptions {
  readonly days: number;
  readonly scriptPeriodMs: Millis;
  readonly seed: number;
  /** Replaces the server's default of 30 days, and scales the absences with it. */
  readonly monthDays?: number | undefined;
  /** If false, the server never forgets. */
  readonly forgets: boolean;
  readonly onLine?: ((line: string) => void) | undefined;
  readonly onMonth?: (day: number, sizes: Sizes) => void;
}

export interface YearsReport {
  /** `late` is the highest monthly mean in the last third of the run. */
  readonly sizes: readonly { readonly name: string; readonly early: number; readonly late: number }[];
  /** The names of the sizes that have grown too much. */
  readonly grown: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
}

interface Return {
  readonly device: Device;
  readonly day: number;
  readonly leftOn: number;
  readonly backlog: Backlog | undefined;
}

/** Rejects if a write is lost or a deleted value returns. */
export function runYears(options: YearsOptions): Promise<YearsReport> {
  const [prng, clock] = [Prng.fromNumber(options.seed), new SkippingClock()];
  return withSeededGlobals(clock, prng.fork(), () => new Years(options, clock, prng).run());
}

class Years {
  readonly #options: YearsOptions;
  readonly #monthDays: number;
  readonly #prng: Prng;
  readonly #site: Site;
  readonly #visits: Visits;
  readonly #months: Sizes[] = [];
  readonly #counts: Record<string, number> = {};
  #returns: Return[] = [];
  #day = 0;

  constructor(options: YearsOptions, clock: SkippingClock, prng: Prng) {
    const { monthDays, forgets } = options;
    this.#options = options;
    this.#monthDays = monthDays ?? MONTH_DAYS;
    this.#prng = prng;
    this.#site = new Site(clock, prng.fork(), forgets ? monthDays && monthDays * DAY_MS : Infinity);
    this.#visits = new Visits(this.#site, prng.fork(), (line) => options.onLine?.(`day ${this.#day + 1}: ${line}`));
  }

  async run(): Promise<YearsReport> {
    const [site, { days, scriptPeriodMs, onMonth }] = [this.#site, this.#options];
    await site.start();
    await site.wait(site.server.setRole("visitor", VISITOR), "setRole");
    const regular = site.newDevice("guest");
    for (let n = 0; n < Math.min(MEMBERS, this.#monthDays); n++)
      this.#returns.push({ device: site.newDevice("member"), day: n, leftOn: n, backlog: undefined });
    for (; this.#day < days; this.#day++) {
      const sizes = (this.#months[Math.floor(this.#day / this.#monthDays)] ??= new Sizes());
      await this.#runDay(regular, sizes).catch((error: unknown) => {
        throw new Error(`day ${this.#day + 1}: ${(error as Error).message}`, { cause: error });
      });
      for (let ms = scriptPeriodMs; ms <= DAY_MS; ms += scriptPeriodMs) {
        await site.clock.skipTo(this.#day * DAY_MS + ms);
        await site.wait(this.#visits.runScript(), "the script");
        this.#count("runs of the script");
      }
      await site.clock.skipTo((this.#day + 1) * DAY_MS);
      if ((this.#day + 1) % this.#monthDays === 0) onMonth?.(this.#day + 1, sizes);
    }
    await site.wait(this.#visits.runDailyJob(), "the daily job");
    await site.wait(site.server.close(), "the server's close");
    return this.#report();
  }

  async #runDay(regular: Device, sizes: Sizes): Promise<void> {
    const [site, visits, day] = [this.#site, this.#visits, this.#day];
    await site.wait(visits.runDailyJob(), "the daily job");
    sizes.addDisk(site.disk);
    await this.#visit(regular, undefined, 0);
    sizes.addCache(regular.database.values);
    const newcomer = site.newDevice(day % 3 === 2 ? "light" : "guest");
    sizes.add("new device's download", await this.#visit(newcomer, undefined, this.#absenceDays()));
    for (const { device, leftOn, backlog } of this.#returns.filter((each) => each.day === day)) {
      await this.#visit(device, backlog, device.kind === "member" ? this.#absenceDays() : 0);
      if (backlog === undefined) continue;
      this.#count(`returns of a ${device.kind} ${day - leftOn > this.#monthDays ? "after" : "within"} a month`);
      this.#counts["longest absence in days"] = Math.max(this.#counts["longest absence in days"] ?? 0, day - leftOn);
    }
    this.#returns = this.#returns.filter((each) => each.day > day);
  }

  /** Returns the bytes that the page has downloaded to read everything. */
  #visit(device: Device, backlog: Backlog | undefined, returnsInDays: number): Promise<number> {
    const [visits, leftOn] = [this.#visits, this.#day];
    const ending = returnsInDays === 0 ? "clean" : this.#prng.pick(ENDINGS)!;
    const visit = async (): Promise<number> => {
      const page = await visits.arrive(device, backlog);
      const downloaded = page.downloaded();
      // A steady load keeps the months comparable, so a device that happens to return only reads.
      if (backlog === undefined) await visits.write(page.store);
      const left = await visits.leave(device, page, ending);
      if (returnsInDays > 0) this.#returns.push({ device, day: leftOn + returnsInDays, leftOn, backlog: left });
      return downloaded;
    };
    this.#count("visits");
    return this.#site.wait(visit(), `the visit of ${device.name}`);
  }

  #absenceDays(): number {
    return Math.ceil((this.#prng.pick(ABSENCES_DAYS)! * this.#monthDays) / MONTH_DAYS);
  }

  #count(what: string): void {
    this.#counts[what] = (this.#counts[what] ?? 0) + 1;
  }

  #report(): YearsReport {
    const months = this.#months.slice(0, Math.floor(this.#options.days / this.#monthDays));
    const last = months.slice(Math.floor((2 * months.length) / 3));
    const sizes = [...new Set(months.flatMap(({ names }) => names))].map((name) => ({
      name,
      early: months[2]!.mean(name),
      late: Math.max(...last.map((month) => month.mean(name))),
    }));
    const grown = BOUNDED.filter((name) => sizes.some((one) => one.name === name && one.late > GROWTH_MAX * one.early));
    return { sizes, grown, counts: { ...this.#counts, "writes refused or set aside": this.#visits.declined } };
  }
}
