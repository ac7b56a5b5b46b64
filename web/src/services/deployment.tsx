// The progress of a service's deployment.
import { DeploymentActions } from "../actions/service-actions.tsx";
import { Meter } from "../components/meter.tsx";
import { formatCount, formatNumber, formatTimestamp } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import type { Deployment, Service } from "./types.ts";

export function DeploymentProgress({
  service,
  deployment,
}: {
  readonly service: Service;
  readonly deployment: Deployment;
}) {
  const { at } = useUiLocation();
  const { step, steps, startedAt, actions } = deployment;
  const { id, updated, wanted } = service;
  const progress = `${formatNumber(Math.min(updated, wanted))} of ${formatCount(wanted, "instance")} up to date`;
  const current = actions
    .map(({ action, specId }) => `${formatAction(action)} ${specId.slice(1)}`)
    .join(", ");
  return (
    <div className="notice deployment">
      <header>
        <span>
          <strong>Deployment in progress</strong> since <time>{formatTimestamp(startedAt)}</time>: {progress}
          {steps > 1 && ` (step ${step} of ${steps}: ${current})`}
        </span>
        {at === "" && <DeploymentActions id={id} deploymentId={deployment.id} />}
      </header>
      <Meter label={progress} parts={[updated]} total={wanted} />
    </div>
  );
}

/** Turns `RestartApplication` into "restart". */
function formatAction(action: string): string {
  return action.replace(/(Application|Pod)$/, "").toLowerCase();
}
