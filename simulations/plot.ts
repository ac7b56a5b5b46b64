// Renders two line plots with a common x-axis and legend as SVG.

export interface Series {
  readonly name: string;
  readonly color: string;
  readonly points: readonly (readonly [x: number, y: number])[];
}

interface Plot {
  readonly y: Axis;
  readonly series: readonly Series[];
}

interface Axis {
  readonly title: string;
  readonly ticks: readonly (readonly [value: number, label: string])[];
  /** Maps a value to its position on the axis, from 0 to 1. */
  readonly scale: (value: number) => number;
}

const PLOT = { width: 330, height: 240 };
const LEFT = 70;
const PLOT_STEP = 410;
const LEGEND_STEP = 250;
const TOP = 50;
const SIZE = { width: 840, height: 380 };

/** @param title shown above both plots */
export function renderPlots(title: string, x: Axis, plots: readonly [Plot, Plot]): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${SIZE.width} ${SIZE.height}" role="img" font-family="sans-serif" font-size="12">`,
    `<title>${title}</title>`,
    `<rect width="${SIZE.width}" height="${SIZE.height}" fill="white"/>`,
    text(SIZE.width / 2, 20, title, "middle", 14),
    ...plots.flatMap(({ y, series }, n) => {
      const left = LEFT + n * PLOT_STEP;
      return [frame(left, x, y), ...series.map((each) => line(left, each, x, y))];
    }),
    ...plots[0].series.flatMap(({ name, color }, n) => [
      `<rect x="${LEFT + n * LEGEND_STEP}" y="${SIZE.height - 30}" width="12" height="12" fill="${color}"/>`,
      text(LEFT + 18 + n * LEGEND_STEP, SIZE.height - 20, name, "start"),
    ]),
    "</svg>",
    "",
  ].join("\n");
}

export function logarithmic(title: string, ticks: Axis["ticks"]): Axis {
  const low = Math.log(ticks[0]?.[0] ?? 1);
  const high = Math.log(ticks.at(-1)?.[0] ?? 10);
  return { title, ticks, scale: (value) => Math.max(0, (Math.log(value) - low) / (high - low)) };
}

/** Returns an axis from 0 to `max`, with a tick at each of `steps` equal intervals. */
export function linear(title: string, max: number, steps: number, label: (value: number) => string): Axis {
  const values = Array.from({ length: steps + 1 }, (_, step) => (max * step) / steps);
  return { title, ticks: values.map((value) => [value, label(value)]), scale: (value) => value / max };
}

function frame(left: number, x: Axis, y: Axis): string {
  const bottom = TOP + PLOT.height;
  const parts = [
    `<rect x="${left}" y="${TOP}" width="${PLOT.width}" height="${PLOT.height}" fill="none" stroke="black"/>`,
    text(left + PLOT.width / 2, bottom + 40, x.title, "middle"),
    text(left + PLOT.width / 2, TOP - 10, y.title, "middle"),
  ];
  for (const [value, label] of x.ticks) {
    const at = round(left + x.scale(value) * PLOT.width);
    parts.push(`<path d="M${at} ${bottom}v5" stroke="black"/>`, text(at, bottom + 18, label, "middle"));
  }
  for (const [value, label] of y.ticks) {
    const at = round(bottom - y.scale(value) * PLOT.height);
    parts.push(
      `<path d="M${left} ${at}h${PLOT.width}" stroke="#dddddd"/>`,
      text(left - 6, at + 4, label, "end"),
    );
  }
  return parts.join("\n");
}

function line(left: number, { points, color }: Series, x: Axis, y: Axis): string {
  const coordinates = points.map(
    ([across, up]) =>
      `${round(left + x.scale(across) * PLOT.width)},${round(TOP + (1 - y.scale(up)) * PLOT.height)}`,
  );
  return `<polyline points="${coordinates.join(" ")}" fill="none" stroke="${color}" stroke-width="2"/>`;
}

function text(x: number, y: number, content: string, anchor: "start" | "middle" | "end", size = 12): string {
  return `<text x="${round(x)}" y="${round(y)}" text-anchor="${anchor}" font-size="${size}">${content}</text>`;
}

function round(value: number): number {
  return Math.round(value * 10) / 10;
}
