// Sends authorization requests to the leading master, with the client's credential. During a failover, a request waits
// for the new leader.
import type { ServiceRule } from "../../../contract/service-rules.ts";
import { headersOf, type Identity, trustOf } from "../../sdk/identity.ts";
import type { Outside } from "../../sdk/outside.ts";
import { StoreLink } from "../../sdk/store-link.ts";
import type { AskMasters } from "./access.ts";
import { VERDICT_TIMEOUT_MS } from "./limits.ts";

const PATH = "/tepui/v1/can-i";

/**
 * @param masters `host:port` of each master
 * @param identity this process's own credential
 */
export function askMastersBy(outside: Outside, masters: readonly string[], own: Identity = {}): AskMasters {
  const trust = trustOf(own);
  // No client certificate: a request with the client's header must not be authenticated as this process.
  const plain = outside.connect(
    trust === null ? null : { ...(trust.ca === undefined ? {} : { ca: trust.ca }) },
  );
  const withOwnName = outside.connect(trust);
  const route = { next: 0 };
  return async ({ authorization, certificate }, words) => {
    const headers: Readonly<Record<string, string>> =
      certificate !== undefined
        ? headersOf(own)
        : authorization === undefined
          ? {}
          : { Authorization: authorization };
    const transport = certificate === undefined ? plain : withOwnName;
    const link = new StoreLink({
      masters,
      headers,
      transport,
      outside,
      patienceMs: VERDICT_TIMEOUT_MS,
      route,
    });
    try {
      const body = JSON.stringify({ words, as: certificate });
      const { status, text } = await link.askText({ method: "POST", path: PATH, body });
      return verdictIn(status, text, certificate?.name);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      return { status: 503, isAllowed: false, reason };
    }
  };
}

/**
 * @param expectedName the principal that the verdict must be about; an older master ignores `as` and reports on the
 * sender
 */
function verdictIn(status: number, text: string, asked: string | undefined): Awaited<ReturnType<AskMasters>> {
  if (status !== 200) return { status, isAllowed: false, reason: text };
  const { name, isAllowed, reason, services } = JSON.parse(text) as {
    readonly name: unknown;
    readonly isAllowed: unknown;
    readonly reason: unknown;
    readonly services?: readonly ServiceRule[];
  };
  if (asked !== undefined && name !== asked && name !== null)
    return {
      status,
      isAllowed: false,
      reason: "the masters are too old to authorize a forwarded client certificate",
    };
  const rules = services === undefined ? {} : { services };
  const principal = typeof name === "string" ? { name } : {};
  return { status, isAllowed: isAllowed === true, reason: String(reason), ...principal, ...rules };
}
