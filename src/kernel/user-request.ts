// A user's request that a framework carries out under its own principal. The audit log names that user.

export interface UserRequest {
  readonly principal: string;
  /** In the past tense: `changed service`. */
  readonly action: string;
  /** Paths of services or jobs. */
  readonly about: readonly string[];
}

/** Of one store change; a framework sends the first ones. */
export const USER_REQUESTS_MAX = 1_000;
/** Of one request; a framework sends the first ones. */
export const USER_REQUEST_PATHS_MAX = 16;

export function userRequestText({ principal, action, about }: UserRequest): string {
  return `${principal} ${action} ${about.join(", ")}`;
}
