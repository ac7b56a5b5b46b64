// Fetches the names of tasks, agents and other objects for shell completion. Returns none if the cluster is slow to
// respond.

import { setTimeout as sleep } from "node:timers/promises";
import { formatAddress } from "../../../kernel/address.ts";
import { declaredName } from "../../../kernel/agents/name.ts";
import { requestJson } from "../../client/http.ts";
import { fetchAnyStatus } from "../../client/masters.ts";
import { useLogin } from "../../client/saved-logins.ts";
import { createServicesClient } from "../../client/services.ts";
import { DEFAULT_PORT, parseApiAddress } from "../../flags/common-settings.ts";
import { withoutHttps } from "../../flags/settings.ts";
import type { AgentRow } from "../cluster/agent-calls.ts";

export interface Candidate {
  readonly word: string;
  /** A description of the candidate. May be empty. */
  readonly description: string;
}

/** Any longer and the shell would seem to hang. */
const TIMEOUT_MS = 1_000;
const NAMES_MAX = 500;

type NameSource = (masters: readonly string[]) => Promise<readonly Candidate[]>;

interface Named {
  readonly id: string;
  readonly name: string;
}

/** Keyed by the name of the argument that is being completed. */
const SOURCES: Readonly<Record<string, readonly NameSource[]>> = {
  task: [tasks],
  "running-task": [runningTasks],
  framework: [frameworks],
  "framework-or-task": [frameworks, tasks],
  agent: [agents],
  role: [roles],
  namespace: [namespaces],
  service: [services],
  job: [jobs],
  id: [members],
};

/** @param before the preceding arguments, which may include `--master` */
export async function fetchNames(kind: string, before: readonly string[]): Promise<readonly Candidate[]> {
  const sources = Object.hasOwn(SOURCES, kind) ? (SOURCES[kind] ?? []) : [];
  if (sources.length === 0) return [];
  const masters = findMasters(before);
  const found = Promise.all(sources.map((source) => source(masters))).then((all) => all.flat());
  return await Promise.race([found, sleep(TIMEOUT_MS, [])]).catch(() => []);
}

function findMasters(before: readonly string[]): readonly string[] {
  const at = before.findIndex((word) => /^--master(=|$)/.test(word));
  const addresses = before[at]?.split("=")[1] ?? (at < 0 ? process.env.TEPUI_MASTER : before[at + 1]);
  return (addresses ?? `127.0.0.1:${DEFAULT_PORT}`).split(",").map(withoutHttps).map(parseApiAddress);
}

async function query<T>(masters: readonly string[], path: string): Promise<T> {
  await useLogin(masters);
  const { leader } = await fetchAnyStatus(masters);
  return (await requestJson(`http://${leader?.apiAddress ?? masters[0]}${path}`)) as T;
}

async function tasks(masters: readonly string[]): Promise<readonly Candidate[]> {
  const response = await query<{ readonly tasks: readonly (Named & { readonly state: string })[] }>(
    masters,
    `/tasks?limit=${NAMES_MAX}`,
  );
  return response.tasks.map(({ id, state }) => ({
    word: id,
    description: state.replace(/^TASK_/, "").toLowerCase(),
  }));
}

async function runningTasks(masters: readonly string[]): Promise<readonly Candidate[]> {
  return (await tasks(masters)).filter(({ description: text }) => text === "running");
}

async function frameworks(masters: readonly string[]): Promise<readonly Candidate[]> {
  const response = await query<{ readonly frameworks: readonly Named[] }>(masters, "/frameworks");
  return response.frameworks.map(({ id, name }) => ({ word: name, description: id }));
}

async function agents(masters: readonly string[]): Promise<readonly Candidate[]> {
  const response = await query<{
    readonly slaves: readonly AgentRow[];
  }>(masters, "/slaves");
  return response.slaves.map((agent) => ({
    word: declaredName(agent) ?? agent.id,
    description: formatAddress({ host: agent.hostname, port: agent.port }),
  }));
}

async function roles(masters: readonly string[]): Promise<readonly Candidate[]> {
  const response = await query<{ readonly roles: readonly { readonly name: string }[] }>(masters, "/roles");
  return response.roles.map(({ name }) => ({ word: name, description: "role" }));
}

async function namespaces(masters: readonly string[]): Promise<readonly Candidate[]> {
  const response = await query<{ readonly namespaces: readonly { readonly name: string }[] }>(
    masters,
    "/tepui/v1/namespaces",
  );
  return response.namespaces.map(({ name }) => ({ word: name, description: "namespace" }));
}

async function members(masters: readonly string[]): Promise<readonly Candidate[]> {
  await useLogin(masters);
  return (await fetchAnyStatus(masters)).members.map(({ id, kind }) => ({ word: id, description: kind }));
}

async function services(masters: readonly string[]): Promise<readonly Candidate[]> {
  await useLogin(masters);
  const client = await createServicesClient({ master: masters });
  const { apps } = await client.get<{ readonly apps: readonly { readonly id: string }[] }>("/v2/apps");
  return apps.map(({ id }) => ({ word: id.replace(/^\//, ""), description: "service" }));
}

async function jobs(masters: readonly string[]): Promise<readonly Candidate[]> {
  await useLogin(masters);
  const found = await (await createServicesClient({ master: masters })).get<
    readonly { readonly id: string }[]
  >("/v1/jobs");
  return found.map(({ id }) => ({ word: id, description: "job" }));
}
