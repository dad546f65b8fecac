// Prices over time.
import { date, dollarRange, dollars } from "./format";
import type { PricePeriod } from "./types";

const SIZE = { width: 720, height: 120 };
const MAX_STEPS = 4;
/** The smallest amount that `dollars` shows. */
const MIN_STEP = 0.0001;

/** Round values from zero up to one that is at least `highest`. */
function ticksUpTo(highest: number): number[] {
  const least = Math.max(highest / MAX_STEPS, MIN_STEP);
  const power = 10 ** Math.floor(Math.log10(least));
  const step = power * ([1, 2, 5].find((factor) => factor * power >= least) ?? 10);
  return Array.from({ length: Math.max(1, Math.ceil(highest / step)) + 1 }, (_, index) => index * step);
}

/** For each period a bar up to the median, and a line from the lowest to the highest bid. */
export function PriceChart({ periods, unit }: { periods: PricePeriod[]; unit: string }) {
  const bars = periods.flatMap((period, index) =>
    period.dollars_per_hour ? [{ index, since: period.since, ...period.dollars_per_hour }] : [],
  );
  const last = bars[bars.length - 1];
  if (!last) return null;
  const ticks = ticksUpTo(Math.max(...bars.map((bar) => bar.high)));
  const width = SIZE.width / periods.length;
  const y = (price: number) => SIZE.height * (1 - price / Math.max(...ticks));
  const text = `Bids for a unit: at last ${dollars(last.median)} an hour`;
  return (
    <figure>
      <h2>Recent bids</h2>
      <div class="plot">
        <div class="ticks quiet scale">
          {ticks.map((tick) => (
            <span key={tick}>{dollars(tick)}</span>
          ))}
        </div>
        <svg
          viewBox={`0 0 ${SIZE.width} ${SIZE.height}`}
          preserveAspectRatio="none"
          role="img"
          aria-label={text}
        >
          {ticks.map((tick) => (
            <path key={tick} class="grid" d={`M0 ${y(tick)}H${SIZE.width}`} />
          ))}
          {bars.map(({ index, since, low, median, high }) => (
            <g key={index}>
              <title>{`${date(since)}: ${dollarRange(low, high)}, median ${dollars(median)}`}</title>
              <rect x={index * width + 2} y={y(median)} width={width - 4} height={SIZE.height - y(median)} />
              <path d={`M${(index + 0.5) * width} ${y(low)}V${y(high)}`} />
            </g>
          ))}
        </svg>
        <p class="ends quiet scale">
          <span>{date(periods[0]?.since ?? 0)}</span>
          <span>{date(periods[periods.length - 1]?.until ?? 0)}</span>
        </p>
      </div>
      <figcaption>
        {text}.{" "}
        <span class="quiet">
          Bars are medians, and lines go from the lowest to the highest bid. A unit is {unit}. A lease counts
          by the largest of the three, so one that takes little of the others costs less than a full unit by
          the price lists.
        </span>
      </figcaption>
    </figure>
  );
}
