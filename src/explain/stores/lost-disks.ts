// Names the command that helps a service whose instance waits for a disk that may never return.

import { instanceIdOf } from "../../frameworks/services/core/tasks/find-task.ts";
import { memberNameOf, ownVolumesOf } from "../../frameworks/services/definitions/members.ts";
import type { Instance, RunSpec, TaskFailure } from "../../frameworks/services/model.ts";
import { asId } from "../../kernel/ids.ts";
import { diskInDoubt } from "../../state/decide/agents/disk-copies.ts";
import { isConnected } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import { isBeingRestored, persistentVolumeOf } from "../../state/named-volumes/model.ts";
import type { Diagnosis } from "../causes/model.ts";
import { findMountedVolume } from "./volume-causes.ts";

interface Service {
  readonly spec: RunSpec;
  readonly instances: readonly Instance[];
  readonly failure: TaskFailure | undefined;
}

/** The reasons of named volumes have the remedies for the other services. */
export function withLostDisks(state: ClusterState, diagnosis: Diagnosis, service: Service): Diagnosis {
  const wanted = service.instances.filter(({ goal }) => goal === "Running");
  const causes = diagnosis.causes.map((cause) => {
    if (cause.kind !== "volume-agent-absent") return cause;
    const resident = wanted.find(
      ({ place }) => place?.agentId === cause.agent.id && place.volumes.length > 0,
    );
    const doubt = diskInDoubt(state, asId(cause.agent.id));
    return resident === undefined ? cause : { ...cause, advice: doubt?.reason ?? residentRemedy(resident) };
  });
  const ofMembers = wanted
    .flatMap((each) => memberRemedy(state, service, each) ?? [])
    .map((reason) => ({ kind: "named-volume", reason }) as const);
  return { ...diagnosis, causes: [...causes, ...ofMembers] };
}

function memberRemedy(
  state: ClusterState,
  { spec, failure }: Service,
  instance: Instance,
): string | undefined {
  const { id, specId, member, condition } = instance;
  if (member === undefined || spec.kind !== "app") return undefined;
  const name = memberNameOf(specId, member.number);
  if (member.state === "replacing")
    return `${name} is being replaced, and starts when its volumes are neither in use, nor moving, nor being restored`;
  const isLost = ownVolumesOf(spec.definition, member.number)
    .flatMap((each) => findMountedVolume(state, each) ?? [])
    .filter((each) => each.rbd === undefined && !isBeingRestored(each))
    .some(
      (each) => !isConnected(state.agents.get(each.agentId)) || persistentVolumeOf(state, each) === undefined,
    );
  const isDamaged =
    failure?.cause === "volume-unavailable" && instanceIdOf(failure.taskId) === id && condition !== "Running";
  if (!isLost && !isDamaged) return undefined;
  return `${name} waits for its disk. If the disk is gone, run \`tepui service replace ${specId} --member ${member.number}\`: the member starts empty, and its old volume is kept`;
}

function residentRemedy({ id, specId }: Instance): string {
  return `If the disk is gone, run \`tepui service replace ${specId} --instance ${id}\`: an instance with an empty volume starts`;
}
