// POST /v2/docker/certificates of the services API, which issues client certificates for the Engine API.
import { isObject } from "../../../kernel/is-object.ts";
import { errorReply, json, message, type Reply } from "../../shared/api/reply.ts";
import { type ApiRequest, bodyOf } from "../../shared/api/request.ts";
import { type MountedRoute, mount } from "../../shared/api/route.ts";
import type { Rights } from "../../shared/auth/rights.ts";
import { EngineError } from "../http/errors.ts";
import type { CertificateIssuer } from "./issuer.ts";

const DISABLED =
  'The Docker API is not enabled. Add "docker-port": 2376 to /etc/tepui/services.json on every machine that runs ' +
  "the services (or start them with --docker-port 2376), restart tepui-services, and open that port in the firewall";

/** A viewer may request a certificate, because it grants nothing beyond the credential for which it stands. */
export const DOCKER_ROUTES = [
  { method: "POST", path: "/v2/docker/certificates", permission: "view", handle: issue, body: "json" },
] as const;

interface Context {
  /** Undefined if the Engine API is disabled. */
  readonly docker: CertificateIssuer | undefined;
  readonly rights?: Rights | undefined;
}

export function mountDockerRoutes(docker: Context["docker"]): readonly MountedRoute[] {
  return mount(
    "Docker",
    () => ({ docker }),
    DOCKER_ROUTES,
    (context, route, request, { rights }) => route.handle({ ...context, rights }, request),
  );
}

async function issue({ docker, rights }: Context, apiRequest: ApiRequest): Promise<Reply> {
  if (docker?.port === undefined) return message(501, DISABLED);
  const body = bodyOf(apiRequest);
  if (!body.ok) return errorReply(body.error);
  const { request, namespace, ...unknown } = isObject(body.value)
    ? body.value
    : ({} as Record<string, unknown>);
  const [extra] = Object.keys(unknown);
  if (extra !== undefined) return message(422, `Unknown field ${extra}`);
  if (typeof request !== "string")
    return message(422, "request must be a certificate signing request in PEM format");
  if (namespace !== undefined && typeof namespace !== "string")
    return message(422, "namespace must be a string");
  try {
    const credential = apiRequest.credential ?? {};
    const name = namespace?.trim().toLowerCase() ?? defaultNamespace(rights);
    const issued = await docker.issue({ namespace: name, credential, request });
    return json({ ...issued, address: `${URL.parse(apiRequest.origin)?.hostname}:${docker.port}` }, 201);
  } catch (error) {
    if (error instanceof EngineError) return message(error.status, error.message);
    throw error;
  }
}

function defaultNamespace(rights: Rights | undefined): string {
  if (rights?.isMember !== true) return "";
  const [only, ...others] = rights.namespaces;
  if (only !== undefined && others.length === 0) return only;
  throw new EngineError(422, `Choose a namespace with --namespace: ${rights.namespaces.join(", ")}`);
}
