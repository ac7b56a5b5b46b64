// Normalizes short image references to containerd's fully qualified form, and parses them for registry requests.

const DEFAULT_REGISTRY = "docker.io";
const DEFAULT_OWNER = "library";
const DEFAULT_TAG = "latest";

/**
 * `busybox` becomes docker.io/library/busybox:latest. The first component is a registry if it has a dot or colon, or is
 * `localhost`.
 */
export function normalizeReference(reference: string): string {
  const slash = reference.indexOf("/");
  const first = slash < 0 ? "" : reference.slice(0, slash);
  const hasRegistry = first.includes(".") || first.includes(":") || first === "localhost";
  const registry = !hasRegistry || first === "index.docker.io" ? DEFAULT_REGISTRY : first;
  const rest = hasRegistry ? reference.slice(slash + 1) : reference;
  const path = registry === DEFAULT_REGISTRY && !rest.includes("/") ? `${DEFAULT_OWNER}/${rest}` : rest;
  const named = path.slice(path.lastIndexOf("/") + 1);
  return named.includes(":") || named.includes("@")
    ? `${registry}/${path}`
    : `${registry}/${path}:${DEFAULT_TAG}`;
}

/** An absolute path refers to an archive on this host. Anything else is an image reference. */
export function isArchivePath(image: string): boolean {
  return image.startsWith("/");
}

export interface Reference {
  /** `host` or `host:port`. */
  readonly registry: string;
  readonly repository: string;
  /** Null if there is a digest, which takes precedence. */
  readonly tag: string | null;
  readonly digest: string | null;
}

const REGISTRY = /^(?:[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?|\[[0-9A-Fa-f:.]+\])(?::[0-9]{1,5})?$/;
const REPOSITORY = /^[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*(?:\/[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*)*$/;
const TAG = /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}$/;
const DIGEST = /^sha256:[0-9a-f]{64}$/;
const REPOSITORY_CHARACTERS_MAX = 255;

export class UppercaseRepositoryError extends Error {
  readonly repository: string;

  constructor(repository: string) {
    super(`"${repository}" is not a valid repository name (it must be lowercase)`);
    this.repository = repository;
  }
}

/**
 * @param name a result of `normalizeReference`
 * @throws Error that names the invalid part
 */
export function parseReference(name: string): Reference {
  const slash = name.indexOf("/");
  const registry = name.slice(0, slash);
  const at = name.indexOf("@");
  const digest = at < 0 ? null : name.slice(at + 1);
  const path = name.slice(slash + 1, at < 0 ? undefined : at);
  const colon = path.indexOf(":");
  const repository = colon < 0 ? path : path.slice(0, colon);
  const tag = colon < 0 ? null : path.slice(colon + 1);
  if (!REGISTRY.test(registry)) throw new Error(`"${registry}" is not a valid registry address`);
  if (repository !== repository.toLowerCase()) throw new UppercaseRepositoryError(repository);
  if (!REPOSITORY.test(repository) || repository.length > REPOSITORY_CHARACTERS_MAX)
    throw new Error(`"${repository}" is not a valid repository name`);
  if (tag !== null && !TAG.test(tag)) throw new Error(`"${tag}" is not a valid tag`);
  if (digest !== null && !DIGEST.test(digest)) throw new Error(`"${digest}" is not a sha256 digest`);
  return { registry, repository, tag: digest === null ? tag : null, digest };
}
