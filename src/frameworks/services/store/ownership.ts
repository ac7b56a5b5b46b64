// Which service or group each of the services' records belongs to, for a quarantine.
import { pathInId } from "../../../kernel/built-in/task-ids.ts";
import { isObject } from "../../../kernel/is-object.ts";
import { parseStored, type StoredText, splitKey, typeOfKey } from "../../runtime/records/codec.ts";
import type { Ownership, Quarantine } from "../../runtime/records/quarantine.ts";
import { inflate } from "./codec.ts";
import { SERVICES_RECORDS } from "./records.ts";

export const SERVICES_OWNERSHIP: Ownership = {
  ownersOf,
  ownerOfTask: (id) => pathInId("services", id),
  describe: (path) => path,
};

function ownersOf({ key, value }: StoredText): readonly string[] {
  const [kind, id] = splitKey(key);
  if (kind === "claims") return [`/${id}`];
  if (kind === "spec") return /^(\/.+)@/.exec(id)?.slice(1) ?? [];
  if (kind === "release") return [releasesOwnerOf(id.slice(0, id.lastIndexOf("@")))];
  if (kind === "deployment") return deployedBy(parseStored(value, inflate));
  if (id === "/" || typeOfKey(SERVICES_RECORDS, kind) === undefined) return [];
  const path = id.startsWith("/") ? id : pathInId("services", id);
  return path === undefined ? [] : [path];
}

/** No service has this path, so an unreadable release stops none. */
export function releasesOwnerOf(application: string): string {
  return `${application}/RELEASES`;
}

function deployedBy(deployment: unknown): readonly string[] {
  if (!isObject(deployment) || !isObject(deployment.after) || !Array.isArray(deployment.steps)) return [];
  const inSteps = deployment.steps
    .flat()
    .flatMap((each) => (typeof each?.specId === "string" ? each.specId : []));
  return [...new Set([...Object.keys(deployment.after), ...inSteps])];
}

/** Another service with one of these ports would get the quarantined service's requests. The text may be invalid JSON. */
export function quarantinedPorts(quarantine: Quarantine | undefined): readonly number[] {
  return (quarantine?.entries ?? []).flatMap(({ key, value }) => {
    const text = key.startsWith("spec/") ? (JSON.stringify(parseStored(value, inflate)) ?? value) : "";
    return [...text.matchAll(/"(?:port|servicePort)":(\d+)/g)].map(([, port]) => Number(port));
  });
}
