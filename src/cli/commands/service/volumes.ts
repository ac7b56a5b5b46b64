// `tepui service volumes`, and the reports on retained volumes that other commands print when they delete a service.

import type { Command } from "commander";
import type { VolumeView } from "../../../frameworks/services/api/responses.ts";
import { allVolumesOf } from "../../../frameworks/services/core/members/member-spec.ts";
import { unreachableTimeoutsOf } from "../../../frameworks/services/core/run-spec.ts";
import type { DesiredState, RunSpec } from "../../../frameworks/services/model.ts";
import { absolutePath, isWithin } from "../../../frameworks/shared/definitions/paths.ts";
import { shownName } from "../../../kernel/agents/name.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { checkVolumeDrivers } from "../../client/volume-drivers.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { confirmDeletion, yesSetting } from "../../output/confirm.ts";
import { table } from "../../output/table.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import { undefinedIfNotFound } from "./progress.ts";

export function addVolumes(parent: Command): void {
  const command = parent
    .command("volumes")
    .description("list persistent volumes, or delete the retained volumes of a service")
    .argument("[name]", "a service or a group")
    .option("--rm", "delete the retained volumes and their data; asks for those of a group");
  withSettings(command, [...serviceSettings, jsonSetting, yesSetting]).action(run);
}

async function run(
  name: string | undefined,
  flags: ServiceFlags & { readonly rm?: boolean; readonly yes?: boolean },
  command: Command,
): Promise<void> {
  if (flags.rm === true && name === undefined) return command.error("error: --rm requires a service name");
  const client = await createServicesClient(flags);
  const id = absolutePath(name ?? flags.namespace ?? "/");
  if (flags.rm === true) await confirmGroupVolumes(client, [id], flags, "retained");
  const volumes =
    flags.rm === true
      ? (await client.send("DELETE", `/v2/volumes${id}`)).volumes
      : (await client.get("/v2/volumes")).volumes.filter(({ service }) => covers(id, service));
  if (flags.json === true) printJson({ volumes });
  else if (flags.rm === true) print(volumes.map((each) => `deleted ${describe(each)}`));
  else print(table(["SERVICE", "VOLUME", "MB", "AGENT", "STATE"], volumes.map(row)));
}

/** Asks before the volumes of services that only their group names are deleted. @throws Error unless the user agrees */
export async function confirmGroupVolumes(
  client: ServicesClient,
  ids: readonly string[],
  flags: { readonly yes?: boolean },
  only?: VolumeView["state"],
): Promise<void> {
  if (flags.yes === true) return;
  const { volumes } = await client.get("/v2/volumes");
  const unnamed = volumes.filter(
    ({ service, state }) =>
      state === (only ?? state) && !ids.includes(service) && ids.some((id) => covers(id, service)),
  );
  if (unnamed.length > 0) await confirmDeletion(unnamed.map(describe), flags);
}

function row(volume: VolumeView): readonly string[] {
  const { service, containerPath, size, state } = volume;
  return [service, containerPath, String(size ?? ""), shownName(volume), state];
}

function describe(volume: VolumeView): string {
  return `volume ${volume.containerPath} of ${volume.service} on ${shownName(volume)}`;
}

export function covers(id: string, service: string): boolean {
  return service === id || isWithin(service, id);
}

/**
 * Names the named volumes of deleted services, except those that a remaining service mounts.
 * @param before the desired state before the deletion
 * @param ids deleted services or groups
 */
export function namedVolumeNotices(before: DesiredState, ids: readonly string[]): readonly string[] {
  const [ofDeleted, ofRemaining] = [new Set<string>(), new Set<string>()];
  for (const [id, spec] of before.specs) {
    const names = ids.some((each) => covers(each, id)) ? ofDeleted : ofRemaining;
    for (const { name } of allVolumesOf(spec)) names.add(name);
  }
  return [...ofDeleted]
    .filter((name) => !ofRemaining.has(name))
    .map((name) => `retained named volume ${name}; to delete it and its data, run: tepui volume rm ${name}`);
}

/** @param ids deleted services or groups */
export async function reportRetainedVolumes(client: ServicesClient, ids: readonly string[]): Promise<void> {
  const list = ids.length === 0 ? undefined : await undefinedIfNotFound(client.get("/v2/volumes"));
  for (const id of ids) {
    const retained = list?.volumes.filter(({ service }) => covers(id, service)) ?? [];
    for (const volume of retained) printNotice(`retained ${describe(volume)}`);
    if (retained.length === 0) continue;
    printNotice(
      `a new service with the same name will reuse this data; to delete it, run: tepui service volumes --rm ${id}`,
    );
  }
}

/** @throws RejectedError if the service could not mount a volume with the driver that it names */
export function checkServiceDrivers(spec: RunSpec, { master }: ServiceFlags): Promise<void> {
  const waits = unreachableTimeoutsOf(spec) === undefined;
  return checkVolumeDrivers(master, allVolumesOf(spec), waits ? spec.definition.id : undefined);
}
