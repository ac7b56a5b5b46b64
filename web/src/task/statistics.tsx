// Charts of a task's CPU and memory usage, sampled from its agent while the page is open.
import { useQuery } from "@tanstack/react-query";
import { operatorCall } from "../api/proxy.ts";
import { formatBytes, formatNumber } from "../format.ts";
import type { ContainerId, TaskLocation } from "./task-location.ts";

interface Sample {
  /** Seconds. */
  readonly timestamp: number;
  readonly cpus_user_time_secs?: number;
  readonly cpus_system_time_secs?: number;
  readonly cpus_soft_limit?: number;
  readonly mem_rss_bytes?: number;
  readonly mem_limit_bytes?: number;
}

const SAMPLE_INTERVAL_MS = 2_000;
/** Five minutes of samples. */
const SAMPLES_MAX = 150;
/** The chart spans at least one minute. */
const CHART_SAMPLES_MIN = 30;

export function Statistics({ taskLocation }: { readonly taskLocation: TaskLocation }) {
  const { samples, error } = useSamples(taskLocation);
  const newest = samples.at(-1);
  if (newest === undefined) return <p className="muted">{error ?? "Collecting metrics…"}</p>;
  const cpus = samples.slice(1).map((sample, index) => cpusUsed(samples[index] ?? sample, sample));
  const memory = samples.map(({ mem_rss_bytes = 0 }) => mem_rss_bytes);
  return (
    <div className="statistics">
      <Chart name="CPU" values={cpus} limit={newest.cpus_soft_limit} format={formatNumber} />
      <Chart name="Memory" values={memory} limit={newest.mem_limit_bytes} format={formatBytes} />
    </div>
  );
}

function useSamples({ agentId, containers }: TaskLocation) {
  const id = containers.at(-1) ?? "";
  const { data: samples = [], error } = useQuery({
    queryKey: ["samples", agentId, id],
    queryFn: async ({ client, queryKey }): Promise<readonly Sample[]> => {
      const sample = await fetchSample(agentId, id);
      const previous = client.getQueryData<readonly Sample[]>(queryKey) ?? [];
      return sample === undefined ? previous : [...previous, sample].slice(-SAMPLES_MAX);
    },
    refetchInterval: SAMPLE_INTERVAL_MS,
  });
  return { samples, error: error?.message ?? null };
}

interface GetContainersResponse {
  readonly get_containers: {
    readonly containers?: readonly {
      readonly container_id: ContainerId;
      readonly resource_statistics?: Sample;
    }[];
  };
}

async function fetchSample(agentId: string, id: string): Promise<Sample | undefined> {
  const response = await operatorCall<GetContainersResponse>(`agents/${agentId}`, "GET_CONTAINERS", {
    show_nested: true,
  });
  const containers = response.get_containers.containers ?? [];
  return containers.find(({ container_id }) => container_id.value === id)?.resource_statistics;
}

/** The mean number of CPUs used between two samples, such as 0.25. */
function cpusUsed(before: Sample, after: Sample): number {
  const seconds = after.timestamp - before.timestamp;
  return seconds <= 0 ? 0 : Math.max(0, cpuSeconds(after) - cpuSeconds(before)) / seconds;
}

function cpuSeconds({ cpus_user_time_secs = 0, cpus_system_time_secs = 0 }: Sample): number {
  return cpus_user_time_secs + cpus_system_time_secs;
}

interface ChartProps {
  readonly name: string;
  readonly values: readonly number[];
  readonly limit: number | undefined;
  readonly format: (value: number) => string;
}

const HEIGHT = 40;

/** The newest value is on the right. The y-axis ends at the limit or the highest value, whichever is greater. */
function Chart({ name, values, limit, format }: ChartProps) {
  const top = values.reduce((max, value) => Math.max(max, value), limit || Number.MIN_VALUE);
  const width = Math.max(CHART_SAMPLES_MIN, values.length) - 1;
  const points = values.map(
    (value, index) => `${width + 1 - values.length + index},${HEIGHT - (value / top) * (HEIGHT - 2) - 1}`,
  );
  const newest = values.at(-1);
  const text =
    newest === undefined ? "…" : `${format(newest)}${limit === undefined ? "" : ` of ${format(limit)}`}`;
  const [first] = points;
  return (
    <figure>
      <figcaption>
        {name} <strong>{text}</strong>
      </figcaption>
      <svg
        viewBox={`0 0 ${width} ${HEIGHT}`}
        preserveAspectRatio="none"
        role="img"
        aria-label={`${name}: ${text}`}
      >
        {first !== undefined && (
          <>
            <polygon points={`${first.split(",")[0]},${HEIGHT} ${points.join(" ")} ${width},${HEIGHT}`} />
            <polyline points={points.join(" ")} />
          </>
        )}
      </svg>
    </figure>
  );
}
