/** The mouse and the keyboard, as input actions. These are the same in classic WebDriver and in BiDi. */

import type { DrivenPage } from "./driven-page.ts";
import { waitUntil } from "./tabs.ts";

/** The code points that WebDriver assigns to these keys. */
const WEBDRIVER_KEYS = { End: "\uE010", Home: "\uE011" };

export function webDriverInput(
  evaluate: DrivenPage["evaluate"],
  perform: (source: object) => Promise<unknown>,
): Pick<DrivenPage, "click" | "keyboard"> {
  const type = async (text: string): Promise<void> => {
    const actions = Array.from(text).flatMap((value) => ["keyDown", "keyUp"].map((type) => ({ type, value })));
    await perform({ type: "key", id: "keyboard", actions });
  };
  return {
    keyboard: { type, press: (key) => type(WEBDRIVER_KEYS[key]) },
    async click(selector) {
      let point: Point | undefined;
      const isClickable = async () => (point = await evaluate(clickablePoint, selector)) !== undefined;
      await waitUntil(isClickable, { what: `${selector} can be clicked`, timeoutMs: 60_000 });
      const actions = [
        { type: "pointerMove", ...point },
        { type: "pointerDown", button: 0 },
        { type: "pointerUp", button: 0 },
      ];
      await perform({ type: "pointer", id: "mouse", actions });
    },
  };
}

type Point = { readonly x: number; readonly y: number };

/** Runs in the page. Returns the element's centre if the element is still there two frames later. */
async function clickablePoint(selector: string): Promise<Point | undefined> {
  const element = document.querySelector(selector);
  if (element === null || element.matches(":disabled, [aria-disabled=true]")) return undefined;
  element.scrollIntoView({ block: "center", inline: "center", behavior: "instant" });
  const { left, top, width, height } = element.getBoundingClientRect();
  const [x, y] = [Math.round(left + width / 2), Math.round(top + height / 2)];
  for (let frame = 0; frame < 2; frame++) await new Promise(requestAnimationFrame);
  return element.contains(document.elementFromPoint(x, y)) ? { x, y } : undefined;
}
