// The error for a service that does not exist.
import { closestMatch } from "../../../kernel/suggest.ts";
import { NotFoundError, type ServicesClient } from "../../client/services.ts";

type Listed = readonly { readonly id: string }[];

/** Suggests a similar name among the services that the client may view. */
export async function serviceNotFound(client: ServicesClient, id: string): Promise<NotFoundError> {
  const ids = await fetchServiceIds(client).catch(() => []);
  const nearest = closestMatch(
    id.toLowerCase(),
    ids.filter((each) => each !== id),
  );
  const hint = nearest === null ? "see tepui service ls" : `did you mean ${nearest}?`;
  return new NotFoundError(`service ${id} not found; ${hint}`);
}

export async function fetchServiceIds(client: ServicesClient): Promise<readonly string[]> {
  const [{ apps }, pods] = await Promise.all([
    client.get<{ readonly apps: Listed }>("/v2/apps"),
    client.get<Listed>("/v2/pods"),
  ]);
  return [...apps, ...pods].map(({ id }) => id);
}
