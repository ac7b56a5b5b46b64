// POST /auth, with which `docker login` checks registry credentials before it stores them on the client's machine.

import { errorMessage } from "../../../kernel/errors.ts";
import { FrameworkError } from "../../sdk/index.ts";
import { EngineError, hasStatus, invalid } from "../http/errors.ts";
import type { Call, Reply } from "../http/route.ts";
import { scopeOf } from "../images/catalog.ts";
import { qualifiedName } from "../images/names.ts";
import { dockerConfigOf } from "../images/registry-auth.ts";

const DOCKER_HUB = /^((index|registry-1)\.)?docker\.io$|^$/;

/**
 * Only agents connect to registries, so an agent looks up an image with the credentials. Some registries deny access
 * to an image that does not exist, which says nothing about the credentials.
 */
export async function login(call: Call): Promise<Reply> {
  const body = await call.json();
  const registry = registryOf(body);
  const reference = qualifiedName(registry === "docker.io" ? "busybox" : `${registry}/tepui/login`);
  const options = { ...scopeOf(call), ...dockerConfigOf({ [registry]: body }) };
  if (options.dockerConfig === undefined) throw invalid("a username or an identity token is required");
  try {
    await call.engine.images.client.lookUp(reference, options);
  } catch (error) {
    const reason = errorMessage(error).trim();
    if (error instanceof FrameworkError && error.reason === "credentials-rejected")
      throw new EngineError(401, `login failed: ${reason}`);
    if (!hasStatus(error, 404)) throw new EngineError(500, `cannot verify the credentials: ${reason}`);
  }
  return { status: 200, body: { Status: "Login Succeeded", IdentityToken: "" } };
}

function registryOf(body: Readonly<Record<string, unknown>>): string {
  const address = Object.entries(body).find(([key]) => key.toLowerCase() === "serveraddress")?.[1] ?? "";
  const [, host] = /^(?:https?:\/\/)?([\w.:[\]-]*)(?:\/|$)/.exec(String(address).trim().toLowerCase()) ?? [];
  if (typeof address !== "string" || host === undefined || !/[.:]|^(localhost)?$/.test(host))
    throw invalid("serveraddress must be the address of a registry");
  return DOCKER_HUB.test(host) ? "docker.io" : host;
}
