import { mount, unmount } from "svelte";
import { expect, onTestFinished, test } from "vitest";
import type { Size } from "../../cluster/cluster-layout.ts";
import type { FigureNode, Tag } from "../../cluster/cluster-picture.ts";
import ClusterFigure from "../../cluster/ClusterFigure.svelte";
import { LABEL_WIDTH, MARKED_BAND, SHOWN_MAX, ringLayout, slotsOf } from "./ring-layout.ts";

const TAGS: readonly Tag[] = [
  { kind: "sibling", words: "[A:12 B:1]" },
  { kind: "sibling", words: "[A:11 C:2]" },
  { kind: "hint", words: "hint for B, C" },
];

/** Draws `count` nodes, and returns a function that lists the labels that touch the ring or leave the figure. */
function drawRing(box: Size, count: number, tags: readonly Tag[]): () => string[] {
  const target = document.body.appendChild(document.createElement("div"));
  target.style.cssText = `--sans: sans-serif; width: ${box.width}px; --cluster-height: ${box.height}px`;
  const nodes = slotsOf(count).map((slot, i): FigureNode => {
    const labelSide = slot < 0.5 ? "right" : "left";
    return { id: String(i), letter: "A", name: "this tab", colour: "red", labelSide, tags };
  });
  const arrange = (measured: Size) => ringLayout(count, measured);
  const figure = mount(ClusterFigure, { target, props: { label: "", nodes, arrange, labelWidth: LABEL_WIDTH } });
  onTestFinished(() => unmount(figure).then(() => target.remove()));

  const { centre, radius, em, places } = ringLayout(count, box);
  return () => {
    const origin = target.getBoundingClientRect();
    const [x, y] = [origin.x + centre.x, origin.y + centre.y];
    return nodes.flatMap((_, i) => {
      const label = target.querySelectorAll(".labels")[i]?.getBoundingClientRect();
      const name = `node ${i + 1} of ${count} with ${tags.length} tags`;
      if (label === undefined) return `${name} is not drawn`;
      if (Math.abs(label.y + label.height / 2 - origin.y - places[i]!.y) > 1) return `${name} is not in its place`;
      if (label.left < origin.left || label.right > origin.right) return `${name} leaves the figure`;
      const distance = Math.hypot(
        Math.max(label.left - x, 0, x - label.right),
        Math.max(label.top - y, 0, y - label.bottom),
      );
      return distance < radius + MARKED_BAND * em ? `${name} touches the ring` : [];
    });
  };
}

test.each([
  { width: 375, height: 240 },
  { width: 686, height: 448 },
])("in a figure of $width by $height pixels, no node's labels overlap the ring", async (box) => {
  const counts = Array.from({ length: SHOWN_MAX }, (_, i) => i + 1);
  const rings = counts.flatMap((count) => [0, 1, 3].map((tags) => drawRing(box, count, TAGS.slice(0, tags))));
  await expect.poll(() => rings.flatMap((faults) => faults()), { timeout: 10_000 }).toEqual([]);
});
