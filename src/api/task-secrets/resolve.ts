// Inserts secret values into a launch before it is sent to the agent: references are read from the store, and encrypted
// values are decrypted. This happens after the commit, so the log never holds plaintext and an agent gets only the
// secrets of its own tasks.
import { Packr } from "msgpackr";
import { AGENT_FRAME_BYTES_MAX, type RunGroup, type RunTask } from "../../contract/agent-protocol.ts";
import { mapSecrets } from "../../contract/redact-secrets.ts";
import type { Secret, SecretReference, TaskInfo } from "../../contract/types.ts";
import type { FrameworkId } from "../../kernel/ids.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { AgentMessage } from "../../state/effects.ts";
import type { ClusterState, FrameworkSpec } from "../../state/model.ts";
import { LAUNCH_SECRETS_BYTES_MAX } from "../limits.ts";
import { type SecretBox, secretLocation } from "../store/secrets.ts";
import { formatReference, locateSecret, namespaceSecretOf } from "./references.ts";
import { openValue } from "./sealed-values.ts";

type Launch = RunTask | RunGroup;

export interface SecretSource {
  readonly frameworkId: FrameworkId;
  readonly framework: FrameworkSpec;
  readonly state: ClusterState;
  readonly box: SecretBox | null;
}

/** The first bytes of a Secret in protobuf: type REFERENCE with its reference, or type VALUE with its value. */
const SECRET_STARTS = ["\x08\x01\x12", "\x08\x02\x1a"];
/** The characters of a framework-supplied name that a status message includes. */
const NAME_CHARACTERS_MAX = 200;
const WRONG_KEY = "the leader has a different --store-key, or none";
const TOO_LARGE = `The secrets of one launch are limited to ${LAUNCH_SECRETS_BYTES_MAX} bytes (LAUNCH_SECRETS_BYTES_MAX)`;

/** False for nearly all tasks without secrets, which then go to the agent without being decoded. */
export function mayHoldSecrets({ task }: Extract<AgentMessage, { readonly kind: "run" }>): boolean {
  return typeof task !== "string" || SECRET_STARTS.some((start) => task.includes(start));
}

/** If a secret cannot be resolved, the launch gets `secretError` and no value at all. */
export function withResolvedSecrets(launch: Launch, source: SecretSource): Launch {
  const resolver = new Resolver(source);
  const resolved = resolver.resolveLaunch(launch);
  if (!resolver.hasSecrets) return launch;
  const secretError = resolver.error ?? (fitsFrame(resolved) ? null : TOO_LARGE);
  return secretError === null ? resolved : { ...mapSecrets(launch, withoutValue), secretError };
}

class Resolver {
  hasSecrets = false;
  /** The first error. */
  error: string | null = null;
  readonly #source: SecretSource;
  #bytes = 0;

  constructor(source: SecretSource) {
    this.#source = source;
  }

  resolveLaunch(launch: Launch): Launch {
    if (launch.kind === "run")
      return { ...launch, task: this.#task(launch.task, launch.task.executor !== undefined) };
    const executor = mapSecrets(launch.executor, (secret) => this.#secret(secret, false));
    const tasks = launch.tasks.map((task) => this.#task(task, executor.type !== "DEFAULT"));
    return { ...launch, executor, tasks };
  }

  #task({ executor, ...task }: TaskInfo, hasCustomExecutor: boolean): TaskInfo {
    const resolved = mapSecrets(task, (secret) => this.#secret(secret, hasCustomExecutor));
    if (executor === undefined) return resolved;
    return { ...resolved, executor: mapSecrets(executor, (secret) => this.#secret(secret, false)) };
  }

  /** @param isForExecutor a custom executor interprets its tasks, and may know a reference that the cluster does not */
  #secret(secret: Secret, isForExecutor: boolean): Secret {
    this.hasSecrets = true;
    if (this.error !== null) return secret;
    const data = this.#read(secret);
    if (!data.ok) {
      if (!isForExecutor || secret.value !== undefined) this.error = data.error;
      return secret;
    }
    this.#bytes += data.value.length;
    if (this.#bytes > LAUNCH_SECRETS_BYTES_MAX) this.error = TOO_LARGE;
    return { type: "VALUE", value: { data: data.value } };
  }

  #read({ value, reference = { name: "" } }: Secret): Result<Uint8Array, string> {
    if (value === undefined) return readReference(reference, this.#source);
    const data = openValue(value.data, this.#source.frameworkId, this.#source.box);
    return data === null ? err(`A secret passed by value cannot be decrypted: ${WRONG_KEY}`) : ok(data);
  }
}

function readReference(reference: SecretReference, source: SecretSource): Result<Uint8Array, string> {
  const { framework, state, box } = source;
  const { storeName, entry, secretName } = locateSecret(reference, framework, state);
  const name = (secretName ?? formatReference(reference)).slice(0, NAME_CHARACTERS_MAX);
  if (entry === undefined) {
    if (secretName !== undefined)
      return err(`Secret '${name}' does not exist; create it with tepui secret set ${name}`);
    const where =
      framework.principal === null || namespaceSecretOf(reference) !== undefined
        ? ""
        : ` in the stores of principal '${framework.principal}'`;
    return err(`Secret '${name}' does not exist${where}`);
  }
  const text =
    entry.secret === true
      ? (box?.open(entry.value, secretLocation(storeName, entry.key)) ?? null)
      : entry.value;
  return text === null ? err(`Secret '${name}' cannot be decrypted: ${WRONG_KEY}`) : ok(Buffer.from(text));
}

/**
 * Replaces a secret with a reference. Agents that do not know `secretError` reject a task with a reference, so they
 * never run one with ciphertext.
 */
function withoutValue(secret: Secret): Secret {
  const name = secret.reference === undefined ? "(passed by value)" : formatReference(secret.reference);
  return { type: "REFERENCE", reference: { name } };
}

function fitsFrame(launch: Launch): boolean {
  return new Packr({ useRecords: false }).pack(launch).length <= AGENT_FRAME_BYTES_MAX;
}
