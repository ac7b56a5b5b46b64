// Operator actions on agents and frameworks.

import { useState } from "react";
import { operatorCall } from "../api/proxy.ts";
import { callLeader } from "../api/routes.ts";
import { formatCount } from "../format.ts";
import { Action } from "./action.tsx";
import { DrainedServices } from "./drained-services.tsx";
import { DrainedVolumes } from "./drained-volumes.tsx";
import { OwnerNote } from "./owner-note.tsx";

const DRAIN_CHOICES = [
  ["stopsBatch", "Stop jobs and other batch tasks now; the tasks of jobs then start again elsewhere"],
  ["keepVolumes", "Leave all volumes on the agent, and stop their tasks"],
  ["stopContainers", "Stop the Docker containers that cannot move"],
] as const;
const NO_CHOICES = { stopsBatch: false, keepVolumes: false, stopContainers: false };

interface AgentActionsProps {
  readonly id: string;
  readonly host: string;
  readonly tasks: number;
  /** Whether the agent is drained, draining or deactivated. Its resources are then not offered. */
  readonly isDeactivated: boolean;
}

export function AgentActions({ id, host, tasks, isDeactivated }: AgentActionsProps) {
  const agent_id = { value: id };
  const [choices, setChoices] = useState(NO_CHOICES);
  const { stopsBatch, ...consent } = choices;
  const request = { agent: id, ...consent };
  const drain = async (): Promise<string> => {
    await callLeader("POST /tepui/v1/drains", {
      body: { ...request, ...(stopsBatch && { waitSeconds: 0 }) },
    });
    return `Draining ${host}. The drain continues if you close this page.`;
  };
  const reactivate = async (): Promise<string> => {
    await operatorCall("leader", "REACTIVATE_AGENT", { agent_id, cancel_drain: true });
    return `Reactivated ${host}.`;
  };
  // Both actions stay mounted, so that one's result dialog stays open when the other's button appears.
  return (
    <>
      <Action
        title="Reactivate"
        heading={`Reactivate ${host}?`}
        permissions={[["reactivate_agents"]]}
        isAvailable={isDeactivated}
        run={reactivate}
      >
        <p>
          The agent's free resources will be offered to frameworks again. A drain in progress is canceled.
        </p>
      </Action>
      <Action
        title="Drain"
        heading={`Drain ${host}?`}
        permissions={[["drain_agents"]]}
        isDangerous
        isAvailable={!isDeactivated}
        onOpen={() => setChoices(NO_CHOICES)}
        run={drain}
        preview={
          <>
            <DrainedVolumes request={request} />
            <DrainedServices id={id} />
          </>
        }
      >
        <p>
          {tasks === 0
            ? "The agent has no tasks."
            : `The agent has ${formatCount(tasks, "task")}. The drain waits for batch tasks to finish. Volumes and services then move to other agents where they can, and other tasks are killed.`}
        </p>
        {DRAIN_CHOICES.map(([name, text]) => (
          <label key={name} className="choice">
            <input
              type="checkbox"
              checked={choices[name]}
              onChange={({ target }) => setChoices({ ...choices, [name]: target.checked })}
            />{" "}
            {text}
          </label>
        ))}
        <p>The agent receives no new tasks until it is reactivated.</p>
      </Action>
    </>
  );
}

interface TearDownFrameworkProps {
  readonly id: string;
  readonly name: string;
  readonly owner?: string | null;
  readonly tasks?: number;
  readonly isAvailable: boolean;
}

export function TearDownFramework({ id, name, owner = null, tasks, isAvailable }: TearDownFrameworkProps) {
  const victims = tasks === undefined ? "all of its tasks" : formatCount(tasks, "task");
  const tearDown = async (): Promise<string> => {
    await operatorCall("leader", "TEARDOWN", { framework_id: { value: id } });
    return `Tore down ${name}.`;
  };
  return (
    <Action
      title="Tear down"
      heading={`Tear down ${name}?`}
      permissions={[["teardown", "framework", id]]}
      isDangerous
      isAvailable={isAvailable}
      run={tearDown}
    >
      <OwnerNote subject="framework" owner={owner} />
      <p>
        {tasks === 0 ? "The framework has no tasks." : `This kills ${victims}.`} The framework cannot
        subscribe again with the same ID.
      </p>
    </Action>
  );
}
