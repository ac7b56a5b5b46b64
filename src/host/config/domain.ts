// Parses the `--domain` flag of a master or agent: the machine's fault domain, as JSON.
import type { DomainInfo } from "../../contract/types.ts";
import { isObject } from "../../kernel/is-object.ts";
import { parseJson } from "../../kernel/text/json.ts";
import type { FaultDomain } from "../../state/model.ts";

export const DOMAIN_NAME_CHARACTERS_MAX = 256;
const EXAMPLE = '{"fault_domain":{"region":{"name":"eu"},"zone":{"name":"eu-1"}}}';

/**
 * Region and zone may also be plain strings, as in Mesos' documentation.
 * @throws Error if the text is invalid
 */
export function parseDomain(text: string): FaultDomain {
  const domain = parseObject(text).fault_domain;
  if (!isObject(domain)) throw new Error(`--domain has no fault_domain; expected ${EXAMPLE}`);
  return { region: parseName(domain, "region"), zone: parseName(domain, "zone") };
}

export function domainInfo({ region, zone }: FaultDomain): DomainInfo {
  return { fault_domain: { region: { name: region }, zone: { name: zone } } };
}

type Fields = { readonly [field: string]: unknown };

function parseObject(json: string): Fields {
  const parsed = parseJson(json);
  if (isObject(parsed)) return parsed;
  throw new Error(`--domain is not a JSON object; expected ${EXAMPLE}`);
}

function parseName(domain: Fields, part: "region" | "zone"): string {
  const value = domain[part];
  const text = isObject(value) ? value.name : value;
  const name = typeof text === "string" ? text.trim() : "";
  if (name !== "" && name.length <= DOMAIN_NAME_CHARACTERS_MAX) return name;
  throw new Error(
    `--domain: the ${part} must be a name of 1 to ${DOMAIN_NAME_CHARACTERS_MAX} characters; expected ${EXAMPLE}`,
  );
}
