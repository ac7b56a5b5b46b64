// A request that a framework executes under its own principal on behalf of a user. The audit log records the user.

export interface UserRequest {
  readonly principal: string;
  /** In the past tense: `changed service`. */
  readonly action: string;
  /** Paths of services or jobs. */
  readonly about: readonly string[];
}

/** The limit per store change. A framework drops the rest. */
export const USER_REQUESTS_MAX = 1_000;
/** The limit per request. A framework drops the rest. */
export const USER_REQUEST_PATHS_MAX = 16;

export function formatUserRequest({ principal, action, about }: UserRequest): string {
  return `${principal} ${action} ${about.join(", ")}`;
}
