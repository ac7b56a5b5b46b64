// A service's state and instance count, as the list and the details page show them.
import { Meter } from "../components/meter.tsx";
import { formatNumber } from "../format.ts";
import type { ServiceRow } from "./types.ts";

/** The API keeps the label "health check" for compatibility. */
export function statusName({ state, cause, canaries }: ServiceRow): string {
  if (cause === null && canaries?.isPaused === true) return "awaiting promotion";
  return cause === "health check" ? "unhealthy" : (cause ?? state);
}

export function InstanceGauge({ row: { wanted, running, unhealthy } }: { readonly row: ServiceRow }) {
  const text =
    running > wanted
      ? `${formatNumber(running)} running, ${formatNumber(wanted)} desired`
      : `${formatNumber(running)}/${formatNumber(wanted)} running`;
  return (
    <span className={unhealthy > 0 ? "gauge instances has-unhealthy" : "gauge instances"}>
      <Meter
        label={text}
        parts={[Math.max(0, running - unhealthy), unhealthy]}
        total={Math.max(wanted, running)}
      />
      <span>
        {text}
        {unhealthy > 0 && <span className="unhealthy-count">{formatNumber(unhealthy)} unhealthy</span>}
      </span>
    </span>
  );
}
