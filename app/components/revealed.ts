/** Brings a part of the page into view when it appears, without taking the focus. */

const TEXT_FIELD = "input:not([type=checkbox], [type=radio]), textarea, [contenteditable]";

/** An attachment. It leaves the page where it is while the visitor is typing or has a dialog open. */
export function revealed(part: HTMLElement): void {
  if (document.activeElement?.matches(TEXT_FIELD) || document.querySelector("dialog:modal") !== null) return;
  const isStill = document.hidden || matchMedia("(prefers-reduced-motion: reduce)").matches;
  // Of a part that does not fit, "nearest" could show the end instead of the beginning.
  const { scrollMarginTop, scrollMarginBottom } = getComputedStyle(part);
  const fits = parseFloat(scrollMarginTop) + part.offsetHeight + parseFloat(scrollMarginBottom) <= innerHeight;
  part.scrollIntoView({ block: fits ? "nearest" : "start", behavior: isStill ? "instant" : "smooth" });
}
