// The versions of the Engine API, which a client selects with a path prefix such as `/v1.45`.
import { invalid } from "./errors.ts";

const MINOR_MIN = 40;
const MINOR_MAX = 45;

export const API_VERSION = `1.${MINOR_MAX}`;
/** The Docker release of this API version. Clients compare it to decide which features they may use. */
export const DOCKER_VERSION = "26.1.0";
export const API_VERSION_MIN = `1.${MINOR_MIN}`;

/** @throws EngineError for an unsupported version, with the message from which clients learn the supported one */
export function splitVersion(fullPath: string): { readonly version: number; readonly path: string } {
  const [, requested, path] = /^\/v([\d.]+)(\/.*)$/.exec(fullPath) ?? [];
  if (requested === undefined || path === undefined) return { version: MINOR_MAX, path: fullPath };
  const [major = 0, minor = 0] = requested.split(".").map(Number);
  if (major > 1 || (major === 1 && minor > MINOR_MAX))
    throw invalid(`client version ${requested} is too new. Maximum supported API version is ${API_VERSION}`);
  if (major < 1 || minor < MINOR_MIN)
    throw invalid(
      `client version ${requested} is too old. Minimum supported API version is ${API_VERSION_MIN}, please upgrade your client to a newer version`,
    );
  return { version: minor, path };
}
