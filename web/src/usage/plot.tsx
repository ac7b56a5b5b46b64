// Draws used and allocated amounts over time with uPlot.
import { useEffect, useRef, useSyncExternalStore } from "react";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { formatMemory, formatNumber } from "../format.ts";
import { useTimeZone } from "../time-zone.ts";

interface PlotProps {
  readonly label: string;
  readonly data: Readonly<Record<"times" | "used" | "allocated", readonly number[]>>;
  /** The slider's time; null if live. */
  readonly markMs: number | null;
  readonly isMemory: boolean;
  readonly onHover: (point: number | null) => void;
  readonly onSelect: (ms: number) => void;
}

const HEIGHT = 140;
const FONT = '11px system-ui, "Segoe UI", Roboto, sans-serif';
const POWERS_OF_TWO = Array.from({ length: 44 }, (_, exponent) => 2 ** (exponent - 2));
/** uPlot's own steps go from 1 to 5 minutes, which can leave a single label. */
const TIME_STEPS_MS = [1 / 6, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720].map((minutes) =>
  Math.round(minutes * 60_000),
);
const DARK = matchMedia("(prefers-color-scheme: dark)");

function subscribeToScheme(listener: () => void): () => void {
  DARK.addEventListener("change", listener);
  return () => DARK.removeEventListener("change", listener);
}

export function Plot(props: PlotProps) {
  const isDark = useSyncExternalStore(subscribeToScheme, () => DARK.matches);
  // A plot reads its colors once.
  return <Canvas key={String(isDark)} {...props} />;
}

function Canvas(props: PlotProps) {
  const { label, data, markMs } = props;
  const element = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const latest = useRef(props);
  latest.current = props;
  const timeZone = useTimeZone();

  useEffect(() => {
    const parent = element.current;
    if (parent === null) return;
    const created = new uPlot(
      plotOptions(parent, timeZone, () => latest.current),
      toColumns(latest.current),
      parent,
    );
    plot.current = created;
    created.over.addEventListener("click", ({ offsetX }) => {
      const ms = latest.current.data.times[created.posToIdx(offsetX)];
      if (ms !== undefined) latest.current.onSelect(ms);
    });
    const observer = new ResizeObserver(() => created.setSize({ width: parent.clientWidth, height: HEIGHT }));
    observer.observe(parent);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [timeZone]);

  useEffect(() => plot.current?.setData(toColumns({ data, markMs })), [data, markMs]);

  return <div ref={element} className="usage-plot" role="img" aria-label={label} />;
}

function toColumns({ data }: Pick<PlotProps, "data" | "markMs">): uPlot.AlignedData {
  return [[...data.times], [...data.allocated], [...data.used]];
}

function plotOptions(parent: HTMLElement, timeZone: string, props: () => PlotProps): uPlot.Options {
  const color = (name: string) => resolveColor(parent, name);
  const [accent, muted, border, mark] = [
    color("accent"),
    color("text-muted"),
    color("border"),
    color("warning"),
  ];
  const axis = { font: FONT, stroke: muted, ticks: { show: false }, gap: 4 };
  const formatTimes = (all: readonly number[]) => {
    const timeStyle = all.every((ms) => ms % 60_000 === 0) ? "short" : "medium";
    return all.map((ms) => new Date(ms).toLocaleTimeString(undefined, { timeStyle, timeZone }));
  };
  const { isMemory } = props();
  const points = { show: false };
  return {
    width: parent.clientWidth,
    height: HEIGHT,
    ms: 1,
    padding: [10, 32, 0, 0],
    tzDate: (ms) => uPlot.tzDate(new Date(ms), timeZone),
    legend: { show: false },
    // By default, uPlot swallows a click during which the pointer has moved.
    cursor: { y: false, drag: { x: false, y: false, click: () => undefined } },
    scales: { y: { range: (_plot, _min, max) => [0, (max || 1) * 1.1] } },
    axes: [
      {
        ...axis,
        size: 22,
        space: 84,
        incrs: TIME_STEPS_MS,
        grid: { show: false },
        values: (_plot, all) => formatTimes(all),
      },
      {
        ...axis,
        size: isMemory ? 58 : 44,
        space: 28,
        grid: { stroke: border, width: 1 },
        ...(isMemory ? { incrs: POWERS_OF_TWO } : {}),
        values: (_plot, all) =>
          all.map((value) => (isMemory && value > 0 ? formatMemory : formatNumber)(value)),
      },
    ],
    series: [
      {},
      { stroke: muted, width: 1.25, dash: [4, 3], points },
      { stroke: accent, width: 1.5, fill: accent.replace(")", ", 0.15)"), points },
    ],
    hooks: {
      setCursor: [({ cursor }) => props().onHover(cursor.idx ?? null)],
      draw: [(plot) => drawMark(plot, props().markMs, mark)],
    },
  };
}

/** A canvas cannot use CSS variables. Returns `rgb(…)`. */
function resolveColor(element: HTMLElement, variable: string): string {
  element.style.color = `var(--${variable})`;
  return getComputedStyle(element).color;
}

/** The last point can be up to one step before the slider's time. */
function drawMark(plot: uPlot, ms: number | null, color: string): void {
  const { ctx, bbox } = plot;
  if (ms === null || ms < (plot.scales.x?.min ?? 0)) return;
  const x = Math.min(plot.valToPos(ms, "x", true), bbox.left + bbox.width);
  const unit = devicePixelRatio;
  ctx.fillStyle = color;
  ctx.fillRect(x - unit, bbox.top, 2 * unit, bbox.height);
  ctx.beginPath();
  ctx.arc(x, bbox.top, 3.5 * unit, 0, 2 * Math.PI);
  ctx.fill();
}
