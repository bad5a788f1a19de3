/** Trials of the `tabring` command, against a keeping server that has the cards. */

import { deepStrictEqual } from "node:assert/strict";
import { join } from "node:path";
import { medians } from "../figures.ts";
import { type Card, cardOf, cardsOf, entriesOf, idOf, times, writeCards } from "./inputs.ts";
import { runNode } from "./node-process.ts";
import { startTabring } from "./servers.ts";
import type { Rig, Sample, Trial } from "./trial.ts";

/** A process starts in a fraction of a second, so a single run would be mostly noise. */
const RUNS = 3;

async function medianOf(run: () => Promise<Sample>): Promise<Sample> {
  const samples: Sample[] = [];
  while (samples.length < RUNS) samples.push(await run().then(({ ms, bytes }) => ({ ms, bytes })));
  return medians(samples);
}

async function filled(rig: Rig, size: number) {
  const { server, dataFolder } = await startTabring(rig, { capacity: 1 });
  await server.store.ready();
  const cards = server.store.bucket<Card>("cards");
  await writeCards(size, (some) => cards.putMany(entriesOf(some)));
  const main = join(rig.checkout, "dist/signaling/main.js");
  return {
    cards,
    archive: join(await rig.scope.folder("archive"), "cards.tabring"),
    tabring: (...args: string[]) => runNode(rig, [main, ...args, "--data", dataFolder]),
  };
}

/** Throws unless the command has printed these cards, one on each line. */
function printing(cards: readonly Card[], run: Sample & { readonly output: string }): Sample {
  const lines = run.output.trimEnd().split("\n");
  const printed = lines.map((line): unknown => JSON.parse(line.slice(line.indexOf("\t") + 1)));
  deepStrictEqual(printed, cards, "The command printed a wrong result.");
  return run;
}

export const emptyNode: Trial = (rig) => medianOf(() => runNode(rig, ["-e", "0"]));

export const get: Trial = async (rig, size) => {
  const { tabring } = await filled(rig, size);
  return medianOf(async () => printing([cardOf(7)], await tabring("get", `cards/${idOf(7)}`)));
};

export const list: Trial = async (rig, size) => {
  const { tabring } = await filled(rig, size);
  return printing(cardsOf(size), await tabring("list", "cards"));
};

export const exportAndRestore: Trial = async (rig, size) => {
  const { tabring, cards, archive } = await filled(rig, size);
  const exported = await tabring("export", archive);
  await cards.deleteMany(times(size, idOf));
  const restored = await tabring("restore", archive);
  const values = (await cards.list()).map(({ value }) => value);
  deepStrictEqual(values, cardsOf(size), "The restore did not bring back all cards.");
  return { ms: exported.ms + restored.ms, bytes: Math.max(exported.bytes, restored.bytes) };
};
