// TLS settings for the HTTP APIs of masters and agents.

import { omitUndefined } from "../../../frameworks/shared/tasks/omit-undefined.ts";
import type { ApiTls } from "../../../host/tls/api-tls.ts";
import type { FlagsOf, Setting } from "../../flags/settings.ts";

export type TlsSettings = FlagsOf<typeof tlsSettings>;

export const tlsSettings = [
  {
    flags: "--tls-cert <file>",
    description:
      "PEM certificate for HTTPS, valid for every name and address that clients use; reloaded within 10 seconds of a change",
  },
  { flags: "--tls-key <file>", description: "PEM private key for --tls-cert" },
  {
    flags: "--tls-ca <file>",
    description:
      "PEM certificate of the CA that signs the certificates of masters, agents and clients; further CAs may follow it",
  },
  {
    flags: "--tls-optional",
    description: "also accept plain HTTP on the same port, while clients migrate to HTTPS",
  },
] as const satisfies readonly Setting[];

export const caKeySetting = {
  flags: "--tls-ca-key <file>",
  description:
    "PEM private key of the CA; lets this master sign certificates for invited agents (tepui agents invite)",
} as const satisfies Setting;

export function toApiTls({ tlsCert, tlsKey, tlsCa, tlsOptional }: TlsSettings): ApiTls {
  return {
    paths: omitUndefined({ cert: tlsCert, key: tlsKey, ca: tlsCa }),
    isOptional: tlsOptional === true,
  };
}
