// Asks the leading master what a caller may do, with what the caller has shown. Over a change of leader the question waits for the
// next one.
import type { ServiceRule } from "../../../contract/service-rules.ts";
import { headersOf, type Identity, trustOf } from "../../sdk/identity.ts";
import type { Outside } from "../../sdk/outside.ts";
import { StoreLink } from "../../sdk/store-link.ts";
import type { AskMasters } from "./access.ts";
import { VERDICT_TIMEOUT_MS } from "./limits.ts";

const PATH = "/tepui/v1/can-i";

/** @param masters `host:port` of each @param own as whom this process comes to the masters */
export function askMastersBy(outside: Outside, masters: readonly string[], own: Identity = {}): AskMasters {
  const trust = trustOf(own);
  // What is asked with a caller's own header must not be answered as if this process had asked.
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

/** @param asked whom it has to be about: a master of an older version speaks of whoever asks */
function verdictIn(status: number, text: string, asked: string | undefined): Awaited<ReturnType<AskMasters>> {
  if (status !== 200) return { status, isAllowed: false, reason: text };
  const { name, isAllowed, reason, services } = JSON.parse(text) as {
    readonly name: unknown;
    readonly isAllowed: unknown;
    readonly reason: unknown;
    readonly services?: readonly ServiceRule[];
  };
  if (asked !== undefined && name !== asked && name !== null)
    return { status, isAllowed: false, reason: "the masters know nobody by certificates of others yet" };
  const rules = services === undefined ? {} : { services };
  const principal = typeof name === "string" ? { name } : {};
  return { status, isAllowed: isAllowed === true, reason: String(reason), ...principal, ...rules };
}
