// Lets an agent ask the masters who leads.
import type { Election } from "../../agents/election-watch.ts";
import { knownMasters } from "../../contract/known-masters.ts";
import { resolvePlatform } from "../../frameworks/sdk/default-platform.ts";
import { askLeaderOver, trackerOf } from "../../frameworks/sdk/transport/election.ts";
import type { Trust } from "../../http/client.ts";
import { rejectRevokedServers } from "../tls/revoked-servers.ts";

/** @param files the current ones, or null without TLS */
export function agentElection(
  masters: readonly string[],
  files: (() => Trust) | null,
  isRevoked: (certificate: string) => boolean,
): Election {
  const { clock, connect } = resolvePlatform();
  const trust = files && {
    get ca() {
      return files().ca ?? "";
    },
    checkServerIdentity: rejectRevokedServers(isRevoked),
  };
  return { tracker: trackerOf(knownMasters(masters), clock), ask: askLeaderOver(connect(trust), clock) };
}
