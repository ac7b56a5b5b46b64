// Tells whether a stored task mounts shared storage, such as an NFS export.

import type { StoredTaskInfo } from "../encoded-message.ts";
import { fieldsAt } from "./encoded-fields.ts";

/** The field numbers of container.volumes.source.docker_volume.driver_options.parameter. */
const DRIVER_OPTIONS = [9, 2, 5, 2, 3, 1];

interface Option {
  readonly key: string | undefined;
  readonly value: string | undefined;
}

interface Volume {
  readonly source?: {
    readonly docker_volume?: { readonly driver_options?: { readonly parameter?: readonly Option[] } };
  };
}

export function mountsSharedStorage(task: StoredTaskInfo): boolean {
  const options = typeof task === "string" ? encodedOptions(task) : decodedOptions(task);
  return options.some(({ key, value }) => key === "device" && value !== "tmpfs");
}

function encodedOptions(task: string): readonly Option[] {
  return fieldsAt(task, DRIVER_OPTIONS).map((each) => ({
    key: fieldsAt(each, [1])[0],
    value: fieldsAt(each, [2])[0],
  }));
}

function decodedOptions({
  container,
}: {
  readonly container?: { readonly volumes?: readonly Volume[] };
}): readonly Option[] {
  return (container?.volumes ?? []).flatMap(
    ({ source }) => source?.docker_volume?.driver_options?.parameter ?? [],
  );
}
