// TLS settings for the HTTP APIs of masters and agents.
import type { ApiTls } from "../../../host/tls/api-tls.ts";
import type { Setting } from "../../flags/settings.ts";

export interface TlsSettings {
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsCa?: string;
  readonly tlsOptional?: boolean;
}

export const tlsSettings: readonly Setting[] = [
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
];

export const caKeySetting: Setting = {
  flags: "--tls-ca-key <file>",
  description:
    "PEM private key of the CA; lets this master sign certificates for invited agents (tepui agents invite)",
};

export function toApiTls({ tlsCert, tlsKey, tlsCa, tlsOptional }: TlsSettings): ApiTls {
  return {
    paths: {
      ...(tlsCert === undefined ? {} : { cert: tlsCert }),
      ...(tlsKey === undefined ? {} : { key: tlsKey }),
      ...(tlsCa === undefined ? {} : { ca: tlsCa }),
    },
    isOptional: tlsOptional === true,
  };
}
