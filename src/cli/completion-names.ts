// Fetches the names of tasks, agents and other objects for shell completion. Returns none if the cluster is slow to
// respond.
import { setTimeout as sleep } from "node:timers/promises";
import { addressText } from "../kernel/address.ts";
import { requestJson } from "./client/http.ts";
import { fetchAnyStatus } from "./client/masters.ts";
import { servicesClient } from "./client/services.ts";
import { DEFAULT_PORT, parseApiAddress } from "./common-settings.ts";
import { useLogin } from "./logins.ts";

export interface Candidate {
  readonly word: string;
  /** A description of the candidate. May be empty. */
  readonly text: string;
}

/** Any longer and the shell would seem to hang. */
const PATIENCE_MS = 1_000;
const NAMES_MAX = 500;

type Ask = (masters: readonly string[]) => Promise<readonly Candidate[]>;

interface Named {
  readonly id: string;
  readonly name: string;
}

/** Keyed by the name of the argument that is being completed. */
const KINDS: Readonly<Record<string, readonly Ask[]>> = {
  task: [tasks],
  "running-task": [runningTasks],
  framework: [frameworks],
  "framework-or-task": [frameworks, tasks],
  agent: [agents],
  role: [roles],
  service: [services],
  job: [jobs],
  id: [members],
};

/** @param before the preceding arguments, which may include `--master` */
export async function namesOf(kind: string, before: readonly string[]): Promise<readonly Candidate[]> {
  const asked = Object.hasOwn(KINDS, kind) ? (KINDS[kind] ?? []) : [];
  if (asked.length === 0) return [];
  const masters = mastersIn(before);
  const found = Promise.all(asked.map((ask) => ask(masters))).then((all) => all.flat());
  return await Promise.race([found, sleep(PATIENCE_MS, [])]).catch(() => []);
}

function mastersIn(before: readonly string[]): readonly string[] {
  const at = before.findIndex((word) => /^--master(=|$)/.test(word));
  const given = before[at]?.split("=")[1] ?? (at < 0 ? process.env.TEPUI_MASTER : before[at + 1]);
  return (given ?? `127.0.0.1:${DEFAULT_PORT}`).split(",").map(parseApiAddress);
}

async function ask<Shown>(masters: readonly string[], path: string): Promise<Shown> {
  await useLogin(masters);
  const { leader } = await fetchAnyStatus(masters);
  return (await requestJson(`http://${leader?.apiAddress ?? masters[0]}${path}`)) as Shown;
}

async function tasks(masters: readonly string[]): Promise<readonly Candidate[]> {
  const shown = await ask<{ readonly tasks: readonly (Named & { readonly state: string })[] }>(
    masters,
    `/tasks?limit=${NAMES_MAX}`,
  );
  return shown.tasks.map(({ id, state }) => ({ word: id, text: state.replace(/^TASK_/, "").toLowerCase() }));
}

async function runningTasks(masters: readonly string[]): Promise<readonly Candidate[]> {
  return (await tasks(masters)).filter(({ text }) => text === "running");
}

async function frameworks(masters: readonly string[]): Promise<readonly Candidate[]> {
  const shown = await ask<{ readonly frameworks: readonly Named[] }>(masters, "/frameworks");
  return shown.frameworks.map(({ id, name }) => ({ word: name, text: id }));
}

async function agents(masters: readonly string[]): Promise<readonly Candidate[]> {
  const shown = await ask<{
    readonly slaves: readonly { readonly id: string; readonly hostname: string; readonly port: number }[];
  }>(masters, "/slaves");
  return shown.slaves.map(({ id, hostname, port }) => ({
    word: id,
    text: addressText({ host: hostname, port }),
  }));
}

async function roles(masters: readonly string[]): Promise<readonly Candidate[]> {
  const shown = await ask<{ readonly roles: readonly { readonly name: string }[] }>(masters, "/roles");
  return shown.roles.map(({ name }) => ({ word: name, text: "role" }));
}

async function members(masters: readonly string[]): Promise<readonly Candidate[]> {
  await useLogin(masters);
  return (await fetchAnyStatus(masters)).members.map(({ id, kind }) => ({ word: id, text: kind }));
}

async function services(masters: readonly string[]): Promise<readonly Candidate[]> {
  await useLogin(masters);
  const client = await servicesClient({ master: masters });
  const { apps } = await client.get<{ readonly apps: readonly { readonly id: string }[] }>("/v2/apps");
  return apps.map(({ id }) => ({ word: id.replace(/^\//, ""), text: "service" }));
}

async function jobs(masters: readonly string[]): Promise<readonly Candidate[]> {
  await useLogin(masters);
  const found = await (await servicesClient({ master: masters })).get<readonly { readonly id: string }[]>(
    "/v1/jobs",
  );
  return found.map(({ id }) => ({ word: id, text: "job" }));
}
