// The services' REST API, for the commands of `tepui service`: found at the address that is given, or by asking the masters.
import { setTimeout as sleep } from "node:timers/promises";
import type { Detail, RefusalBody } from "../../frameworks/services/definitions/index.ts";
import { withFeatureHint } from "../feature-hint.ts";
import { AccessDeniedError, type HttpResponse, isAccessDenied, RejectedError, request } from "./http.ts";
import { type ClusterTarget, queryLeader } from "./masters.ts";
import type { ServiceFlags } from "./settings.ts";

const PATIENCE_MS = 15_000;
/** Another process may have to take over first, which takes longest if the leading master went down with the active one. */
const TAKEOVER_MS = 30_000;
const POLL_MS = 300;
/** After a cluster's start, until its services have one of their own behind them. */
const START_SECONDS_MAX = 30;
const UPTIME = "master/uptime_secs";
/** By which masters, and `tepui ps`, know the services. */
export const FRAMEWORK = "marathon";

export interface ServicesClient {
  /** @throws NotFoundError, RejectedError, or Error if nobody answers */
  readonly get: <Shown>(path: string) => Promise<Shown>;
  /** Said once: who gets no answer has to look whether it was done. @throws as `get` */
  readonly send: <Shown>(method: "POST" | "PUT" | "DELETE", path: string, body?: unknown) => Promise<Shown>;
}

export async function servicesClient(flags: ServiceFlags): Promise<ServicesClient> {
  let addresses = flags.services ?? [await addressFromMasters(flags.master)];
  let active = 0;
  const at = (path: string) => `http://${addresses[active % addresses.length]}${path}`;
  const get = async (path: string): Promise<HttpResponse> => {
    let deadlineMs: number | undefined;
    for (;;) {
      const answer = await request(at(path)).catch((error: Error) => error);
      if (!(answer instanceof Error) && answer.status !== 503) return answer;
      deadlineMs ??= performance.now() + TAKEOVER_MS;
      active++;
      // The machine that the masters named may be down: another process takes over within seconds, and they name that one.
      const mayMove = flags.services === undefined && !/ECONNREFUSED/.test(String(answer));
      const hasTriedAll = answer instanceof Error && active === addresses.length && !mayMove;
      if (performance.now() > deadlineMs || hasTriedAll) {
        throw new Error(
          `the services do not answer (${answer instanceof Error ? answer.message : answer.text}); start them with ` +
            "tepui services, or say where they are with --services host:port",
        );
      }
      await sleep(POLL_MS);
      if (flags.services === undefined)
        addresses = await addressFromMasters(flags.master).then(
          (address) => [address],
          () => addresses,
        );
    }
  };
  return {
    get: async <Shown>(path: string) => shownIn<Shown>(await get(path)),
    async send<Shown>(method: "POST" | "PUT" | "DELETE", path: string, body?: unknown) {
      await get("/ping");
      return shownIn<Shown>(await request(at(path), { method, body, timeoutMs: PATIENCE_MS }));
    },
  };
}

interface FrameworksShown {
  readonly frameworks: readonly {
    readonly name: string;
    readonly principal?: string;
    readonly active: boolean;
    readonly webui_url?: string;
  }[];
}

async function addressFromMasters(masters: readonly string[]): Promise<string> {
  for (;;) {
    const patience = { masters, deadlineMs: performance.now() };
    const { frameworks } = (await queryLeader("/frameworks", patience)) as FrameworksShown;
    const named = frameworks.filter(({ name }) => name === FRAMEWORK);
    // Any framework can take this name, and would be sent the user's credentials.
    const trusted = named.filter(({ principal }) => principal === "services");
    const urls = (trusted.length > 0 ? trusted : named).sort((a, b) => +b.active - +a.active);
    const url = urls[0]?.webui_url ?? "";
    if (URL.canParse(url)) return new URL(url).host;
    if (!(await isNew(patience))) {
      await refuseIfHidden(patience);
      throw new Error("no services run in this cluster; start them with tepui services");
    }
    await sleep(POLL_MS);
  }
}

/** The list of frameworks omits the services for a user who may view none. Their own refusal names the rule. @throws AccessDeniedError */
async function refuseIfHidden(patience: ClusterTarget): Promise<void> {
  await queryLeader("/tepui/v1/pass/services/v2/deployments", patience).catch((error: unknown) => {
    if (error instanceof AccessDeniedError) throw new AccessDeniedError(messageIn(error.message));
  });
}

/** Its services may be about to begin. */
async function isNew(patience: ClusterTarget): Promise<boolean> {
  const metrics = await queryLeader("/metrics/snapshot", patience).catch(() => ({}));
  const { [UPTIME]: seconds = Number.POSITIVE_INFINITY } = metrics as Readonly<Record<string, number>>;
  return seconds < START_SECONDS_MAX;
}

/** There is no such app, pod, group or version. */
export class NotFoundError extends Error {}

function shownIn<Shown>({ status, text }: HttpResponse): Shown {
  if (status < 300) return (text === "" ? undefined : JSON.parse(text)) as Shown;
  if (isAccessDenied(status)) throw new AccessDeniedError(messageIn(text));
  const message = messageIn(text);
  throw status === 404 ? new NotFoundError(message) : new RejectedError(message);
}

function messageIn(text: string): string {
  try {
    const body = JSON.parse(text) as RefusalBody & {
      readonly deployments?: readonly { readonly id: string }[];
    };
    const locked = body.deployments?.map(({ id }) => id).join(", ");
    if (locked !== undefined) return `deployment ${locked} is under way; --force ends it`;
    return refusalText(body);
  } catch {
    return text;
  }
}

/** `/cpus: is too small; /id: …` */
export function refusalText({ details, message }: RefusalBody): string {
  if (details === undefined || details.length === 0) return message;
  if (typeof details === "string") return `${message}: ${details}`;
  return details.map(detailText).join("; ");
}

function detailText({ errors, path }: Detail): string {
  const words = errors.map((error) => WORDS[error] ?? withFeatureHint(error)).join(", ");
  return path === "/" ? words : `${path}: ${words}`;
}

/** Of what Marathon's reader of JSON says. */
const WORDS: Readonly<Record<string, string>> = {
  "Persistent volumes can not be changed!": "persistent volumes cannot be changed",
  "Resident apps cannot have the role *":
    'a persistent volume needs the role of the top-level group: "role: data" for /data/db',
  "error.expected.jsstring": "must be a text",
  "error.expected.jsnumber": "must be a number",
  "error.expected.int": "must be a whole number",
  "error.expected.long": "must be a whole number",
  "error.expected.jsboolean": "must be true or false",
  "error.expected.jsarray": "must be a list",
  "error.expected.jsobject": "must be an object",
  "error.expected.date.isoformat": "must be a moment such as 2026-01-31T12:00:00.000Z",
  "error.min": "is too small",
  "error.max": "is too large",
  "error.minLength": "is too short",
  "error.maxLength": "is too long",
  "error.pattern": "has characters that are not allowed there",
  "error.unknown.enum.literal": "is none of the words that are known there",
  "error.path.missing": "is missing",
};
