// What a task uses, as its agent measures it while somebody looks: a line over the last minutes for each.
import { useEffect, useState } from "react";
import type { ContainerId } from "../actions/cluster.tsx";
import { call, reasonOf } from "../actions/pass.ts";
import { number } from "../format.ts";
import { repeat } from "./repeat.ts";
import { size as shown } from "./sizes.ts";
import type { Whereabouts } from "./where.ts";

interface Measured {
  /** Seconds. */
  readonly timestamp: number;
  readonly cpus_user_time_secs?: number;
  readonly cpus_system_time_secs?: number;
  readonly cpus_soft_limit?: number;
  readonly mem_rss_bytes?: number;
  readonly mem_limit_bytes?: number;
}

const LOOK_MS = 2_000;
/** Five minutes of looks. */
const LOOKS_MAX = 150;
/** A line that begins takes the width of one minute. */
const LOOKS_SHOWN_MIN = 30;

export function Statistics({ place }: { readonly place: Whereabouts }) {
  const { looks, problem } = useMeasured(place);
  const newest = looks.at(-1);
  if (newest === undefined) return <p className="aside">{problem ?? "Measuring …"}</p>;
  const cpus = looks.slice(1).map((look, at) => cpusUsed(looks[at] ?? look, look));
  const memory = looks.map(({ mem_rss_bytes = 0 }) => mem_rss_bytes);
  return (
    <div className="statistics">
      <Line name="CPU" values={cpus} limit={newest.cpus_soft_limit} show={number} />
      <Line name="Memory" values={memory} limit={newest.mem_limit_bytes} show={shown} />
    </div>
  );
}

function useMeasured({ agentId, containers }: Whereabouts) {
  const id = containers.at(-1) ?? "";
  const [looks, setLooks] = useState<readonly Measured[]>([]);
  const [problem, setProblem] = useState<string | null>(null);
  useEffect(() => {
    setLooks([]);
    return repeat(async (isOver) => {
      try {
        const found = document.hidden ? undefined : await measured(agentId, id);
        if (found !== undefined && !isOver()) setLooks((before) => [...before, found].slice(-LOOKS_MAX));
        if (!isOver()) setProblem(null);
      } catch (error) {
        if (!isOver()) setProblem(reasonOf(error));
      }
      return LOOK_MS;
    });
  }, [agentId, id]);
  return { looks, problem };
}

interface Containers {
  readonly get_containers: {
    readonly containers?: readonly {
      readonly container_id: ContainerId;
      readonly resource_statistics?: Measured;
    }[];
  };
}

async function measured(agentId: string, id: string): Promise<Measured | undefined> {
  const answer = await call<Containers>(`agents/${agentId}`, "GET_CONTAINERS", { show_nested: true });
  const all = answer.get_containers.containers ?? [];
  return all.find(({ container_id }) => container_id.value === id)?.resource_statistics;
}

/** CPUs, such as 0.25, between two looks. */
function cpusUsed(before: Measured, now: Measured): number {
  const seconds = now.timestamp - before.timestamp;
  return seconds <= 0 ? 0 : Math.max(0, cpuSeconds(now) - cpuSeconds(before)) / seconds;
}

function cpuSeconds({ cpus_user_time_secs = 0, cpus_system_time_secs = 0 }: Measured): number {
  return cpus_user_time_secs + cpus_system_time_secs;
}

interface LineProps {
  readonly name: string;
  readonly values: readonly number[];
  readonly limit: number | undefined;
  readonly show: (value: number) => string;
}

const HEIGHT = 40;

/** The newest at the right; its height is the limit, or more where more is used. */
function Line({ name, values, limit, show }: LineProps) {
  const top = values.reduce((max, value) => Math.max(max, value), limit || Number.MIN_VALUE);
  const width = Math.max(LOOKS_SHOWN_MIN, values.length) - 1;
  const points = values.map(
    (value, at) => `${width + 1 - values.length + at},${HEIGHT - (value / top) * (HEIGHT - 2) - 1}`,
  );
  const newest = values.at(-1);
  const words =
    newest === undefined ? "…" : `${show(newest)}${limit === undefined ? "" : ` of ${show(limit)}`}`;
  const [first] = points;
  return (
    <figure>
      <figcaption>
        {name} <strong>{words}</strong>
      </figcaption>
      <svg
        viewBox={`0 0 ${width} ${HEIGHT}`}
        preserveAspectRatio="none"
        role="img"
        aria-label={`${name}: ${words}`}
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
