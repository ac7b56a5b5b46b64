// The manual's tables of writes and failover, with their ratios to etcd.
import { median } from "../suite/statistics.ts";
import { cost, formatCell, rate, reference, type Table } from "../suite/table.ts";
import type { Failovers } from "./failover.ts";
import type { Level } from "./level.ts";
import { type Measurement, WRITE_PATHS, WRITERS, WRITERS_MAX, type WritePath } from "./writes.ts";

const RATIO = "× etcd";
const LABELS: Readonly<Record<WritePath, string>> = {
  etcd: "etcd",
  agents: "Tepui, agents",
  http: "Tepui, HTTP",
  unpipelined: "Tepui, HTTP without pipelining",
};

/** Each figure is the median of the rounds. */
export function writesTable(measurements: readonly Measurement[], peer: string): Table {
  const select = (path: WritePath, writers: number) =>
    measurements.filter((each) => each.path === path && each.writers === writers);
  const figure = (path: WritePath, writers: number, name: keyof Level): number =>
    median(select(path, writers).map(({ level }) => level[name]));
  const ratio = (path: WritePath, writers: number, name: keyof Level): number =>
    figure(path, writers, name) / figure("etcd", writers, name);
  const row = (path: WritePath, writers: number) => {
    const [high, low] = path === "etcd" ? [reference, reference] : [rate, cost];
    const rates = select(path, writers).map(({ level }) => level.writesPerSecond);
    return [
      writers.toLocaleString("en"),
      LABELS[path],
      high(figure(path, writers, "writesPerSecond")),
      low(figure(path, writers, "p50"), "ms"),
      low(figure(path, writers, "p99"), "ms"),
      low(figure(path, writers, "memberMicros"), "µs"),
      reference(figure(path, writers, "clientMicros"), "µs"),
      [Math.min(...rates), Math.max(...rates)].map((each) => formatCell(reference(each))).join(" to "),
    ];
  };
  const throughput = (path: WritePath) => rate(ratio(path, WRITERS_MAX, "writesPerSecond"), RATIO);
  const latency = (path: WritePath) => cost(ratio(path, 1, "p50"), RATIO);
  return {
    id: "writes",
    columns: [
      "Writers",
      "System",
      "Writes/s",
      "p50",
      "p99",
      "Members' CPU per write",
      "Client's",
      "Range of writes/s",
    ],
    rows: WRITERS.flatMap((writers) =>
      WRITE_PATHS.filter((path) => select(path, writers).length > 0).map((path) => row(path, writers)),
    ),
    targets: [
      { name: "Writes per second from agents, 1,000 writers", figure: throughput("agents"), bound: 5 },
      { name: "Median write latency from agents, one writer", figure: latency("agents"), bound: 1 },
      { name: "Median write latency over HTTP, one writer", figure: latency("http"), bound: 1 },
    ],
    headlines: [
      {
        name: "Replicated 1 KB writes over pipelined HTTP, 1,000 writers",
        figure: rate(figure("http", WRITERS_MAX, "writesPerSecond"), "per second"),
        peer: { name: peer, value: figure("etcd", WRITERS_MAX, "writesPerSecond") },
      },
    ],
  };
}

export function failoverTable({
  tepui,
  etcd,
  etcdDefault,
}: Readonly<Record<"tepui" | "etcd" | "etcdDefault", Failovers>>): Table {
  const row = (system: string, { killed, silent }: Failovers, figure: typeof cost) => [
    system,
    reference(killed.length),
    ...[killed, silent].flatMap((times) => [
      figure(median(times), "ms"),
      reference(Math.max(...times), "ms"),
    ]),
  ];
  return {
    id: "failover",
    columns: [
      "System",
      "Failures of each kind",
      "Killed, median",
      "Killed, longest",
      "Silent, median",
      "Silent, longest",
    ],
    rows: [
      row("Tepui", tepui, cost),
      row("etcd with Tepui's timers", etcd, reference),
      row("etcd with its default timers", etcdDefault, reference),
    ],
  };
}
