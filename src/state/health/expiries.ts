// Finds tokens and certificates that expire soon, so that operators are warned before a client is locked out.
import { newestByName } from "../evolve/certificates.ts";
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
  const all = [...tokenExpiries(state, nowMs, wallMs), ...certificateExpiries(state, wallMs)];
  return all.filter((each) => expiresSoon(each, wallMs)).map(({ since: _since, ...expiry }) => expiry);
}

/** Skips logins and invitations, which are meant to expire. A longer-lived token may have been forgotten. */
function tokenExpiries({ tokens }: ClusterState, nowMs: number, wallMs: number): readonly Lifetime[] {
  return [...tokens.values()].flatMap(({ id, principal, createdAt, expiry }) => {
    if (expiry === null || expiry <= nowMs) return [];
    const at = wallMs + expiry - nowMs;
    return at - createdAt <= LOGIN_TTL_MS + CLOCK_SKEW_MS
      ? []
      : [{ what: "token", name: `${principal} (${id})`, at, since: createdAt }];
  });
}

/** The tolerated skew between the cluster's clock and the wall clock. */
const CLOCK_SKEW_MS = 24 * 60 * 60 * 1_000;

/**
 * An agent's certificate counts only while the cluster has that agent, which also leaves out invitations. If it has
 * expired, it counts while the agent is connected, because the agent cannot connect again.
 */
function certificateExpiries({ certificates, agents }: ClusterState, wallMs: number): readonly Lifetime[] {
  const [known, connected] = [new Set<string>(), new Set<string>()];
  for (const { holder, connection } of agents.values())
    if (holder !== undefined) (connection.kind === "connected" ? connected : known).add(holder);
  return [...newestByName(certificates).values()]
    .filter(
      ({ name, role, expiresAt }) =>
        connected.has(name) || (expiresAt > wallMs && (role !== "agent" || known.has(name))),
    )
    .map(({ name, expiresAt: at, seenAt: since }) => ({ what: "certificate", name, at, since }));
}
