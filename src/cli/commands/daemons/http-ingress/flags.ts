// The flags of `tepui ingress --http`. They are plain options, so that no variable changes a setting that the command does
// not name.
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { InvalidArgumentError, Option } from "commander";
import { DEFAULT_IMAGES } from "../../../../contract/images/defaults.ts";
import type { IngressSettings } from "../../../../frameworks/services/ingress/http/proxy-spec.ts";
import { errorMessage } from "../../../../kernel/errors.ts";

/** An empty value removes the setting. */
export type HttpFlags = Omit<IngressSettings, "release" | "tokenId" | "listen">;

function option(flags: string, description: string, parse = (text: string) => text): Option {
  return new Option(flags, `with --http: ${description}`).argParser((text: string) =>
    text.trim() === "" ? "" : parse(text.trim()),
  );
}

function matching(pattern: RegExp, expected: string): (text: string) => string {
  return (text) => {
    if (!pattern.test(text)) throw new InvalidArgumentError(`Expected ${expected}.`);
    return text;
  };
}

export function httpOptions(): readonly Option[] {
  return [
    option(
      "--acme <email>",
      "obtain certificates with ACME, and accept the server's terms of service",
      matching(/^[^\s@,]+@[^\s@,]+\.[^\s@,]+$/, "an email address"),
    ),
    option(
      "--acme-directory <url>",
      "the ACME server (default: Let's Encrypt)",
      matching(/^https:\/\/[^\s/]+\S*$/i, "an https:// URL"),
    ),
    option("--acme-ca <file>", "the CA certificate of a private ACME server's own address", readCa),
    option(
      "--acme-domain-limit <count>",
      "the ACME server's limit of new certificates for one registered domain in a week (default: 50 for Let's Encrypt, otherwise none)",
      matching(/^[1-9]\d{0,8}$/, "a positive whole number"),
    ),
    option(
      "--certificate <secret>",
      "a secret with a certificate chain and its key, for the hosts of all teams",
    ),
    option("--agents <hostnames>", "run only on these agents, separated by commas (default: all)", (text) =>
      [...new Set(text.split(/[\s,]+/).filter(Boolean))].sort().join(),
    ),
    option(
      "--agent-attribute <name:value>",
      "run only on the agents with this attribute",
      matching(/^[^\s:]+:\S+$/, "NAME:VALUE"),
    ),
    option(
      "--trusted-proxies <addresses>",
      "accept X-Forwarded-For and related headers from these addresses or CIDR ranges",
      parseRanges,
    ),
    option(
      "--proxy-protocol <addresses>",
      "accept the PROXY protocol from these addresses or CIDR ranges",
      parseRanges,
    ),
    option(
      "--image <image>",
      `Traefik's image, which needs sh and wget (default: ${DEFAULT_IMAGES.traefik})`,
    ),
  ];
}

/** Traefik would exit on an invalid one. */
function parseRanges(text: string): string {
  const ranges = [...new Set(text.split(/[\s,]+/).filter(Boolean))];
  for (const range of ranges) {
    const [, address = "", prefix = 1] = /^([^/%]+)(?:\/(0|[1-9]\d*))?$/.exec(range) ?? [];
    if (isIP(address) === 0 || Number(prefix) > (isIP(address) === 4 ? 32 : 128))
      throw new InvalidArgumentError(`Expected an IP address or a range such as 10.0.0.0/24, not ${range}.`);
    if (prefix === "0")
      throw new InvalidArgumentError(`With ${range}, any visitor could choose its address.`);
  }
  return ranges.join();
}

/** Only the certificates are kept, because the setting is public and the file may also have a key. */
function readCa(path: string): string {
  try {
    const blocks = readFileSync(path, "utf8").match(
      /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g,
    );
    if (blocks === null) throw new Error("it has no certificate in PEM format");
    return blocks.map((block) => new X509Certificate(block)).join("");
  } catch (error) {
    throw new InvalidArgumentError(`Cannot read the file: ${errorMessage(error)}.`);
  }
}
