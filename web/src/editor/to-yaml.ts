// Formats a definition as YAML, with its fields in the same order in the editor and in diffs.
import { stringify } from "yaml";

/** Other fields follow in alphabetical order. */
const FIELD_ORDER = [
  ...[
    "id",
    "name",
    "description",
    "cron",
    "image",
    "cmd",
    "args",
    "instances",
    "scaling",
    "cpus",
    "mem",
    "disk",
  ],
  ...["docker", "container", "containers", "containerPath", "containerPort", "env", "secrets", "schedules"],
];

export function toYaml(definition: object): string {
  const { version: _, versionInfo: __, ...fields } = definition as Readonly<Record<string, unknown>>;
  return stringify(fields, {
    lineWidth: 0,
    aliasDuplicateObjects: false,
    sortMapEntries: (a, b) => compareFields(String(a.key), String(b.key)),
  });
}

function compareFields(a: string, b: string): number {
  const rank = (name: string) =>
    FIELD_ORDER.includes(name) ? FIELD_ORDER.indexOf(name) : FIELD_ORDER.length;
  return rank(a) - rank(b) || a.localeCompare(b);
}
