// The table of the replay of the Bitbrains trace.
import { cost, rate, type Table } from "../suite/table.ts";
import { readVms } from "./bitbrains.ts";
import { packHosts, replay } from "./replay.ts";

const BATCH_PERCENT_TARGET = 40;
const EVICTED_PERCENT_TARGET = 1;
const SETTINGS = [131_072, 65_536].flatMap((hostMb) => [50, 60].map((percent) => ({ hostMb, percent })));

export function measureTrace(directory: string): Table {
  const vms = readVms(directory);
  const hosts = packHosts(vms);
  const results = SETTINGS.map((setting) => ({
    name: `${setting.hostMb / 1_024} GB, ${setting.percent}% revocable`,
    ...replay(hosts, setting),
  }));
  console.error(
    `${vms.length} VMs reserve ${results[0]?.reservedPercent.toFixed(1)}% of the CPUs of ${hosts.length} hosts`,
  );
  return {
    id: "oversubscription-trace",
    columns: ["Hosts", "Batch work, of all CPUs", "Attempts evicted", "Gate changes per agent and day"],
    rows: results.map((each) => [
      each.name,
      rate(each.batchPercent, "%"),
      cost(each.evictedPercent, "%"),
      cost(each.changesPerDay),
    ]),
    targets: results.flatMap(({ name, batchPercent, evictedPercent }) => [
      { name: `batch work, ${name}`, figure: rate(batchPercent, "%"), bound: BATCH_PERCENT_TARGET },
      { name: `evictions, ${name}`, figure: cost(evictedPercent, "%"), bound: EVICTED_PERCENT_TARGET },
    ]),
  };
}
