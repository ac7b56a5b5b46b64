// Applies access token events.
import { asMillis, type Millis } from "../../kernel/ids.ts";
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

export function tokensAged({ tokens, time }: ClusterState, { byMs }: EventOf<"TokensAged">): void {
  for (const token of tokens.values())
    if (token.expiry !== null) tokens.set(token.id, agedToken(token, byMs, time));
}

export function agedToken(token: AccessToken, byMs: number, now: Millis): AccessToken {
  return { ...token, expiry: token.expiry === null ? null : asMillis(Math.max(now, token.expiry - byMs)) };
}

function removeToken(state: ClusterState, id: string): void {
  state.tokens.delete(id);
  forgetToken(state, id);
}

/** @param now cluster time */
export function isExpired({ expiry }: AccessToken, now: Millis): boolean {
  return expiry !== null && expiry <= now;
}
