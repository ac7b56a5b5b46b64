// The progress of a service's deployment.
import { DeploymentActions } from "../actions/service-actions.tsx";
import { Meter } from "../components/meter.tsx";
import { formatCount, formatNumber, formatTimestamp } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import type { Canaries, Deployment, Service } from "./types.ts";

export function DeploymentProgress({
  service,
  deployment,
}: {
  readonly service: Service;
  readonly deployment: Deployment;
}) {
  const { at } = useUiLocation();
  const { step, steps, startedAt, actions, failure } = deployment;
  const { id, updated, wanted, canaries } = service;
  if (canaries !== undefined)
    return <CanaryProgress service={service} deployment={deployment} canaries={canaries} />;
  const progress = `${formatNumber(Math.min(updated, wanted))} of ${formatCount(wanted, "instance")} up to date`;
  const current = actions
    .map(({ action, specId }) => `${formatAction(action)} ${specId.slice(1)}`)
    .join(", ");
  return (
    <div className="notice deployment">
      <header>
        <span>
          <strong>{failure ? "The deployment is failing" : "Deployment in progress"}</strong>
          {failure ? ". It started at" : " since"} <time>{formatTimestamp(startedAt)}</time>: {progress}
          {steps > 1 && ` (step ${step} of ${steps}: ${current})`}
        </span>
        {at === "" && <DeploymentActions service={service} deployment={deployment} />}
      </header>
      <Failure id={id} failure={failure} />
      <Meter label={progress} parts={[updated]} total={wanted} />
    </div>
  );
}

function Failure({ id, failure }: { readonly id: string; readonly failure: Deployment["failure"] }) {
  if (failure === undefined) return null;
  const { service, message } = failure;
  return (
    <p className="error">
      New instances{service !== id && ` of ${service.slice(1)}`} keep exiting: {message}
    </p>
  );
}

/** A failed release step has a card of its own. */
const FAILURES: Readonly<Record<string, string>> = {
  "rolled-back": "was rolled back",
  canceled: "was canceled",
};

/** Shows the recorded outcome of the newest version, unless that has succeeded. */
export function DeploymentFailure({ service: { versions } }: { readonly service: Service }) {
  const { outcome = "", reason } = versions[0] ?? {};
  if (FAILURES[outcome] === undefined) return null;
  return (
    <div className="notice">
      <strong>
        The deployment of v{versions.length} {FAILURES[outcome]}
      </strong>
      {reason === undefined ? "." : `: ${reason}`}
    </div>
  );
}

function CanaryProgress(props: {
  readonly service: Service;
  readonly deployment: Deployment;
  readonly canaries: Canaries;
}) {
  const { at } = useUiLocation();
  const { healthy, desired, stableHealthy, isPaused, promoteAfterSeconds } = props.canaries;
  const progress = `${formatNumber(healthy)} of ${formatNumber(desired)} canaries healthy`;
  return (
    <div className="notice deployment">
      <header>
        <span>
          <strong>{isPaused ? "Deployment paused" : "Waiting for the canaries"}</strong>: {progress}, beside{" "}
          {formatCount(stableHealthy, "stable instance")}.
          {promoteAfterSeconds !== undefined &&
            ` The update continues once the canaries have been healthy for ${formatNumber(promoteAfterSeconds)} s.`}
        </span>
        {at === "" && <DeploymentActions {...props} />}
      </header>
      <Failure id={props.service.id} failure={props.deployment.failure} />
      <Meter label={progress} parts={[healthy]} total={healthy + stableHealthy} />
    </div>
  );
}

/** Turns `RestartApplication` into "restart". */
function formatAction(action: string): string {
  return action.replace(/(Application|Pod)$/, "").toLowerCase();
}
