// Applies the Dockerfile instructions of `docker commit --change` and `docker import --change` to an image's
// configuration.
import { posix } from "node:path";
import { isObject } from "../../../kernel/is-object.ts";
import { parseJson } from "../../../kernel/text/json.ts";
import { parseDockerfile } from "../build/dockerfile.ts";
import { expandWords, splitAssignment } from "../build/words.ts";
import type { ResolvedImage } from "../engine.ts";
import { invalid } from "../http/errors.ts";

export type RunConfig = ResolvedImage["config"] & { readonly OnBuild?: readonly string[] | null };
type Change = (config: RunConfig, args: string, words: readonly string[]) => RunConfig;

const CHANGES: Readonly<Record<string, Change>> = {
  CMD: (config, args) => ({ Cmd: commandOf(config, args) }),
  ENTRYPOINT: (config, args) => ({ Entrypoint: commandOf(config, args) }),
  ENV: (config, _, words) => ({
    Env: mergeVariables(
      config.Env,
      pairsOf(words).map((pair) => pair.join("=")),
    ),
  }),
  EXPOSE: (config, _, words) => ({ ExposedPorts: { ...config.ExposedPorts, ...setOf(words.map(portOf)) } }),
  LABEL: (config, _, words) => ({ Labels: { ...config.Labels, ...Object.fromEntries(pairsOf(words)) } }),
  ONBUILD: (config, args) => ({ OnBuild: [...(config.OnBuild ?? []), args] }),
  STOPSIGNAL: (_config, _args, words) => ({ StopSignal: words.join(" ") }),
  USER: (_config, _args, words) => ({ User: words.join(" ") }),
  VOLUME: (config, args, words) => ({ Volumes: { ...config.Volumes, ...setOf(jsonForm(args) ?? words) } }),
  WORKDIR: (config, _, words) => ({
    WorkingDir: posix.resolve("/", config.WorkingDir ?? "", words.join(" ")),
  }),
};

const isText = (value: unknown) => typeof value === "string";
const isList = (value: unknown) => Array.isArray(value) && value.every(isText);

const IMAGE_FIELDS: Readonly<Record<string, (value: unknown) => boolean>> = {
  User: isText,
  WorkingDir: isText,
  StopSignal: isText,
  Env: isList,
  Cmd: isList,
  Entrypoint: isList,
  Shell: isList,
  OnBuild: isList,
  ExposedPorts: isObject,
  Volumes: isObject,
  Healthcheck: isObject,
  Labels: (value) => isObject(value) && Object.values(value).every(isText),
};

/** Throws 400 for an invalid or unsupported instruction. */
export function applyChanges(base: RunConfig, changes: readonly string[]): RunConfig {
  let config = base;
  for (const { name, args } of parseDockerfile(changes.join("\n")).instructions) {
    const change = CHANGES[name];
    if (change === undefined) throw invalid(`${name} is not a valid change command`);
    if (args === "") throw invalid(`${name} requires at least one argument`);
    const variables = new Map(
      (config.Env ?? []).map(splitAssignment).map(([key, value = ""]) => [key, value]),
    );
    config = { ...config, ...change(config, args, expandWords(args, variables)) };
  }
  return config;
}

/** Takes the fields that an image has from a container's configuration and from the body of a commit request. */
export function overrideConfig(container: RunConfig, body: Readonly<Record<string, unknown>>): RunConfig {
  const config: Record<string, unknown> = {};
  for (const [field, isValid] of Object.entries(IMAGE_FIELDS)) {
    const own = container[field as keyof RunConfig];
    const given = body[field];
    if (given && !isValid(given)) throw invalid(`invalid value for ${field}`);
    config[field] =
      isObject(own) && isObject(given) && field !== "Healthcheck" ? { ...own, ...given } : given || own;
  }
  return { ...config, Env: mergeVariables(container.Env, (config as RunConfig).Env) };
}

/** A later `NAME=value` replaces an earlier one in its place. */
function mergeVariables(...lists: readonly (readonly string[] | null | undefined)[]): readonly string[] {
  const entries = lists.flatMap((list) => list ?? []);
  return [...new Map(entries.map((entry) => [splitAssignment(entry)[0], entry])).values()];
}

function jsonForm(args: string): readonly string[] | undefined {
  const value = parseJson(args);
  return isList(value) ? value : undefined;
}

function commandOf({ Shell = ["/bin/sh", "-c"] }: RunConfig, args: string): readonly string[] {
  return jsonForm(args) ?? [...Shell, args];
}

/** Accepts `A=1 B=2`, and the older form `A 1`. */
function pairsOf(words: readonly string[]): readonly (readonly [string, string])[] {
  const [first = "", ...rest] = words;
  if (!first.includes("=") && rest.length > 0) return [[first, rest.join(" ")]];
  return words.map(splitAssignment).map(([name, value]) => {
    if (name === "" || value === undefined) throw invalid(`"${name}" must have the form name=value`);
    return [name, value];
  });
}

function portOf(word: string): string {
  const [, port, protocol = "tcp"] = /^(\d{1,5})(?:\/(tcp|udp|sctp))?$/.exec(word.toLowerCase()) ?? [];
  if (!(Number(port) <= 65_535)) throw invalid(`invalid containerPort: ${word}`);
  return `${Number(port)}/${protocol}`;
}

function setOf(keys: readonly string[]): Readonly<Record<string, object>> {
  return Object.fromEntries(keys.map((key) => [key, {}]));
}
