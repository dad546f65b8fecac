// A chart, which follows its data and the page's colours.
import { signal } from "@preact/signals";
import { useEffect, useRef, useState } from "preact/hooks";
import { loadModule } from "./api";
import type { draw, Plot } from "./charts";
import { dollars, moment } from "./format";
import type { PricePeriod } from "./types";

const CHARTS = "/charts.js";

const darkScheme = matchMedia("(prefers-color-scheme: dark)");
const isDark = signal(darkScheme.matches);
darkScheme.addEventListener("change", () => {
  isDark.value = darkScheme.matches;
});

/** `summary` is what a screen reader says in place of the picture. */
export function Chart({ summary, plot }: { summary: string; plot: Plot }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [library, setLibrary] = useState<{ draw: typeof draw } | null>(null);
  useEffect(() => {
    // Without the library, the caption still has the figures.
    loadModule<{ draw: typeof draw }>(CHARTS).then(setLibrary, () => undefined);
  }, []);
  useEffect(
    () => (library && canvas.current ? library.draw(canvas.current, plot) : undefined),
    [library, JSON.stringify(plot), isDark.value],
  );
  return (
    <div class="plot" role="img" aria-label={summary}>
      <canvas ref={canvas} />
    </div>
  );
}

/** The lowest, median and highest bid of each period. It is left out if there were none. */
export function PriceChart({ title, periods }: { title: string; periods: PricePeriod[] }) {
  const latest = periods.findLast((period) => period.dollars_per_hour)?.dollars_per_hour;
  if (!latest) return null;
  const line = (name: string, part: "median" | "low" | "high") => ({
    name,
    values: periods.map((period) => period.dollars_per_hour?.[part] ?? null),
  });
  const series = [line("Median", "median"), line("Lowest", "low"), line("Highest", "high")];
  const labels = periods.map((period) => moment(period.since));
  const caption = `The latest median is ${dollars(latest.median)} an hour.`;
  return (
    <figure>
      <h3>{title}</h3>
      <Chart summary={`${title}. ${caption}`} plot={{ kind: "line", labels, series, format: dollars }} />
      <figcaption class="quiet">{caption}</figcaption>
    </figure>
  );
}
