// Converts between the short image names of Docker's clients and the fully qualified ones of the catalog.
import {
  normalizeReference,
  parseReference,
  UppercaseRepositoryError,
} from "../../../contract/container-options/image-reference.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { invalid } from "../http/errors.ts";

export { familiarName, shortId } from "../../../kernel/images/short-names.ts";

/** Adds the default registry and tag. Throws 400 if the name is invalid. */
export function qualifiedName(name: string): string {
  const qualified = normalizeReference(name.trim());
  try {
    parseReference(qualified);
    return qualified;
  } catch (error) {
    const cause =
      error instanceof UppercaseRepositoryError
        ? `repository name (${error.repository}) must be lowercase`
        : errorMessage(error);
    throw invalid(`invalid reference format: ${cause}`);
  }
}

/** Like `qualifiedName`, for a name that is given to an image. */
export function qualifiedTag(name: string): string {
  if (name.includes("@")) throw invalid("refusing to create a tag with a digest reference");
  if (/^(?:sha256(?::|$)|[0-9a-f]{64}(?::|$))/.test(name.trim()))
    throw invalid(`invalid reference format: the name ${name} looks like an image id`);
  return qualifiedName(name);
}

/** Combines two query parameters. `tag` can be a digest, and replaces a tag in `repository`. */
export function joinName(repository: string, tag: string | undefined): string {
  if (tag === undefined) return repository;
  return `${repositoryOf(repository)}${tag.startsWith("sha256:") ? "@" : ":"}${tag}`;
}

export function repositoryOf(name: string): string {
  return name.replace(/@.*/, "").replace(/:[^:/]*$/, "");
}
