/** Computes the points of a small line chart: numeric series that share x positions, on a linear or log axis. */

export const CHART_WIDTH = 560;
export const CHART_HEIGHT = 260;
/** Space for the text at the axes. */
export const CHART_LEFT = 52;
export const CHART_BOTTOM = 28;
const RIGHT = 16;
const TOP = 12;

export interface Series {
  readonly name: string;
  /** One value for each x position; undefined for a gap. */
  readonly values: readonly (number | undefined)[];
}

export interface Axis {
  readonly least: number;
  readonly most: number;
  readonly isLogarithmic: boolean;
}

export function xOf(place: number, places: number): number {
  return CHART_LEFT + (CHART_WIDTH - CHART_LEFT - RIGHT) * (places === 1 ? 0.5 : place / (places - 1));
}

/** A value beyond the axis is drawn at its edge. */
export function yOf(value: number, { least, most, isLogarithmic }: Axis): number {
  const scale = isLogarithmic ? Math.log10 : (x: number): number => x;
  const share = (scale(value) - scale(least)) / (scale(most) - scale(least));
  return TOP + (CHART_HEIGHT - CHART_BOTTOM - TOP) * (1 - Math.min(1, Math.max(0, share)));
}

/** The line as an SVG path, with a gap where a value is missing. */
export function lineOf({ values }: Series, axis: Axis): string {
  const steps = values.map((value, place) => {
    if (value === undefined) return "";
    const pen = values[place - 1] === undefined ? "M" : "L";
    return `${pen}${xOf(place, values.length).toFixed(1)} ${yOf(value, axis).toFixed(1)}`;
  });
  return steps.join("");
}
