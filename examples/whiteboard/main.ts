import { openStore, parseInvite } from "tabring";
import { newKey, showFooter } from "../page.ts";

interface Stroke {
  colour: string;
  points: [x: number, y: number][];
}

const store = await openStore(parseInvite(location.href) ?? { cluster: "whiteboard" });
const strokes = store.bucket<Stroke>("strokes"); // One key for each stroke, so that two people never conflict.
const saved = strokes.live();
const drawing = new Map<number, Stroke>(); // One for each finger.
const canvas = document.querySelector("canvas")!;
const pen = canvas.getContext("2d")!;

function draw(): void {
  pen.clearRect(0, 0, canvas.width, canvas.height);
  for (const { colour, points } of [...saved.current.map(({ value }) => value), ...drawing.values()]) {
    Object.assign(pen, { strokeStyle: colour, lineWidth: 10, lineCap: "round", lineJoin: "round" });
    pen.stroke(new Path2D(`M${points.join(" ")}`));
  }
}

/** Returns the pointer's position in canvas pixels, which are the same on every screen. */
function pointOf({ offsetX, offsetY }: PointerEvent): [number, number] {
  const scale = canvas.width / canvas.clientWidth;
  return [(offsetX * scale) | 0, (offsetY * scale) | 0];
}

canvas.onpointerdown = (event) => {
  if (event.button !== 0) return;
  const [x, y] = pointOf(event);
  canvas.setPointerCapture(event.pointerId);
  // Two points, so that a tap leaves a dot.
  drawing.set(event.pointerId, {
    colour: document.querySelector("input")!.value,
    points: [[x - 1, y], pointOf(event)],
  });
};
canvas.onpointermove = (event) => {
  if (drawing.get(event.pointerId)?.points.push(pointOf(event))) draw();
};
canvas.onpointerup = canvas.onpointercancel = ({ pointerId }) => {
  const stroke = drawing.get(pointerId);
  drawing.delete(pointerId);
  if (stroke) void strokes.put(newKey(), stroke);
};
document.querySelector("button")!.onclick = async () => {
  const keys = saved.current.map(({ key }) => key);
  if (confirm("Erase the drawing for everybody?")) await Promise.all(keys.map((key) => strokes.delete(key)));
};
saved.subscribe(draw);

showFooter(store);
