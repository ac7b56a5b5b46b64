// Types and requests for `/v1/runs`, which addresses submissions and the runs of jobs by their ids.

import { setTimeout as sleep } from "node:timers/promises";
import type { RunDetail, Runs } from "../../frameworks/jobs/api/runs.ts";
import { RUNS_PER_REQUEST_MAX } from "../../frameworks/jobs/core/limits.ts";
import type { RunUpdate } from "../../frameworks/jobs/definitions/run-requests.ts";
import { formatValidationError } from "../../host/definitions/client.ts";
import { flagOfField } from "../../host/definitions/field-flags.ts";
import { MultiError } from "../../host/format/multi-error.ts";
import { AccessDeniedError, isAccessDenied } from "./http.ts";
import { POLL_MS, type RunView } from "./jobs.ts";
import type { ServicesClient } from "./services.ts";

export type { RunDetail, Runs };

const PATH = "/v1/runs";

export function submitRun(client: ServicesClient, body: object): Promise<RunDetail> {
  return client.send("POST", PATH, body);
}

/** Oldest first. */
export function queryRuns(
  client: ServicesClient,
  query: Readonly<Record<string, string>> = {},
): Promise<Runs> {
  return client.get(`${PATH}?${new URLSearchParams(query)}`);
}

export function fetchRuns(client: ServicesClient, ids: readonly string[]): Promise<Runs> {
  return inBatches(ids, (batch) => queryRuns(client, { id: batch.join() }));
}

export function changeRuns(
  client: ServicesClient,
  action: "stop" | "update" | "delete",
  ids: readonly string[],
  update: RunUpdate = {},
): Promise<Runs> {
  return inBatches(ids, (batch) =>
    client.send("POST", `${PATH}/actions/${action}`, { ...update, ids: batch }),
  );
}

async function inBatches(
  ids: readonly string[],
  send: (ids: readonly string[]) => Promise<Runs>,
): Promise<Runs> {
  const responses: Runs[] = [];
  for (let at = 0; at < ids.length; at += RUNS_PER_REQUEST_MAX)
    responses.push(await send(ids.slice(at, at + RUNS_PER_REQUEST_MAX)));
  return {
    user: responses[0]?.user ?? null,
    runs: responses.flatMap(({ runs }) => runs),
    errors: responses.flatMap(({ errors }) => errors),
  };
}

/** Returns the runs in the order in which they finish, and errors for those that do not exist. */
export async function waitForRuns(
  client: ServicesClient,
  ids: readonly string[],
  onPoll: (runs: readonly RunDetail[]) => void = () => undefined,
): Promise<Omit<Runs, "user">> {
  let result: Omit<Runs, "user"> = { runs: [], errors: [] };
  for (let active = ids; active.length > 0;) {
    const { runs, errors } = await fetchRuns(client, active);
    onPoll(runs);
    result = {
      runs: [...result.runs, ...runs.filter((run) => !isActive(run))],
      errors: [...result.errors, ...errors],
    };
    active = idsOf(runs.filter(isActive));
    if (active.length > 0) await sleep(POLL_MS);
  }
  return result;
}

export function isActive({ completedAt }: RunView): boolean {
  return completedAt === null;
}

export function idsOf(runs: readonly { readonly id: string }[]): readonly string[] {
  return runs.map(({ id }) => id);
}

/** A command reports these after it has handled the other runs. */
export function throwErrors({ errors }: Pick<Runs, "errors">): void {
  const messages = [...new Set(errors.map((error) => formatValidationError(error, flagOfField)))];
  if (errors.some(({ status }) => isAccessDenied(status))) throw new AccessDeniedError(messages.join("; "));
  if (messages.length > 0) throw new MultiError(messages);
}
