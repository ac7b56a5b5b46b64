// The REST API of the services and the jobs, and a client that calls it without HTTP.

import { mountJobRoutes } from "../../frameworks/jobs/api/routes.ts";
import { jobSecrets } from "../../frameworks/jobs/api/secrets.ts";
import { jobWorkloads, withWriterCheck } from "../../frameworks/jobs/api/writers.ts";
import type { RunningJobs } from "../../frameworks/jobs/core/ports.ts";
import { RequestError } from "../../frameworks/runtime/errors.ts";
import {
  createServicesApi,
  type ServicesApi,
  type ServicesApiOptions,
} from "../../frameworks/services/api/server.ts";
import {
  DEFAULT_FEATURES,
  type DefinitionSettings,
  defaultSettings,
} from "../../frameworks/services/definitions/settings.ts";
import type { Services } from "../../frameworks/services/interfaces.ts";
import type { LocalRequest } from "../../frameworks/shared/api/dispatch.ts";
import type { Reply } from "../../frameworks/shared/api/reply.ts";
import { formatErrorResponse, type ServicesClient } from "../../host/definitions/client.ts";

export const DEFINITION_SETTINGS: DefinitionSettings = {
  ...defaultSettings,
  features: new Set(DEFAULT_FEATURES),
};

interface LocalApiOptions
  extends Pick<
    ServicesApiOptions,
    "namespaces" | "clock" | "logger" | "secretStore" | "awaitSecrets" | "ingress" | "peerGuard"
  > {
  services(): Services | undefined;
  jobs(): RunningJobs | undefined;
  /** `host:port`, if the API listens. */
  address?(): string | undefined;
}

export function createLocalApi({ services, jobs, address, ...ports }: LocalApiOptions): ServicesApi {
  const namespaces = () => ports.namespaces?.current ?? DEFINITION_SETTINGS.namespaces;
  const api: ServicesApi = createServicesApi({
    ...ports,
    otherRoutes: mountJobRoutes(() => withWriterCheck(jobs(), api, namespaces)),
    otherWorkloads: jobWorkloads(jobs),
    jobSecrets: jobSecrets(jobs),
    leadership: {
      now: () => ({ isLeader: true, services: services(), address: address?.() }),
      abdicate: () => undefined,
    },
    settings: DEFINITION_SETTINGS,
    serverInfo: { version: "0.0.0", masters: [] },
  });
  return api;
}

/** Its requests throw a RequestError for an error status. */
export function localClient(api: () => Pick<ServicesApi, "request">): ServicesClient {
  const send = async <Body>(
    method: LocalRequest["method"],
    target: string,
    body?: unknown,
  ): Promise<Body> => {
    const { pathname, searchParams } = new URL(target, "http://services");
    const reply = await api().request({
      rights: null,
      method,
      path: decodeURIComponent(pathname),
      query: Object.fromEntries(searchParams),
      ...(body === undefined ? {} : { body: body as object }),
    });
    const text = textOf(reply);
    if (reply.status >= 300) throw new RequestError(reply.status, formatErrorResponse(text));
    return (text === "" ? undefined : JSON.parse(text)) as Body;
  };
  return { get: <Body>(path: string) => send<Body>("GET", path), send };
}

function textOf({ content }: Reply): string {
  if (content === undefined) return "";
  if (content.kind === "json") return JSON.stringify(content.value);
  return content.kind === "text" ? content.text : [...content.pieces].join("");
}
