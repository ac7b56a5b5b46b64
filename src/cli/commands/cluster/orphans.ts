// `tepui orphans`: lists what a restore has kept although the backup lacks its definition.
import { Command } from "commander";
import { type Orphan, type OrphansView, orphanLines } from "../../../explain/workloads/orphans.ts";
import { clusterTarget, queryLeader } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { print, printJson } from "../../output/terminal.ts";
import { fetchLayers } from "./layer.ts";

export function orphansCommand(): Command {
  const command = new Command("orphans").description(
    "list the tasks, volumes and layers whose definitions were lost in a restore, and how to adopt or remove them",
  );
  return withSettings(command, operatorSettings).action(list);
}

async function list(flags: OperatorFlags): Promise<void> {
  const view = await queryLeader("/tepui/v1/history/orphans", clusterTarget(flags));
  const { pending } = view;
  const orphans = [...view.orphans, ...(await orphanedLayers(view, flags))];
  if (flags.json === true) return printJson({ orphans, pending });
  if (pending.length === 0 && orphans.length === 0) return print("No orphans.");
  print([...orphans.flatMap(orphanLines), ...(pending.length > 0 ? describePending(pending) : [])]);
}

function describePending(frameworks: readonly string[]): readonly string[] {
  return [
    `The list is incomplete: these frameworks have not inspected the agents since the restore: ${frameworks.join(", ")}.`,
    "If that lasts for more than a minute, run: tepui doctor cluster",
  ];
}

/** Only agents know the layers of stopped containers. */
async function orphanedLayers({ containers }: OrphansView, flags: OperatorFlags): Promise<readonly Orphan[]> {
  if (containers === null) return [];
  const known = new Set(containers);
  return (await fetchLayers(flags, false))
    .filter(
      ({ id, frameworkName, status }) => frameworkName === "docker" && status !== "in use" && !known.has(id),
    )
    .map(({ id, hostname }) => ({
      type: "layer",
      id,
      state: "orphan",
      kind: "container",
      owner: id.slice(0, 12),
      hostname,
      adopt: null,
      remove: `tepui layer rm ${id}`,
    }));
}
