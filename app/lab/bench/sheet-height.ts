/** The heights of the sheet at the bottom of a phone: low (only what is always needed), half or full. */

export const SHEET_HEIGHTS = ["low", "half", "full"] as const;
export type SheetHeight = (typeof SHEET_HEIGHTS)[number];

/** Fractions of the window height. A sheet released below the first snaps to low; at or above the second, to full. */
const [LOW_BELOW, FULL_FROM] = [0.3, 0.6];

/** The height that a sheet takes when it is released at this share of the window. */
export function heightAt(part: number): SheetHeight {
  return part < LOW_BELOW ? "low" : part < FULL_FROM ? "half" : "full";
}

/** One step up (1) or down (-1); stops at both ends. */
export function steppedHeight(height: SheetHeight, step: 1 | -1): SheetHeight {
  return SHEET_HEIGHTS[SHEET_HEIGHTS.indexOf(height) + step] ?? height;
}
