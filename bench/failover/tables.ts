// The manual's tables and the README's rows on the loss of the leader's machine.
import { median } from "../suite/statistics.ts";
import { type Cell, cost, type Headline, reference, type Table, type Target } from "../suite/table.ts";
import { PROBES, type Probe } from "./probes.ts";
import { FAULTS, type Round } from "./rounds.ts";

const COLUMNS = [
  "No fault, median",
  "Freeze, median",
  "Freeze, longest",
  "Cut link, median",
  "Cut link, longest",
];
const STORE: readonly Probe[] = ["write", "watch", "read"];
const ETCD: readonly Probe[] = ["etcd-write", "etcd-watch", "etcd-read"];
const WORKLOADS: readonly Probe[] = ["service", "job", "docker", "kubernetes"];
const SILENT = "Leader's machine silent";
const TIMER = "both wait for the election timeout";

export interface Results {
  readonly rounds: readonly Round[];
  readonly limitSeconds: number;
  /** etcd's name and version. */
  readonly peer: string;
}

export function storeTable(results: Results): Table {
  const { rounds, peer } = results;
  const order = STORE.flatMap((probe, i) => [probe, ...ETCD.slice(i, i + 1)]);
  const compared = (name: string, probe: Probe, etcd: Probe): readonly Headline[] =>
    headline(results, `${SILENT}, until ${name}`, [probe]).map((row) => {
      const [peerRow] = headline(results, "", [etcd]);
      const peerName = `${peer} with Tepui's timers${peerRow?.name ?? ""}`;
      return {
        ...row,
        timer: TIMER,
        ...(peerRow && { peer: { name: peerName, value: peerRow.figure.value } }),
      };
    });
  return {
    id: "failover-store",
    columns: ["Request", "Rounds", ...COLUMNS],
    rows: order.flatMap((probe) => row(results, [PROBES[probe]], probe)),
    targets: targets(results, "A store write, a watch and a CLI read", slowest(rounds, STORE), [2, 4]),
    headlines: [
      ...compared("a store write through the SDK succeeds", "write", "etcd-write"),
      ...compared("a watch delivers that write", "watch", "etcd-watch"),
    ],
  };
}

export function workloadsTable(results: Results): Table {
  const only = (placement: Round["placement"]) => ({
    ...results,
    rounds: results.rounds.filter((round) => round.placement === placement),
  });
  const [apart, together] = [only("apart"), only("together")];
  const rows = (part: Results, label: string) =>
    WORKLOADS.flatMap((probe) => row(part, [label, PROBES[probe]], probe));
  const all = "a scaled service, a job, `docker run` and a Kubernetes write have all succeeded";
  return {
    id: "failover-workloads",
    columns: ["Active services process", "Request", "Rounds", ...COLUMNS],
    rows: [...rows(apart, "On another machine"), ...rows(together, "On the silent machine")],
    targets: [
      ...targets(results, "All workloads", slowest(apart.rounds, WORKLOADS), [4, 8]),
      ...targets(results, "The same with the active services", slowest(together.rounds, WORKLOADS), [8, 12]),
    ],
    headlines: [
      ...headline(apart, `${SILENT}, until ${all}`, WORKLOADS),
      ...headline(together, "The same, if the active services process was on that machine", WORKLOADS),
    ],
  };
}

/** For each round that has any of the probes, the time until all of them had succeeded. */
function slowest(rounds: readonly Round[], probes: readonly Probe[]): readonly number[] {
  const each = rounds.map(({ times }) => probes.flatMap((probe) => times[probe] ?? []));
  return each.filter((times) => times.length > 0).map((times) => Math.max(...times));
}

function row(
  { rounds, limitSeconds }: Results,
  labels: readonly string[],
  probe: Probe,
): (readonly Cell[])[] {
  const healthy = rounds.flatMap((round) => round.healthy[probe] ?? []);
  if (healthy.length === 0) return [];
  const cell = (seconds: number, figure = ETCD.includes(probe) ? reference : cost): Cell =>
    Number.isFinite(seconds) ? figure(seconds, "s") : `over ${limitSeconds} s`;
  const cells = FAULTS.flatMap((fault) => {
    const times = slowest(
      rounds.filter((round) => round.fault === fault),
      [probe],
    );
    return times.length === 0 ? ["", ""] : [cell(median(times)), cell(Math.max(...times), reference)];
  });
  return [[...labels, reference(healthy.length), reference(median(healthy), "s"), ...cells]];
}

/** The median of both faults. */
function headline({ rounds, limitSeconds }: Results, name: string, probes: readonly Probe[]): Headline[] {
  const seconds = median(slowest(rounds, probes));
  if (Number.isNaN(seconds)) return [];
  const suffix = Number.isFinite(seconds) ? "" : ", which was still waiting after this time";
  return [{ name: `${name}${suffix}`, figure: cost(Math.min(seconds, limitSeconds), "s") }];
}

function targets(
  { limitSeconds }: Results,
  name: string,
  times: readonly number[],
  [medianMax, longestMax]: readonly [number, number],
): readonly Target[] {
  if (times.length === 0) return [];
  const figure = (seconds: number) => cost(Math.min(seconds, limitSeconds), "s");
  return [
    { name: `${name}, median`, figure: figure(median(times)), bound: medianMax },
    { name: `${name}, longest`, figure: figure(Math.max(...times)), bound: longestMax },
  ];
}
