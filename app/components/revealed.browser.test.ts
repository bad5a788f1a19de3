import { expect, onTestFinished, test, vi } from "vitest";
import { revealed } from "./revealed.ts";

/** A box that scrolls, with a focused control at its top and a part far below. Calls `revealed` for the part. */
function revealBelow(control: "input" | "button", motion: "reduce" | "no-preference", height = 50) {
  vi.stubGlobal("matchMedia", (query: string) => ({ matches: query.includes(`motion: ${motion})`) }));
  const box = document.body.appendChild(document.createElement("div"));
  onTestFinished(() => box.remove());
  box.style.cssText = "height: 100px; overflow: auto";
  const focused = box.appendChild(document.createElement(control));
  const part = box.appendChild(document.createElement("div"));
  part.style.cssText = `height: ${height}px; margin-block: 500px`;
  focused.focus();
  revealed(part);
  const isInView = () => part.getBoundingClientRect().bottom <= box.getBoundingClientRect().bottom + 1;
  return { focused, isInView, box, part };
}

test("a part scrolls into view gradually, and the focus stays where it was", async () => {
  const { focused, isInView } = revealBelow("button", "no-preference");
  expect(isInView()).toBe(false);
  await expect.poll(isInView, { timeout: 10_000 }).toBe(true);
  expect(document.activeElement).toBe(focused);
});

test("with reduced motion, a part is in view at once", () => {
  expect(revealBelow("button", "reduce").isInView()).toBe(true);
});

test("a part that is higher than the window is shown from its beginning, also from below", () => {
  const { box, part } = revealBelow("button", "reduce", 2 * innerHeight);
  box.scrollTop = box.scrollHeight;
  revealed(part);
  expect(part.getBoundingClientRect().top).toBeCloseTo(box.getBoundingClientRect().top, 0);
});

test("nothing scrolls while the visitor is typing", () => {
  expect(revealBelow("input", "reduce").isInView()).toBe(false);
});
