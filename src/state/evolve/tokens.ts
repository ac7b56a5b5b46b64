// Applies access token events.
import type { Millis } from "../../kernel/ids.ts";
import type { EventOf } from "../events.ts";
import type { AccessToken, ClusterState } from "../model.ts";
import { forgetToken } from "../namespaces/evolve.ts";

export function tokenCreated(state: ClusterState, { token }: EventOf<"TokenCreated">): void {
  for (const each of [...state.tokens.values()]) if (isExpired(each, state.time)) removeToken(state, each.id);
  state.tokens.set(token.id, token);
}

export function tokenRevoked(state: ClusterState, { tokenId }: EventOf<"TokenRevoked">): void {
  removeToken(state, tokenId);
}

function removeToken(state: ClusterState, id: string): void {
  state.tokens.delete(id);
  forgetToken(state, id);
}

/** @param now cluster time */
export function isExpired({ expiry }: AccessToken, now: Millis): boolean {
  return expiry !== null && expiry <= now;
}
