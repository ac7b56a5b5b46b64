// Operator actions on services and jobs.

import { useState } from "react";
import { jobName, pathOfJob } from "../../../src/kernel/built-in/task-ids.ts";
import { listNames } from "../../../src/kernel/text/list-names.ts";
import { type Permissions, useIsMember } from "../api/identity.ts";
import { HttpError, proxyRequest } from "../api/proxy.ts";
import { RollbackNotice } from "../applications/links.tsx";
import { EditLink } from "../editor/links.tsx";
import { formatCount, formatDateTime, formatNumber } from "../format.ts";
import type { Deployment, Service } from "../services/types.ts";
import { Action } from "./action.tsx";
import { DeleteAction } from "./delete-action.tsx";
import { OwnerNote } from "./owner-note.tsx";

export function usePermissions(path: string): Permissions {
  return useIsMember() ? [["change_services", path]] : [["run_tasks"]];
}

/** The scheduler chooses the version, unless the query names one. */
async function rollBack(id: string, query = ""): Promise<string> {
  const { services } = await proxyRequest(`services/v2/rollbacks${id}?${query}`, "POST");
  const sentences = services.map(({ id: path, restoredVersion }) =>
    restoredVersion === undefined
      ? `Deleting ${path.slice(1)}, which the deployment had created.`
      : `Started rolling back ${path.slice(1)} to the version of ${formatDateTime(Date.parse(restoredVersion))}.`,
  );
  return sentences.join(" ");
}

export function ServiceActions({ service }: { readonly service: Service }) {
  const { id, kind, version, versions, deployments } = service;
  const name = id.slice(1);
  const permissions = usePermissions(id);
  const [deployment] = deployments;
  const restart = async (force: boolean): Promise<string> => {
    await proxyRequest(`services/v2/apps${id}/restart?scoped=true&force=${force}`, "POST");
    return `Started a rolling restart of ${name}.`;
  };
  return (
    <span className="actions">
      <EditLink kind="services" id={id} />
      <Scale service={service} />
      {kind === "app" && (
        <Action title="Restart" heading={`Restart ${name}?`} permissions={permissions} run={restart}>
          <p>All instances are replaced in a rolling restart, using the service's upgrade strategy.</p>
        </Action>
      )}
      <Action
        title="Roll back"
        heading={`Roll back ${name}?`}
        permissions={permissions}
        isAvailable={deployment === undefined && versions.some((each) => each.version < version)}
        preview={<RollbackNotice id={id} />}
        run={(force) => rollBack(id, `force=${force}`)}
      >
        <p>A rolling update replaces the running instances with the last healthy version.</p>
      </Action>
      <DeleteAction kind={kind} id={id} permissions={permissions} />
    </span>
  );
}

export function DeploymentActions({
  service: { id, canaries },
  deployment,
}: {
  readonly service: Service;
  readonly deployment: Deployment;
}) {
  const { isScaling } = deployment;
  const permissions = usePermissions(id);
  const stop = async (): Promise<string> => {
    await proxyRequest(`services/v2/deployments/${deployment.id}?force=true`, "DELETE");
    return "Stopped the deployment.";
  };
  const promote = async (): Promise<string> => {
    await proxyRequest(`services/v2/canaries${id}/promote`, "POST");
    return "Promoted the canaries.";
  };
  return (
    <span className="actions">
      <Action
        title="Promote"
        heading={`Promote the canaries of ${id.slice(1)}?`}
        permissions={permissions}
        isAvailable={canaries?.isPaused === true}
        run={promote}
      >
        <p>A rolling update replaces the stable instances with the new version.</p>
      </Action>
      <Action
        title="Roll back"
        heading={`Roll back ${id.slice(1)}?`}
        permissions={permissions}
        preview={!isScaling && <RollbackNotice id={id} />}
        run={() => rollBack(id, `deployment=${isScaling}`)}
      >
        <p>
          {isScaling
            ? "This undoes the scaling, and all other changes of the same deployment."
            : "This restores the last healthy version of the service, and of the services that wait for it. If the deployment creates one of them, this deletes it."}
        </p>
      </Action>
      <Action
        title="Stop deployment"
        heading="Stop the deployment?"
        permissions={permissions}
        isAvailable={canaries === undefined}
        run={stop}
      >
        <StopEffects deployment={deployment} />
      </Action>
    </span>
  );
}

function StopEffects({ deployment }: { readonly deployment: Deployment }) {
  const { awaitedReleases, rolledBackByStop, services } = deployment;
  const names = (ids: readonly string[]) => listNames(ids.map((id) => id.slice(1)));
  return (
    <>
      {awaitedReleases.length > 0 && (
        <p className="notice">
          The release step of {names(awaitedReleases)} has not finished. If it is running, this{" "}
          <strong>kills it</strong>, and does not undo what it has done.
        </p>
      )}
      {rolledBackByStop.length > 0 && (
        <p>
          This rolls {names(rolledBackByStop)} back to the previous version. A service that the deployment
          creates is deleted instead.
        </p>
      )}
      {services > rolledBackByStop.length && (
        <p>
          No further instances{rolledBackByStop.length > 0 && " of the other services"} are replaced. Running
          instances keep their versions, and new ones use the new version.
        </p>
      )}
    </>
  );
}

function Scale({ service: { id, kind, wanted } }: { readonly service: Service }) {
  const [instances, setInstances] = useState(String(wanted));
  const name = id.slice(1);
  const permissions = usePermissions(id);
  const scale = async (force: boolean): Promise<string> => {
    const query = `scoped=true&force=${force}`;
    const count = Number(instances);
    if (instances.trim() === "" || !Number.isInteger(count) || count < 0)
      throw new Error("The number of instances must be a non-negative integer");
    if (kind === "app") await proxyRequest(`services/v2/apps${id}?${query}`, "PUT", { instances: count });
    else {
      const pod = await proxyRequest<object>(`services/v2/pods${id}`);
      await proxyRequest(`services/v2/pods${id}?${query}`, "PUT", {
        ...pod,
        scaling: { kind: "fixed", instances: count },
      });
    }
    return `Scaling ${name} to ${formatCount(count, "instance")}.`;
  };
  return (
    <Action
      title="Scale"
      heading={`Scale ${name}`}
      permissions={permissions}
      onOpen={() => setInstances(String(wanted))}
      run={scale}
    >
      <label className="inline-field">
        Instances
        <input
          type="number"
          min="0"
          value={instances}
          onChange={(event) => setInstances(event.target.value)}
        />
      </label>
      <p>Current desired count: {formatNumber(wanted)}</p>
    </Action>
  );
}

export function RollBackToVersion({ id, version }: { readonly id: string; readonly version: string }) {
  return (
    <Action
      title="Revert"
      heading={`Roll back to the version of ${formatDateTime(Date.parse(version))}?`}
      permissions={usePermissions(id)}
      preview={<RollbackNotice id={id} />}
      run={(force) => rollBack(id, `to=${encodeURIComponent(version)}&force=${force}`)}
    >
      <p>A rolling update replaces the running instances with this version. Their number stays the same.</p>
    </Action>
  );
}

/** A run that has already finished must not prevent stopping the others. */
function ignoreNotFound(error: unknown): void {
  if (!(error instanceof HttpError) || error.status !== 404) throw error;
}

interface JobActionsProps {
  readonly id: string;
  /** The IDs of the active runs. */
  readonly activeRuns: readonly { readonly id: string; readonly owner?: string }[];
  /** The name has only submissions, so there is no definition to edit or to run. */
  readonly isOneOff: boolean;
}

export function JobActions({ id, activeRuns, isOneOff }: JobActionsProps) {
  const owners = [...new Set(activeRuns.flatMap(({ owner }) => owner ?? []))];
  const name = jobName(id);
  const permissions = usePermissions(pathOfJob(id));
  const path = `services/v1/jobs/${encodeURIComponent(id)}/runs`;
  const runNow = async (): Promise<string> => {
    await proxyRequest(path, "POST", {});
    return `Created a run of ${name}. It starts as soon as resources are available.`;
  };
  const stop = async (): Promise<string> => {
    for (const run of activeRuns)
      await proxyRequest(`${path}/${run.id}/actions/stop`, "POST", {}).catch(ignoreNotFound);
    return `Stopping ${name}.`;
  };
  return (
    <span className="actions">
      {!isOneOff && <EditLink kind="jobs" id={id} />}
      <Action
        title="Run now"
        heading={`Run ${name} now?`}
        permissions={permissions}
        isAvailable={!isOneOff}
        run={runNow}
      >
        <p>This starts one run, in addition to any scheduled runs.</p>
      </Action>
      <Action
        title="Stop"
        heading={`Stop ${name}?`}
        permissions={permissions}
        isDangerous
        isAvailable={activeRuns.length > 0}
        run={stop}
      >
        <p>
          This stops {formatCount(activeRuns.length, "active run")}.
          {isOneOff ? "" : " The job's schedules stay enabled."}
        </p>
        {owners.length > 0 && <p>This work belongs to {owners.join(", ")}.</p>}
      </Action>
      <DeleteAction kind="job" id={id} permissions={permissions} />
    </span>
  );
}

interface RetryActionProps {
  readonly id: string;
  readonly runId: string;
  readonly isAvailable: boolean;
}

export function RetryAction({ id, runId, isAvailable }: RetryActionProps) {
  const permissions = usePermissions(pathOfJob(id));
  const retry = async (): Promise<string> => {
    await proxyRequest(`services/v1/jobs/${encodeURIComponent(id)}/runs/${runId}/actions/retry`, "POST", {});
    return "The tasks start as soon as resources are available.";
  };
  return (
    <Action
      title="Retry failed"
      heading={`Retry run ${runId}?`}
      permissions={permissions}
      isAvailable={isAvailable}
      run={retry}
    >
      <p>This repeats the tasks that have not succeeded, with the command and the resources that they had.</p>
    </Action>
  );
}

interface CancelRunProps {
  readonly id: string;
  readonly runId: string;
  readonly owner: string | null;
  /** The queue cancels a run, and a job's page stops it. */
  readonly verb: "Cancel" | "Stop";
  readonly isAvailable?: boolean;
}

export function CancelRun({ id, runId, owner, verb, isAvailable = true }: CancelRunProps) {
  const permissions = usePermissions(pathOfJob(id));
  const cancel = async (): Promise<string> => {
    await proxyRequest(`services/v1/jobs/${encodeURIComponent(id)}/runs/${runId}/actions/stop`, "POST", {});
    return `${verb === "Stop" ? "Stopping" : "Canceled"} run ${runId}.`;
  };
  return (
    <Action
      title={`${verb} run`}
      heading={`${verb} this run of ${jobName(id)}?`}
      permissions={permissions}
      isDangerous
      isAvailable={isAvailable}
      dismissTitle="Keep run"
      run={cancel}
    >
      <OwnerNote subject="run" owner={owner} />
      <p>
        Run <code>{runId}</code> leaves the queue, and any of its tasks that have started are killed. Other
        runs continue.
      </p>
    </Action>
  );
}
