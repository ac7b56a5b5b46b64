// The used space of named volumes. Only the leader gets the agents' reports.
import { gauge, type MetricFamily } from "../../contract/metrics/metric.ts";
import { namespaceOfVolume } from "../../state/named-volumes/namespaces.ts";
import type { BaseContext } from "../base-context.ts";

/** A namespace has the label `role`, by which members get only their own volumes. */
export function volumeMetrics({
  master,
  volumeReports,
  isLeading,
}: Pick<BaseContext, "master" | "volumeReports" | "isLeading">): readonly MetricFamily[] {
  const state = master.state();
  const measured = [...(isLeading() ? state.namedVolumes.values() : [])].flatMap((volume) => {
    const usage = volumeReports?.usageOf(volume);
    return usage === undefined
      ? []
      : {
          ...usage,
          labels: { role: namespaceOfVolume(state, volume) ?? "", owner: volume.owner, volume: volume.name },
        };
  });
  const samples = (field: "usedMb" | "capacityMb") =>
    measured.flatMap(({ labels, [field]: mb }) =>
      mb === undefined ? [] : [[labels, mb * 2 ** 20] as const],
    );
  return [
    gauge(
      "tepui_volume_used_bytes",
      "Used space of a named volume; reported by the leader.",
      samples("usedMb"),
    ),
    gauge(
      "tepui_volume_capacity_bytes",
      "Space that a named volume with a size can hold; reported by the leader.",
      samples("capacityMb"),
    ),
  ];
}
