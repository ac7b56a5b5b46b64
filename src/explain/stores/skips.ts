// Adds the decisions not to act to the diagnosis of a workload: those of its scheduler, and those of the master.

import { describeSkips, type Skip } from "../../kernel/declarations/skips.ts";
import type { ClusterState } from "../../state/model.ts";
import type { Diagnosis } from "../causes/model.ts";
import { findMountedVolume } from "./volume-causes.ts";

export function withSkips(
  state: ClusterState,
  diagnosis: Diagnosis,
  own: readonly Skip[] | undefined,
  volumes: readonly { readonly name: string }[],
): Diagnosis {
  const { kind, causes } = diagnosis;
  const awaitsRemoval = causes.some((cause) => "agent" in cause && cause.agent.state === "disconnected");
  const skips = [
    ...describeSkips(own, state.wall, `The ${kind}`),
    ...[...new Set(volumes.map(({ name }) => name))].flatMap((name) =>
      describeSkips(findMountedVolume(state, name)?.backups?.skips, state.wall, `Volume ${name}`),
    ),
    ...describeSkips(awaitsRemoval ? state.skips : [], state.wall, "The leader"),
  ];
  return skips.length === 0 ? diagnosis : { ...diagnosis, skips };
}
