// What a lease's replicas use, as charts of the last minutes.
import { useEffect, useState } from "preact/hooks";
import { Chart } from "../chart";
import { bytes } from "../format";
import { useLoaded } from "../load";
import type { LeaseUsage, ReplicaUsage } from "../types";

const INTERVAL_MS = 5_000;
const POINTS = 60;

interface Reading {
  label: string;
  value: number | null;
  /** Without one, the chart is scaled to its highest value. */
  limit?: number;
  format: (value: number) => string;
}

function readings(replica: ReplicaUsage): Reading[] {
  const cores = (millicores: number) => (millicores / 1_000).toFixed(2);
  const rate = (count: number) => `${bytes(count)}/s`;
  return [
    { label: "CPU cores", value: replica.cpu_millicores, limit: replica.cpu_limit_millicores, format: cores },
    { label: "Memory", value: replica.memory_bytes, limit: replica.memory_limit_bytes, format: bytes },
    ...replica.disks.map(({ path, used_bytes, free_bytes }) => ({
      label: `Disk ${path}`,
      value: used_bytes,
      limit: used_bytes + free_bytes,
      format: bytes,
    })),
    { label: "Network in", value: replica.received_bytes_per_second, format: rate },
    { label: "Network out", value: replica.sent_bytes_per_second, format: rate },
    ...replica.gpus.flatMap((gpu, index) => [
      { label: `GPU ${index}`, value: gpu.busy_percent, limit: 100, format: (part: number) => `${part}%` },
      { label: `GPU ${index} memory`, value: gpu.memory_bytes, limit: gpu.memory_limit_bytes, format: bytes },
    ]),
  ];
}

export function Usage({ lease }: { lease: number }) {
  const { data, failure } = useLoaded<LeaseUsage | null>(`leases/${lease}/stats`, INTERVAL_MS);
  if (!data && !failure) return null;
  return (
    <section aria-label="Usage">
      <h2>Usage</h2>
      {failure && <p class="quiet">{failure.message}</p>}
      {data?.replicas.map((replica) => (
        <div key={`${lease} ${replica.service} ${replica.replica}`}>
          {data.replicas.length > 1 && (
            <h3>
              {replica.service}/{replica.replica}
            </h3>
          )}
          {replica.limits_hit.map(({ message }) => (
            <p class="notice" key={message}>
              {message}
            </p>
          ))}
          <div class="charts">
            {readings(replica).map((reading) => (
              <History key={reading.label} reading={reading} at={replica.at_ms} />
            ))}
          </div>
        </div>
      ))}
    </section>
  );
}

/** The measurements that have come since the page was opened. */
function History({ reading: { label, value, limit, format }, at }: { reading: Reading; at: number }) {
  const [points, setPoints] = useState<{ at: number; value: number }[]>([]);
  useEffect(() => {
    if (value !== null) setPoints((known) => [...known, { at, value }].slice(-POINTS));
  }, [at]);
  if (points.length === 0) return null;
  const text = `${label}: ${value === null ? "–" : format(value)}${limit ? ` of ${format(limit)}` : ""}`;
  const labels = points.map((point) => new Date(point.at).toLocaleTimeString("en"));
  const series = [{ name: label, values: points.map((point) => point.value) }];
  return (
    <figure>
      <figcaption>{text}</figcaption>
      <Chart summary={text} plot={{ kind: "line", labels, series, format, limit }} />
    </figure>
  );
}
