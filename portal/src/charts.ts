// Draws charts with Chart.js; a file of its own, which is loaded when it is needed.
import {
  BarController,
  BarElement,
  CategoryScale,
  Chart,
  Filler,
  Legend,
  LinearScale,
  LineController,
  LineElement,
  PointElement,
  Tooltip,
} from "chart.js";

Chart.register(BarController, BarElement, CategoryScale, Filler, Legend, LinearScale);
Chart.register(LineController, LineElement, PointElement, Tooltip);

/** The number of colours that the theme has for series. */
const COLOURS = 5;

export type Plot = {
  /** Bars of several series are stacked. */
  kind: "bar" | "line";
  labels: string[];
  series: { name: string; values: (number | null)[] }[];
  format: (value: number) => string;
  /** Without it, the axis ends above the highest value. */
  limit?: number | undefined;
  hasWholeValues?: boolean;
};

/** A canvas knows no variables of the style sheet, so the browser has to work a colour out. */
function themeColour(canvas: HTMLCanvasElement, name: string): string {
  canvas.style.color = `var(--color-${name})`;
  return getComputedStyle(canvas).color;
}

/** Returns the function that removes the chart. */
export function draw(canvas: HTMLCanvasElement, plot: Plot): () => void {
  const { kind, labels, series, format, limit } = plot;
  const textColour = themeColour(canvas, "quiet");
  const lineColour = themeColour(canvas, "base-300");
  const datasets = series.map(({ name, values }, index) => {
    const colour = themeColour(canvas, `chart-${(index % COLOURS) + 1}`);
    const shape = {
      maxBarThickness: 28,
      borderWidth: kind === "line" ? 2 : 0,
      pointRadius: 2,
      spanGaps: true,
    };
    return { label: name, data: values, backgroundColor: colour, borderColor: colour, ...shape };
  });
  const stacked = kind === "bar";
  const chart = new Chart(canvas, {
    type: kind,
    data: { labels, datasets },
    options: {
      animation: false,
      maintainAspectRatio: false,
      interaction: { mode: "index", intersect: false },
      scales: {
        x: {
          stacked,
          grid: { display: false },
          border: { color: lineColour },
          ticks: { color: textColour, maxRotation: 0, maxTicksLimit: 6, autoSkipPadding: 48 },
        },
        y: {
          stacked,
          beginAtZero: true,
          ...(limit && { max: limit }),
          grid: { color: lineColour },
          border: { display: false },
          ticks: {
            color: textColour,
            maxTicksLimit: 5,
            callback: (value) => format(Number(value)),
            ...(limit && { stepSize: limit / 2 }),
            ...(plot.hasWholeValues && { precision: 0 }),
          },
        },
      },
      plugins: {
        legend: {
          display: series.length > 1,
          position: "bottom",
          labels: { color: textColour, boxWidth: 10, boxHeight: 10 },
          // Hiding a series would be for the mouse alone.
          onClick: () => undefined,
        },
        tooltip: { callbacks: { label: (item) => `${item.dataset.label}: ${format(Number(item.raw))}` } },
      },
    },
  });
  return () => chart.destroy();
}
