// Finds tokens and certificates that expire soon, so that operators are warned before a client is locked out.
import { INVITED_AGENTS } from "../../access/principal.ts";
import type { ClusterState } from "../model.ts";
import { EXPIRY_WARNING_MS, LOGIN_TTL_MS } from "./limits.ts";

export interface Expiry {
  /** `token`, `certificate`, or the flag that names the file. */
  readonly what: string;
  /** The holder's name, or the file's path. */
  readonly name: string;
  /** The expiry time, in wall-clock milliseconds. */
  readonly at: number;
}

/**
 * Warn only in this last fraction of the lifetime, so that short-lived credentials that are renewed in time never cause
 * a warning.
 */
const WARNING_FRACTION = 1 / 3;

interface Lifetime extends Expiry {
  /** The start of the lifetime, in wall-clock milliseconds. */
  readonly since: number;
}

export function expiresSoon({ at, since }: Pick<Lifetime, "at" | "since">, wallMs: number): boolean {
  return at - wallMs < Math.min(EXPIRY_WARNING_MS, (at - since) * WARNING_FRACTION);
}

/** @param nowMs the cluster's clock, which token expiry is measured on */
export function credentialExpiries(state: ClusterState, nowMs: number, wallMs: number): readonly Expiry[] {
  const all = [...tokenExpiries(state, nowMs, wallMs), ...certificateExpiries(state)];
  return all
    .filter((each) => each.at > wallMs && expiresSoon(each, wallMs))
    .map(({ since: _since, ...expiry }) => expiry);
}

/** Skips logins and invitations, which are meant to expire. A longer-lived token may have been forgotten. */
function tokenExpiries({ tokens }: ClusterState, nowMs: number, wallMs: number): readonly Lifetime[] {
  return [...tokens.values()].flatMap(({ id, principal, createdAt, expiry }) => {
    if (expiry === null) return [];
    const at = wallMs + expiry - nowMs;
    return at - createdAt <= LOGIN_TTL_MS + CLOCK_SKEW_MS
      ? []
      : [{ what: "token", name: `${principal} (${id})`, at, since: createdAt }];
  });
}

/** The tolerated skew between the cluster's clock and the wall clock. */
const CLOCK_SKEW_MS = 24 * 60 * 60 * 1_000;

/** Considers only the latest-expiring certificate of each name, because renewal supersedes the others. */
function certificateExpiries({ certificates }: ClusterState): readonly Lifetime[] {
  const newest = new Map<string, Lifetime>();
  for (const { name, expiresAt: at, seenAt: since } of certificates.values())
    if (at >= (newest.get(name)?.at ?? 0)) newest.set(name, { what: "certificate", name, at, since });
  // Invitations are meant to expire.
  newest.delete(INVITED_AGENTS);
  return [...newest.values()];
}
