// The resources and attributes that an agent advertises. Configured resources override detected ones.

import type { DetectedMachine } from "../../agents/detect-machine.ts";
import { detectedResources } from "../../agents/detect-machine.ts";
import { parseResources, type Resources } from "../../allocator/index.ts";
import { resourcesFromWire, resourcesToWire } from "../../api/convert/resources.ts";
import { decodeJson } from "../../contract/codec/codec.ts";
import { INSTALLED_AGENT_PORTS } from "../../contract/host-ports.ts";
import { messageTypes } from "../../contract/message-types.ts";
import { findResourceMistake } from "../../contract/schema/resource-names.ts";
import type { Attribute, Resource } from "../../contract/types.ts";
import { POOL_ATTRIBUTE } from "../../kernel/agents/pools.ts";
import type { Result } from "../../kernel/result.ts";

/** @throws Error if `--resources` is invalid */
export function agentResources(machine: DetectedMachine, configured: string | null): readonly Resource[] {
  const detected = detectedResources(machine);
  if (configured === null) return detected;
  const resources = configuredResources(configured);
  const names = new Set(resources.map(({ name }) => name));
  return [...resources, ...detected.filter(({ name }) => !names.has(name))];
}

/** Reads the text, because parsing drops `gpus:0`, which turns the detected GPUs off. */
export function configuresGpus(configured: string | null): boolean {
  return /(^|[;"])\s*gpus\s*[:("]/.test(configured ?? "");
}

/** @throws Error if the text is invalid */
export function configuredResources(configured: string): readonly Resource[] {
  const parsed = configured.trimStart().startsWith("[") ? parseJson(configured) : parseResources(configured);
  if (!parsed.ok) throw new Error(`--resources: ${parsed.error}${hintFor(configured)}`);
  const resources = resourcesToWire(parsed.value, "plain", null);
  const mistakes = new Set(resources.map(findResourceMistake).filter((mistake) => mistake !== null));
  if (mistakes.size > 0) throw new Error(`--resources: ${[...mistakes].join("; ")}`);
  return resources;
}

/** Adds the ports of a newly installed agent to a valid `--resources` value, unless it has ports. */
export function withInstalledPorts(configured = ""): string {
  const text = configured.trim().replace(/;$/, "");
  if (text === "") return INSTALLED_AGENT_PORTS;
  if (configuredResources(text).some(({ name }) => name === "ports")) return configured;
  if (!text.startsWith("[")) return `${text};${INSTALLED_AGENT_PORTS}`;
  return JSON.stringify([...JSON.parse(text), ...configuredResources(INSTALLED_AGENT_PORTS)]);
}

/** Returns a hint for common mistakes, such as another tool's syntax. */
function hintFor(text: string): string {
  if (text.trimStart().startsWith("[")) return "";
  return /[\w\]}]\s*[,\s]\s*[a-z]\w*\s*[:=]/i.test(text) ? '; resources are separated by ";"' : "";
}

/** Parses a JSON list of Resource messages, in either of Mesos' reservation formats. */
function parseJson(text: string): Result<Resources, string> {
  const decoded = decodeJson(messageTypes.AgentInfo, `{"hostname":"","resources":${text}}`);
  return decoded.ok ? resourcesFromWire(decoded.value.resources ?? []) : decoded;
}

/**
 * Parses `rack:r1;zone:z1` as text attributes, `cores:8` as a scalar and `ports:[1-2]` as ranges.
 * @throws Error that names the invalid part
 */
export function parseAttributes(text: string): readonly Attribute[] {
  return text
    .split(";")
    .filter((part) => part.trim() !== "")
    .map((part) => parseAttribute(part.trim()));
}

/** Constraints read the first attribute of a name and the masters the last, so there must be only one. @throws Error */
export function withPool(attributes: readonly Attribute[], pool: string | undefined): readonly Attribute[] {
  const all = [...attributes, ...(pool === undefined ? [] : parseAttributes(`${POOL_ATTRIBUTE}:${pool}`))];
  const [first, ...more] = all.filter(({ name }) => name === POOL_ATTRIBUTE);
  if (more.some(({ text }) => text?.value !== first?.text?.value))
    throw new Error(
      `an agent belongs to one pool, but --pool and the attribute ${POOL_ATTRIBUTE} name several`,
    );
  return all.filter((each) => !more.includes(each));
}

function parseAttribute(part: string): Attribute {
  const colon = part.indexOf(":");
  const name = part.slice(0, colon).trim();
  const value = part.slice(colon + 1).trim();
  if (colon < 1 || value === "") throw new Error(`--attributes: "${part}" is not of the form name:value`);
  if (COMMA_SEPARATED.test(value))
    throw new Error(`--attributes: "${part}" would be a single attribute; attributes are separated by ";"`);
  if (/^-?\d+(\.\d+)?$/.test(value)) return { name, type: "SCALAR", scalar: { value: Number(value) } };
  const ranges = /^\[(.+)\]$/.exec(value)?.[1];
  if (ranges !== undefined)
    return { name, type: "RANGES", ranges: { range: ranges.split(",").map(parseRange) } };
  return { name, type: "TEXT", text: { value } };
}

/**
 * Matches a value like `r1,zone:z1`, where a comma was used to separate attributes. Other values may contain colons.
 */
const COMMA_SEPARATED = /^[^:,]*(?:,\s*[A-Za-z][\w.-]*:[^:,/]+)+$/;

function parseRange(text: string): { readonly begin: number; readonly end: number } {
  const match = /^\s*(\d+)\s*-\s*(\d+)\s*$/.exec(text);
  if (match === null) throw new Error(`--attributes: "${text}" is not a range of the form 1-5`);
  return { begin: Number(match[1]), end: Number(match[2]) };
}
