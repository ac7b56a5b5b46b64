// `tepui app ls` and `tepui app show`.
import type { ReleasedService, ReleaseView } from "../../../contract/calls/releases.ts";
import { fetchApplication } from "../../../host/definitions/releases.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { createServicesClient } from "../../client/services.ts";
import type { ServiceFlags } from "../../flags/client-settings.ts";
import { isInScope, type NamespaceFlags } from "../../flags/namespace-scope.ts";
import { table } from "../../output/table.ts";
import { print, printJson } from "../../output/terminal.ts";

export async function list(flags: ServiceFlags & NamespaceFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const response = await client.get("/v2/applications");
  const applications = response.applications.filter(({ id }) => isInScope(id, flags));
  if (flags.json === true) return printJson(applications);
  if (applications.length === 0)
    return print("There are no applications. Release one with: tepui apply FILE");
  const rows = applications.flatMap(({ id, current, releases }) =>
    releases
      .slice(0, 1)
      .map((latest) => [
        id,
        String(current ?? "-"),
        latest.number === current ? latest.status : `${latest.status} (${describe(latest)})`,
        String(latest.services.length),
        String(latest.jobs.length),
        toSeconds(latest.createdAt),
        toSeconds(latest.expiresAt),
      ]),
  );
  print(table(["NAME", "RELEASE", "STATUS", "SERVICES", "JOBS", "CHANGED", "EXPIRES"], rows));
}

export async function show(id: string, flags: ServiceFlags): Promise<void> {
  const application = await fetchApplication(await createServicesClient(flags), id);
  if (flags.json === true) return printJson(application);
  const { current, releases } = application;
  const [latest] = releases;
  const { services = [], jobs = [] } = releases.find(({ number }) => number === current) ?? latest ?? {};
  const parts = [
    ...services.map((service) => [service.id, "service", imagesOf(service)]),
    ...jobs.map((job) => [jobName(job), "job", ""]),
  ];
  const rows = releases.map((release) => [
    `${release.number}${release.number === current ? " (current)" : ""}`,
    release.status,
    toSeconds(release.createdAt),
    release.createdBy ?? "-",
    [release.kind !== "apply" && describe(release), release.reason].filter(Boolean).join(": "),
  ]);
  print([
    ...table(["PART", "KIND", "IMAGE"], parts),
    "",
    ...table(["RELEASE", "STATUS", "CREATED", "BY", "NOTE"], rows),
    ...(latest?.expiresAt === undefined ? [] : ["", `${id} expires at ${toSeconds(latest.expiresAt)}`]),
  ]);
}

function describe({ kind, number, restores }: ReleaseView): string {
  if (kind === "apply") return `release ${number}`;
  return kind === "rollback" ? `rollback to ${restores}` : kind;
}

function imagesOf({ images }: ReleasedService): string {
  return Object.entries(images)
    .map(([name, digest]) => (digest === null ? name : `${name} (${digest.slice(0, "sha256:".length + 12)})`))
    .join(", ");
}

function toSeconds(timestamp = "-"): string {
  return timestamp.replace(/\.\d+Z$/, "Z");
}
