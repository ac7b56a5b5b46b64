// The services or the job that a definition names. A group in a file may list only some of the group's services.
import { scopedVolumeName } from "../../frameworks/shared/definitions/named-volumes.ts";
import { absolutePath, ROOT } from "../../frameworks/shared/definitions/paths.ts";
import { pathOfJob } from "../../kernel/built-in/task-ids.ts";
import { isObject } from "../../kernel/is-object.ts";
import type { DefinitionItem, Fields } from "./definition-files.ts";

/** A Metronome job has `run`, and a Chronos job has a name instead of an id. */
export function isJob({ body }: DefinitionItem): boolean {
  return isObject(body.run) || (body.id === undefined && body.name !== undefined);
}

export function definedIds(item: DefinitionItem): readonly string[] {
  return isJob(item)
    ? [pathOfJob(String(item.body.id ?? item.body.name))]
    : servicesIn(item).map(({ id }) => id);
}

/** The full names of the named volumes that the item's services mount. */
export function volumeNamesIn(item: DefinitionItem): readonly string[] {
  return servicesIn(item).flatMap(({ id, body }) =>
    [...listed(body, "container"), ...listed(body, "containers")]
      .flatMap((container) => listed(container, "volumes"))
      .flatMap(({ name }) => (typeof name === "string" ? scopedVolumeName(id, name) : [])),
  );
}

interface Service {
  readonly id: string;
  readonly body: Fields;
}

function servicesIn({ kind, body }: DefinitionItem): readonly Service[] {
  return kind === "group" ? servicesInGroup(body, ROOT) : [{ id: idOf(body, ROOT), body }];
}

function servicesInGroup(group: Fields, base: string): readonly Service[] {
  const id = idOf(group, base);
  // A response lists each pod as `{ spec }`.
  const pods = listed(group, "pods").map((pod) => (isObject(pod.spec) ? pod.spec : pod));
  return [
    ...[...listed(group, "apps"), ...pods].map((body) => ({ id: idOf(body, id), body })),
    ...listed(group, "groups").flatMap((child) => servicesInGroup(child, id)),
  ];
}

function listed(fields: Fields, name: string): readonly Fields[] {
  return [fields[name]].flat().filter(isObject);
}

function idOf({ id }: Fields, base: string): string {
  return typeof id === "string" ? absolutePath(id, base) : base;
}
