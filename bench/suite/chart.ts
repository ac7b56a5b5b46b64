// Draws how much better or worse each figure is than its peer, as bars on a logarithmic axis.
import { type Figure, formatCell, reference, type Summary } from "./table.ts";

interface Bar {
  readonly label: string;
  /** Above 1 if Tepui is better. */
  readonly factor: number;
  readonly detail: string;
}

const WIDTH = 980;
const ROW = 20;
const LABELS_END = 450;
const PIXELS_PER_DOUBLING = 36;
/** Longer bars end at the first or the last tick. */
const TICKS = ["1/8", "1/4", "1/2", "1", "2", "4", "8", "16"];
const DOUBLINGS = { min: -3, max: 4 };
const DETAILS_START = 742;
/** The background is opaque, because the page's theme can differ from the browser's. */
const STYLE = `.back { fill: #ffffff } text { fill: #1f2328 } path { stroke: #d8dee4 } .equal { stroke: #1f2328 }
.better { fill: #0072b2 } .worse { fill: #d55e00 }
@media (prefers-color-scheme: dark) {
.back { fill: #0d1117 } text { fill: #e6edf3 } path { stroke: #30363d } .equal { stroke: #e6edf3 }
.better { fill: #56b4e9 } .worse { fill: #e69f00 }
}`;

export function renderChart(tables: readonly Summary[]): string {
  const peers = tables
    .flatMap((table) => table.headlines ?? [])
    .filter(({ timer }) => timer === undefined)
    .flatMap(({ name, figure, peer }) => (peer ? barOf(name, advantage(figure, peer.value), peer.name) : []));
  // The headlines alone would leave out the figures in which a peer is faster.
  const ratios = tables
    .flatMap((table) => table.targets ?? [])
    .flatMap(({ name, figure }) => {
      const [, peer] = /^× (etcd|dockerd)$/.exec(figure.unit) ?? [];
      return peer === undefined ? [] : barOf(name, advantage(figure, 1), peer);
    });
  const bars = [...peers, ...ratios];
  const height = heightOf(bars);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" role="img" font-family="sans-serif" font-size="12">`,
    "<title>Tepui's figures as ratios to its peers</title>",
    `<style>${STYLE}</style>`,
    `<rect class="back" width="${WIDTH}" height="${height}"/>`,
    ...panel("Times better than the peer", bars),
    "</svg>",
    "",
  ].join("\n");
}

function barOf(label: string, factor: number, peer: string): Bar {
  return { label, factor, detail: `${formatCell(reference(factor, "×"))}, ${peer}` };
}

/** A cost of zero or less, such as an added delay that is lost in the noise, is infinitely better. */
function advantage({ value, better }: Figure, other: number): number {
  return better === "higher" ? value / other : other / Math.max(0, value);
}

function heightOf(bars: readonly Bar[]): number {
  return (bars.length + 3) * ROW;
}

function xOf(doublings: number): number {
  const clamped = Math.min(DOUBLINGS.max, Math.max(DOUBLINGS.min, doublings || 0));
  return Math.round(LABELS_END + 24 + (clamped - DOUBLINGS.min) * PIXELS_PER_DOUBLING);
}

function panel(title: string, bars: readonly Bar[]): readonly string[] {
  const first = 2 * ROW;
  const ticks = TICKS.flatMap((label, i) => {
    const x = xOf(DOUBLINGS.min + i);
    const line = `<path${label === "1" ? ' class="equal"' : ""} d="M${x} ${first}v${bars.length * ROW}"/>`;
    return [line, text(x, first - 8, label, 'text-anchor="middle"')];
  });
  return [
    text(LABELS_END, first - 8, title, 'text-anchor="end" font-weight="bold" font-size="14"'),
    ...ticks,
    ...bars.flatMap((bar, i) => row(bar, first + i * ROW)),
  ];
}

function row({ label, factor, detail }: Bar, top: number): readonly string[] {
  const [from, to] = [xOf(0), xOf(Math.log2(factor))];
  const size = `x="${Math.min(from, to)}" y="${top + 4}" width="${Math.max(2, Math.abs(to - from))}" height="12"`;
  return [
    text(LABELS_END, top + 14, label, 'text-anchor="end"'),
    `<rect class="${factor < 1 ? "worse" : "better"}" ${size}/>`,
    text(DETAILS_START, top + 14, detail, 'text-anchor="start"'),
  ];
}

function text(x: number, y: number, content: string, attributes: string): string {
  const escaped = content.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll("`", "");
  return `<text x="${x}" y="${y}" ${attributes}>${escaped}</text>`;
}
