// The progress of a service's deployment.
import { Meter } from "../components/meter.tsx";
import { formatTime } from "../format.ts";
import type { Deployment } from "./types.ts";

export function DeploymentProgress({ deployment }: { readonly deployment: Deployment }) {
  const { step, steps, startedAt, actions } = deployment;
  return (
    <div className="notice">
      <strong>Deployment in progress</strong> since <time>{formatTime(startedAt)}</time>: step {step} of{" "}
      {steps}
      {actions.length > 0 &&
        `, ${actions.map(({ action, specId }) => `${formatAction(action)} ${specId}`).join(", ")}`}
      <Meter label={`Step ${step} of ${steps}`} parts={[step - 1, 1]} total={steps} />
    </div>
  );
}

/** Turns `RestartApplication` into "restart". */
function formatAction(action: string): string {
  return action.replace(/(Application|Pod)$/, "").toLowerCase();
}
