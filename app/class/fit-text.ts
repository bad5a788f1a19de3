/** Sets the largest type in which an element's content fits its height. What does not fit even then scrolls. */

/** Relative to the wall's text. The smallest size is 24 px on a screen that is 1080 px high. */
const SCALE_MIN = 0.8;
const SCALE_STEP = 0.05;

/** An attachment. The element must get its height from its parent. */
export function fitText(scaleMax: number): (element: HTMLElement) => () => void {
  return (element) => {
    const fit = (): void => {
      for (let scale = scaleMax; ; scale -= SCALE_STEP) {
        element.style.setProperty("--fit", `${Math.max(scale, SCALE_MIN)}`);
        if (scale <= SCALE_MIN || element.scrollHeight <= element.clientHeight) break;
      }
      // A region that scrolls must be reachable by keyboard.
      element.tabIndex = element.scrollHeight > element.clientHeight ? 0 : -1;
    };
    const [sizes, changes] = [new ResizeObserver(fit), new MutationObserver(fit)];
    sizes.observe(element, { box: "border-box" });
    changes.observe(element, { childList: true, characterData: true, subtree: true });
    return () => {
      sizes.disconnect();
      changes.disconnect();
    };
  };
}
