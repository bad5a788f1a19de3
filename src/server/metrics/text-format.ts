/**
 * Writes metrics in Prometheus's text format, version 0.0.4. Names, help texts and label values are constants of this
 * package or the names of reactions, which have no special characters, so nothing is escaped.
 */

export const METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8";

export type Labels = Readonly<Record<string, string>>;
/** `suffix` is for the series of a histogram, such as "_bucket". */
export type Sample = readonly [value: number, labels?: Labels, suffix?: string];

export interface Metric {
  readonly name: string;
  readonly type: "counter" | "gauge" | "histogram";
  readonly help: string;
  readonly samples: readonly Sample[];
}

const metricOf =
  (type: Metric["type"]) =>
  (name: string, help: string, value: number | boolean | readonly Sample[]): Metric => ({
    name,
    type,
    help,
    samples: typeof value === "object" ? value : [[Number(value)]],
  });
export const counter = metricOf("counter");
export const gauge = metricOf("gauge");
export const histogram = metricOf("histogram");

export function formatMetrics(metrics: readonly Metric[]): string {
  const lines = metrics.flatMap(({ name, type, help, samples }) => [
    `# HELP ${name} ${help}`,
    `# TYPE ${name} ${type}`,
    ...samples.map(([value, labels = {}, suffix = ""]) => {
      const pairs = Object.entries(labels).map(([label, text]) => `${label}="${text}"`);
      return `${name}${suffix}${pairs.length > 0 ? `{${pairs.join(",")}}` : ""} ${value}`;
    }),
  ]);
  return `${lines.join("\n")}\n`;
}
