// The settings of a service or job that a copy must not share with its original: volumes, ports, hosts and addresses.
// The copy gets its own volumes and free ports. Only the user can choose the others, with a variable.
import { ADDRESS_LABEL, ALIAS_LABEL, SCOPE_LABEL, SERVICE_LABEL } from "../../contract/cluster-network.ts";
import { parameterVolume } from "../../contract/named-volumes.ts";
import { mapValues } from "../../frameworks/services/definitions/input/text-fields.ts";
import { hostWrite, writesOf } from "../../frameworks/shared/definitions/writes.ts";
import { isObject } from "../../kernel/is-object.ts";
import type { Fields } from "./definition-files.ts";

interface CopyContext {
  readonly volumePrefix: string;
  /** See `Variables.templates`. */
  readonly templates: ReadonlyMap<string, string>;
}

const NAME_LABELS = [SERVICE_LABEL, ALIAS_LABEL, ADDRESS_LABEL, SCOPE_LABEL];
const NAME_LABEL = /^\s*(VIP_\d+|HAPROXY_\d+_(VHOST|PORT))\s*$/i;
const RULE_LABEL = /^\s*traefik\.\w+\.routers\.[^.]+\.rule\s*$/i;
const NAME_PARAMETER = /^\s*-*(net(work)?-alias|ip|p|publish)\s*$/i;

/** @throws Error with the first setting that needs a variable */
export function withOwnSettings(body: Fields, context: CopyContext): Fields {
  const isFixed = body.requirePorts === true;
  return mapValues(body, (value, field) => {
    if (["env", "environment", "secrets"].includes(field)) return value;
    if (field === "labels" && isObject(value)) return checkLabels(value, context);
    if (field === "hostPort" || field === "servicePort") return ownPort(value, false, context);
    const copyOf = (each: unknown): unknown => {
      if (field === "ports") return ownPort(each, isFixed, context);
      if (!isObject(each)) return each;
      if (field === "volumes") return ownVolume(each, context);
      if (field === "parameters") return ownParameter(each, context);
      const own = withOwnSettings(each, context);
      return field === "portDefinitions" ? { ...own, port: ownPort(own.port ?? 0, isFixed, context) } : own;
    };
    return Array.isArray(value) ? value.map(copyOf) : copyOf(value);
  });
}

/** @param isRequired the program listens on this port of the host, and might not accept another */
function ownPort(port: unknown, isRequired: boolean, context: CopyContext): unknown {
  if (typeof port !== "number" || port === 0 || context.templates.has(String(port))) return port;
  if (isRequired) throw sharedError(`port ${port}`);
  return 0;
}

function checkLabels(labels: Fields, context: CopyContext): Fields {
  for (const [name, value] of Object.entries(labels)) {
    if (RULE_LABEL.test(name)) checkRule(String(value), context);
    if (name === "TEPUI_REDIRECT_FROM") checkRedirects(String(value), context);
    if (NAME_LABELS.includes(name) || NAME_LABEL.test(name)) requireSet(`${name} ${value}`, [value], context);
  }
  return labels;
}

function checkRule(rule: string, context: CopyContext): void {
  const matchers = (context.templates.get(rule) ?? "").match(/Host\w*\s*\([^)]*\)/gi);
  if (matchers === null) requireSet(`route ${rule}`, [rule], context);
  const quoted = matchers?.flatMap((matcher) => matcher.match(/`[^`]*`|"[^"]*"/g) ?? []) ?? [];
  requireOwnHosts(quoted.map((name) => name.slice(1, -1)));
}

function checkRedirects(hosts: string, { templates }: CopyContext): void {
  requireOwnHosts((templates.get(hosts) ?? hosts).match(/[^\s,]+/g) ?? []);
}

/** @param templates of host names */
function requireOwnHosts(templates: readonly string[]): void {
  const fixed = templates.find((name) => !name.includes("{var."));
  if (fixed !== undefined) throw sharedError(`host ${fixed}`);
}

function ownVolume(volume: Fields, context: CopyContext): Fields {
  const { name, containerPath, external, driverOptions, subpath, mode } = volume;
  const path = volume.hostPath ?? volume.host;
  const isWritable = !/^\s*ro\s*$/i.test(String(mode));
  if (isWritable && typeof path === "string" && hostWrite(path).length > 0)
    requireSet(`host directory ${path}`, [path], context);
  if (isWritable && isObject(driverOptions) && driverOptions.type !== "tmpfs")
    requireSet(`storage ${driverOptions.device}`, [driverOptions.device, subpath], context);
  if (isObject(external) && typeof external.name === "string")
    return { ...volume, external: { ...external, name: context.volumePrefix + external.name } };
  // Without a containerPath, the name only connects a pod's volume to its mounts.
  return typeof name === "string" && containerPath !== undefined
    ? { ...volume, name: context.volumePrefix + name }
    : volume;
}

function ownParameter(fields: Fields, context: CopyContext): Fields {
  const parameter = { key: String(fields.key), value: String(fields.value) };
  const { key, value } = parameter;
  if (parameterVolume(parameter) !== null) {
    const start = key.trim() === "mount" ? /(?<=(?:^|,)\s*(?:source|src)=)/i : /^\s*/;
    return { ...fields, value: value.replace(start, context.volumePrefix) };
  }
  const writes = writesOf("/", { docker: { image: "", parameters: [parameter] } });
  if (writes.length > 0 || NAME_PARAMETER.test(key)) requireSet(`${key} ${value}`, [value], context);
  return fields;
}

/** @param values one of them must depend on `--set` */
function requireSet(what: string, values: readonly unknown[], { templates }: CopyContext): void {
  if (!values.some((value) => templates.has(String(value)))) throw sharedError(what);
}

function sharedError(what: string): Error {
  return new Error(
    `the copy would take the original's ${what}; make that a variable of the file, and give the copy its own with --set`,
  );
}
