// What is asked of services and jobs from their pages; each order asks back first.
import { useState } from "react";
import { Action } from "../actions/action.tsx";
import { pass, Refused } from "../actions/pass.ts";
import { day, number } from "../format.ts";

interface Ordered {
  readonly id: string;
  readonly kind: "app" | "pod";
  readonly wanted: number;
  readonly version: string;
  readonly versions: readonly { readonly version: string; readonly wasHealthy?: true }[];
  readonly deployments: readonly { readonly id: string }[];
}

const NEEDS = [["run_tasks"]] as const;

export function ServiceOrders({ service }: { readonly service: Ordered }) {
  const { id, kind, version, versions, deployments } = service;
  const name = id.slice(1);
  const [running] = deployments;
  const older = versions.filter((each) => each.version < version);
  const before = older.find(({ wasHealthy }) => wasHealthy) ?? older[0];
  const restart = async (): Promise<string> => {
    await pass(`services/v2/apps${id}/restart`, "POST");
    return `${name} is restarted step by step.`;
  };
  const leadBack = async (): Promise<string> => {
    await pass(`services/v2/deployments/${running?.id}`, "DELETE");
    return `${name} goes back to what it was before the change.`;
  };
  return (
    <span className="orders">
      <Scale service={service} />
      {kind === "app" && (
        <Action title="Restart" question={`Restart ${name}?`} needs={NEEDS} run={restart}>
          <p>New instances take the place of the old ones step by step, as gently as a change does.</p>
        </Action>
      )}
      <Action
        title="Roll back"
        question={`Lead ${name} back?`}
        needs={NEEDS}
        isPossible={running !== undefined}
        run={leadBack}
      >
        <p>The change that is under way ends, and the last healthy version runs again.</p>
      </Action>
      {before !== undefined && (
        <UseVersion
          service={service}
          version={before.version}
          title="Roll back"
          isPossible={running === undefined}
        />
      )}
    </span>
  );
}

function Scale({ service: { id, kind, wanted } }: { readonly service: Ordered }) {
  const [instances, setInstances] = useState(String(wanted));
  const name = id.slice(1);
  const scale = async (): Promise<string> => {
    const count = Number(instances);
    if (instances.trim() === "" || !Number.isInteger(count) || count < 0)
      throw new Error("The number of instances is a whole number, from 0 on");
    if (kind === "app") await pass(`services/v2/apps${id}`, "PUT", { instances: count });
    else {
      const pod = await pass<object>(`services/v2/pods${id}`);
      await pass(`services/v2/pods${id}`, "PUT", { ...pod, scaling: { kind: "fixed", instances: count } });
    }
    return `${name} shall have ${number(count)} ${count === 1 ? "instance" : "instances"}.`;
  };
  return (
    <Action title="Scale" question={`How many instances of ${name}?`} needs={NEEDS} run={scale}>
      <label className="amount">
        Instances
        <input
          type="number"
          min="0"
          value={instances}
          onChange={(event) => setInstances(event.target.value)}
        />
      </label>
      <p>There are to be {number(wanted)} now.</p>
    </Action>
  );
}

interface UseVersionProps {
  readonly service: Ordered;
  readonly version: string;
  readonly title: string;
  readonly isPossible?: boolean;
}

export function UseVersion({ service, version, title, isPossible = true }: UseVersionProps) {
  const { id, kind } = service;
  const name = id.slice(1);
  const use = async (): Promise<string> => {
    if (kind === "app") await pass(`services/v2/apps${id}`, "PUT", { version });
    else {
      const older = await pass<object>(`services/v2/pods${id}::versions/${version}`);
      await pass(`services/v2/pods${id}`, "PUT", older);
    }
    return `${name} goes back to how it was at ${day(Date.parse(version))}.`;
  };
  return (
    <Action
      title={title}
      question={`Back to the version of ${day(Date.parse(version))}?`}
      needs={NEEDS}
      isPossible={isPossible}
      run={use}
    >
      <p>New instances of that version take the place of those that run, step by step.</p>
    </Action>
  );
}

/** Who has ended meanwhile keeps the others from nothing. */
function unlessGone(error: unknown): void {
  if (!(error instanceof Refused) || error.status !== 404) throw error;
}

interface JobOrdersProps {
  readonly id: string;
  /** Ids of those that are under way. */
  readonly running: readonly string[];
}

export function JobOrders({ id, running }: JobOrdersProps) {
  const path = `services/v1/jobs/${encodeURIComponent(id)}/runs`;
  const runNow = async (): Promise<string> => {
    await pass(path, "POST", {});
    return `${id} runs, or waits for room.`;
  };
  const stop = async (): Promise<string> => {
    for (const run of running) await pass(`${path}/${run}/actions/stop`, "POST", {}).catch(unlessGone);
    return `${id} was told to end.`;
  };
  return (
    <span className="orders">
      <Action title="Run now" question={`Run ${id} now?`} needs={NEEDS} run={runNow}>
        <p>It runs once, beside its schedules.</p>
      </Action>
      <Action
        title="Stop"
        question={`Stop ${id}?`}
        needs={NEEDS}
        isDangerous
        isPossible={running.length > 0}
        run={stop}
      >
        <p>
          {running.length === 1 ? "Its run ends" : `Its ${number(running.length)} runs end`}; its schedules go
          on.
        </p>
      </Action>
    </span>
  );
}
