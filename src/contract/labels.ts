// The table of the TEPUI_* labels of apps, pods, jobs and tasks. Every reader of such a label goes through it. The labels of
// executors are in executor-labels.ts.
import { isHostName } from "../kernel/declarations/claims.ts";
import { partition } from "../kernel/lists.ts";
import { parseDurationMs } from "../kernel/parse-duration.ts";
import { closestMatch, editDistance } from "../kernel/suggest.ts";
import { SHUTDOWN_DELAY_SECONDS_MAX } from "./limits.ts";
import type { Labels } from "./types.ts";

type LabelTexts = Readonly<Record<string, string>>;

/** What has the labels: an app or a pod, one of a pod's containers, or a job. */
export type LabelHolder = "service" | "container" | "job";

interface LabelType<Value> {
  /** Completes "must be". */
  readonly expected: string;
  /** @param word trimmed and in lowercase @returns undefined if it is invalid */
  readonly parse: (word: string) => Value | undefined;
  /** A new definition may not have more. */
  readonly max?: number;
  /**
   * Reads a stored text, if that differs from parsing it. Earlier releases stored "yes" and ignored it. If an upgrade gave
   * it an effect, that would stop instances or publish ports.
   */
  readonly readStored?: (text: string) => Value | undefined;
}

const TRUE_WORDS = ["true", "yes", "y", "on", "1"];
const FALSE_WORDS = ["false", "no", "n", "off", "0"];
const INT32_MAX = 2 ** 31 - 1;

const flag: LabelType<boolean> = {
  expected: "true or false",
  parse: (word) => TRUE_WORDS.includes(word) || (FALSE_WORDS.includes(word) ? false : undefined),
};

const seconds: LabelType<number> = {
  expected: "a number of seconds, or a duration such as 90s or 5m",
  parse(word) {
    const value = /^\+?(\d+(\.\d*)?|\.\d+)$/.test(word)
      ? Number(word)
      : (parseDurationMs(word) ?? Number.NaN) / 1_000;
    return value <= INT32_MAX ? value : undefined;
  },
};

/** Keeps its case and its spaces. */
const command: LabelType<string> = {
  expected: "a shell command, or a JSON list of a program and its arguments",
  parse: (word) => word || undefined,
  readStored: (text) => text.trim() || undefined,
};

const flagOrText: LabelType<boolean | string> = {
  expected: "true, false or a text",
  parse: command.parse,
  readStored: (text) => flag.parse(normalized(text)) ?? (text.trim() || undefined),
};

const hostNames: LabelType<readonly string[]> = {
  expected: "DNS names such as www.example.com, separated by commas",
  parse(word) {
    const names = [...new Set(word.split(/[\s,]+/).map((name) => name.replace(/\.$/, "")))].filter(Boolean);
    return names.length > 0 && names.every((name) => isHostName(name) && !name.includes("*"))
      ? names
      : undefined;
  },
};

function integerFrom(min: number, max: number, expected: string): LabelType<number> {
  return {
    expected,
    parse: (word) =>
      /^[+-]?\d+$/.test(word) && Number(word) >= min && Number(word) <= max ? Number(word) : undefined,
  };
}

function oneOf<const Name extends string>(...names: readonly Name[]): LabelType<Name> {
  return { expected: `one of ${names.join(", ")}`, parse: (word) => names.find((name) => name === word) };
}

function on<Value>(holders: readonly LabelHolder[], type: LabelType<Value>) {
  return { ...type, holders };
}

const count = integerFrom(0, Number.POSITIVE_INFINITY, "a whole number");
const int32 = integerFrom(-INT32_MAX - 1, INT32_MAX, `an integer from ${-INT32_MAX - 1} to ${INT32_MAX}`);

const LABELS = {
  TEPUI_EVERY_AGENT: on(["service"], { ...flag, readStored: (text) => normalized(text) === "true" }),
  TEPUI_INGRESS: on(["service"], { ...flag, readStored: (text) => text === "true" }),
  TEPUI_MEMBERS: on(["service"], flag),
  TEPUI_CERTIFICATE: on<string>(["service"], {
    expected: "the name of a secret",
    parse: (word) => (/^\/*[^\s/]\S*$/.test(word) ? word : undefined),
    readStored: (text) => text.trim().replace(/^\/+/, "") || undefined,
  }),
  TEPUI_REDIRECT_FROM: on(["service"], hostNames),
  TEPUI_MAINTENANCE: on(["service"], flagOrText),
  TEPUI_TOP_GROUP: on<string>(["service", "job"], {
    expected: "the path of a group, such as /shop/pr-7",
    parse: (word) => (/^(\/[a-z0-9.-]+)+$/.test(word) ? word : undefined),
  }),
  TEPUI_PIN_IMAGE: on(["service", "job"], flag),
  TEPUI_FORWARD_LOGS: on(["service", "container", "job"], flag),
  TEPUI_SHARED_VOLUMES: on(["service", "job"], flag),
  TEPUI_ROLLBACK_AFTER_SECONDS: on(["service"], seconds),
  TEPUI_CANARY: on(["service"], count),
  TEPUI_PROMOTE_AFTER_SECONDS: on(["service"], seconds),
  TEPUI_UPDATE_DELAY_SECONDS: on(["service"], seconds),
  TEPUI_WATCH_SECONDS: on(["service"], seconds),
  TEPUI_RELEASE_COMMAND: on(["service"], command),
  TEPUI_SHUTDOWN_DELAY_SECONDS: on(["service"], { ...seconds, max: SHUTDOWN_DELAY_SECONDS_MAX }),
  TEPUI_RESTART: on(["service"], oneOf("any", "on-failure", "none")),
  TEPUI_RESTART_ATTEMPTS: on(["service"], count),
  TEPUI_RESTART_WINDOW_SECONDS: on(["service"], seconds),
  TEPUI_CONCURRENCY: on(["service"], count),
  TEPUI_PRIORITY: on(["service"], int32),
  TEPUI_BATCH: on(["service"], flag),
  TEPUI_TIME_LIMIT_SECONDS: on(["service", "container"], seconds),
  TEPUI_HANDOVER_SECONDS: on(["service", "container"], seconds),
  TEPUI_IMAGE_HEALTHCHECK: on(["service", "container"], flag),
  TEPUI_UNHANDLED_SIGNAL_GRACE_SECONDS: on(["service", "container"], seconds),
};

type LabelName = keyof typeof LABELS;
type ValueOf<Name extends LabelName> = ReturnType<(typeof LABELS)[Name]["parse"]>;

/** These say how a version is rolled out, and not what runs. Changing them replaces no instance, and a rollback keeps them. */
const ROLLOUT_LABELS: ReadonlySet<string> = new Set<LabelName>([
  "TEPUI_CANARY",
  "TEPUI_MAINTENANCE",
  "TEPUI_PROMOTE_AFTER_SECONDS",
  "TEPUI_ROLLBACK_AFTER_SECONDS",
  "TEPUI_UPDATE_DELAY_SECONDS",
  "TEPUI_WATCH_SECONDS",
]);

const NAMES = Object.keys(LABELS);
/** Longer keys are no typos of a name, and comparing them would be slow. */
const NAME_CHARACTERS_MAX = 40;
const STEM_CHARACTERS = 5;
/** Tepui sets these on its own apps. */
const INTERNAL_NAME = /^TEPUI_(DOCKER_|INGRESS_TOKEN_ID$)/;
const HOLDER_TEXTS = { service: "an app or a pod", container: "a pod's container", job: "a job" };

function normalized(text: string): string {
  return text.trim().toLowerCase();
}

export function isLabelName(name: string): name is LabelName {
  return Object.hasOwn(LABELS, name);
}

/** @returns the labels that say how to roll a version out, and the others */
export function splitRolloutLabels(labels: LabelTexts = {}): readonly [LabelTexts, LabelTexts] {
  const [rollout, others] = partition(Object.entries(labels), ([name]) => ROLLOUT_LABELS.has(name));
  return [Object.fromEntries(rollout), Object.fromEntries(others)];
}

/** Undefined if the label is missing or invalid, so that a stored definition with an invalid label keeps running. */
export function readLabel<Name extends LabelName>(labels: LabelTexts | undefined, name: Name): ValueOf<Name>;
export function readLabel(labels: LabelTexts | undefined, name: LabelName): unknown {
  const text = labels?.[name];
  if (text === undefined) return undefined;
  const { readStored, parse } = LABELS[name];
  return readStored === undefined ? parse(normalized(text)) : readStored(text);
}

/** A task's labels by key. The last of several with the same key counts. */
export function labelTextsOf({ labels }: { readonly labels?: Labels }): LabelTexts {
  return Object.fromEntries((labels?.labels ?? []).map(({ key, value = "" }) => [key, value]));
}

/** Why the label would not work as its author meant, as in "must be true or false". */
export function labelError(name: string, text: string, holder: LabelHolder): string | undefined {
  if (!isLabelName(name)) {
    const key = name.trim().toUpperCase();
    const meant = key.startsWith("TEPUI") && key.length <= NAME_CHARACTERS_MAX ? nearestName(key) : null;
    return meant === null ? undefined : `is not a known label; did you mean ${meant}?`;
  }
  const { holders, parse, expected, max = Number.POSITIVE_INFINITY } = LABELS[name];
  if (!holders.includes(holder)) return `has no effect on ${HOLDER_TEXTS[holder]}`;
  const value = parse(normalized(text));
  if (value === undefined) return `must be ${expected}`;
  return typeof value === "number" && value > max ? `must be at most ${max}` : undefined;
}

/**
 * Finds the new labels that look like settings, but are too far from any name to be refused as a typo. Users may have their own.
 * @param stored the labels of the current version, which include those that Tepui has added
 */
export function unknownLabels(
  labels: LabelTexts = {},
  stored: LabelTexts = {},
): readonly { readonly label: string; readonly message: string }[] {
  return Object.keys(labels).flatMap((label) => {
    const key = label.trim().toUpperCase().slice(0, NAME_CHARACTERS_MAX);
    const isKnown = isLabelName(label) || Object.hasOwn(stored, label) || INTERNAL_NAME.test(label);
    if (isKnown || !key.startsWith("TEPUI_")) return [];
    // Rank by shared words first, because they predict the intended label better than the number of edits.
    const words = key
      .split("_")
      .slice(1)
      .map((word) => word.slice(0, STEM_CHARACTERS));
    const rank = (name: string) =>
      editDistance(key, name) -
      NAME_CHARACTERS_MAX * words.filter((word) => name.includes(`_${word}`)).length;
    const [nearest] = NAMES.toSorted((a, b) => rank(a) - rank(b));
    return { label, message: `is not a known label and has no effect; the nearest is ${nearest}` };
  });
}

function nearestName(key: string): string | null {
  return NAMES.find((name) => name === `${key}_SECONDS`) ?? closestMatch(key, NAMES);
}

/**
 * Writes "yes" as "true" and "5m" as "300", which agents, ingresses and schedulers of all releases read alike. A text that
 * they already do stays, because changing a label replaces the tasks.
 */
export function withPlainLabels(labels: LabelTexts): LabelTexts {
  const plain = (name: string, text: string): string => {
    const value = isLabelName(name) ? LABELS[name].parse(normalized(text)) : undefined;
    if (value === undefined || !isLabelName(name) || LABELS[name].parse === command.parse) return text;
    // The name of a secret keeps its case.
    if (name === "TEPUI_CERTIFICATE") return text;
    const isPlain =
      normalized(text) === String(value) || (typeof value === "number" && Number(text) === value);
    return isPlain && readLabel(labels, name) === value ? text : String(value);
  };
  return Object.fromEntries(Object.entries(labels).map(([name, text]) => [name, plain(name, text)]));
}
