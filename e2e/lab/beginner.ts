/** Simulates a visitor who reads nothing, never scrolls, and always presses the most prominent control. */

import type { Page } from "@playwright/test";

export interface Sight {
  /** The label of the most prominent control, and the coordinates of its centre. */
  readonly words: string;
  readonly x: number;
  readonly y: number;
  /**
   * The remaining fields are only for assertions: the current lesson and step, the card's text, and the markup of the
   * drawings without the pause sign.
   */
  readonly place: string;
  readonly step: string;
  readonly text: string;
  readonly picture: string;
  readonly outcome: { readonly answer?: string; readonly right?: string };
  /** How many pixels of the card's content are hidden by scrolling. */
  readonly hiddenPx: number;
}

/** Waits until the text has changed and the most prominent control is not greyed out. */
export async function nextSight(page: Page, before: Sight | undefined): Promise<Sight> {
  const found = await page.waitForFunction(see, before?.text, { polling: 25, timeout: 120_000 });
  return (await found.jsonValue())!;
}

/** Runs in the page. Controls are ranked by the contrast between their background and the page, then by area. */
function see(textBefore: string | undefined): Sight | undefined {
  const card = document.querySelector<HTMLElement>(".task, [data-testid=unit]");
  if (card === null || card.innerText === textBefore) return undefined;
  const brightness = (element: Element): number | undefined => {
    const [r = 0, g = 0, b = 0, alpha] = getComputedStyle(element)
      .backgroundColor.match(/[\d.]+/g)!
      .map(Number);
    return alpha === 0 ? undefined : r + g + b;
  };
  const paper = brightness(document.body)!;
  const [best] = [...document.querySelectorAll<HTMLElement>("button, a, summary")]
    .flatMap((control) => {
      const { left, top, bottom, width, height } = control.getBoundingClientRect();
      const [x, y] = [left + width / 2, top + height / 2];
      const contrast = Math.abs((brightness(control) ?? paper) - paper);
      return top < 0 || bottom > innerHeight ? [] : [{ control, x, y, contrast, area: width * height }];
    })
    .filter(({ control, x, y }) => control.contains(document.elementFromPoint(x, y)))
    .sort((a, b) => b.contrast - a.contrast || b.area - a.area);
  if (best === undefined || getComputedStyle(best.control).opacity !== "1") return undefined;
  const drawn = [...document.querySelectorAll("[data-testid=lab-ring] > :not(.paused, defs), [data-testid=subject]")];
  return {
    words: best.control.innerText,
    x: best.x,
    y: best.y,
    place: card.dataset["lesson"] ?? card.dataset["testid"] ?? "",
    step: card.dataset["step"] ?? "",
    text: card.innerText,
    picture: [...drawn, ...document.querySelectorAll("[data-testid=lab-narration]")]
      .map((part) => (part.checkVisibility() ? part.outerHTML : ""))
      .join(""),
    outcome: Object.fromEntries(Object.entries(card.querySelector<HTMLElement>("[data-answer]")?.dataset ?? {})),
    hiddenPx: card.scrollHeight - card.clientHeight,
  };
}
