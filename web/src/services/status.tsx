// A service's state and instance count, as the list and the details page show them.
import { Meter } from "../components/meter.tsx";
import { formatNumber } from "../format.ts";
import type { ServiceRow } from "./types.ts";

export function InstanceGauge({ row }: { readonly row: ServiceRow }) {
  const { wanted, running, unhealthy } = row;
  // An instance that has not passed its checks yet is neither healthy nor counted as unhealthy.
  const healthy = Math.min(row.healthy, running);
  const text =
    running > wanted
      ? `${formatNumber(running)} running, ${formatNumber(wanted)} desired`
      : `${formatNumber(running)}/${formatNumber(wanted)} running`;
  return (
    <span
      className={
        unhealthy > 0 || row.status === "unhealthy" ? "gauge instances has-unhealthy" : "gauge instances"
      }
    >
      <Meter label={text} parts={[healthy, running - healthy]} total={Math.max(wanted, running)} />
      <span>
        {text}
        {unhealthy > 0 && <span className="unhealthy-count">{formatNumber(unhealthy)} unhealthy</span>}
      </span>
    </span>
  );
}
