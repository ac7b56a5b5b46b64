// Replaces the ciphertext of a secret after a rotation of the store key. The plaintext stays the same, so a store entry
// keeps its version, and neither watchers nor agents are notified.
import { type EncodedMessage, encodedMessageBytes, toEncodedMessage } from "../../kernel/encoded-message.ts";
import { accepted, type Decision } from "../decide/decision.ts";
import type { EventKinds } from "../event-kinds/event-kind.ts";
import { findExecutor } from "../lookups.ts";
import type { ClusterState, Executor, Task } from "../model.ts";
import { detachEntry, setEntry } from "../stores.ts";
import type { EntryReencryption, LaunchId, LaunchReencryption, ReencryptSecret } from "./types.ts";

/** Does nothing if the secret has been changed or removed since the leader decrypted it. */
export function decideReencryptSecret(state: ClusterState, { secret }: ReencryptSecret): Decision {
  if ("sealed" in secret)
    return accepted(
      [state.backupRepository?.sealed, state.ceph?.config?.sealed, state.logForwarding?.sealed].includes(
        secret.sealedBefore,
      )
        ? [{ kind: "SecretReencrypted", secret }]
        : [],
    );
  const exists =
    "storeId" in secret
      ? state.stores.all.get(secret.storeId)?.entries.get(secret.key)?.version === secret.version
      : findLaunch(state, secret) !== undefined && secret.before.length === secret.after.length;
  return accepted(exists ? [{ kind: "SecretReencrypted", secret }] : []);
}

export const REENCRYPTION_EVENTS = {
  SecretReencrypted: {
    since: 11,
    evolve: (state, { secret }) => {
      if ("storeId" in secret) reencryptEntry(state, secret);
      else if ("frameworkId" in secret) reencryptLaunch(state, secret);
      else if (state.ceph?.config?.sealed === secret.sealedBefore)
        state.ceph = { ...state.ceph, config: { ...state.ceph.config, sealed: secret.sealed } };
      else if (state.logForwarding?.sealed === secret.sealedBefore)
        state.logForwarding = { ...state.logForwarding, sealed: secret.sealed };
      else if (state.backupRepository !== undefined)
        state.backupRepository = { ...state.backupRepository, sealed: secret.sealed };
    },
    preserve: (cow, { secret }) => {
      if ("sealed" in secret) return;
      if ("storeId" in secret) return cow.store(secret.storeId);
      const framework = cow.state.frameworks.get(secret.frameworkId);
      const launch = findLaunch(cow.state, secret);
      if (framework === undefined || launch === undefined) return;
      if ("statuses" in launch) cow.task(framework, launch);
      else cow.executor(framework, launch);
    },
    text: ({ secret }) => {
      if ("sealed" in secret) return "the backup repository, Ceph or the log collector";
      return "storeId" in secret
        ? `${secret.storeId}: ${secret.key}`
        : `${"taskId" in secret ? secret.taskId : secret.executorId} of ${secret.frameworkId}`;
    },
  },
} satisfies Partial<EventKinds>;

function findLaunch({ frameworks }: ClusterState, id: LaunchId): Task | Executor | undefined {
  const framework = frameworks.get(id.frameworkId);
  if (framework === undefined) return undefined;
  return "taskId" in id
    ? (framework.tasks.get(id.taskId) ?? framework.unreachableTasks.get(id.taskId))
    : findExecutor(framework, id.agentId, id.executorId);
}

function reencryptEntry({ stores }: ClusterState, { storeId, key, value }: EntryReencryption): void {
  const store = stores.all.get(storeId);
  const before = store?.entries.get(key);
  if (store === undefined || before === undefined) return;
  setEntry(store, detachEntry({ ...before, value }));
}

function reencryptLaunch(state: ClusterState, secret: LaunchReencryption): void {
  const launch = findLaunch(state, secret);
  if (launch === undefined) return;
  const { wire } = launch;
  launch.wire =
    typeof wire === "string"
      ? (wire.split(secret.before).join(secret.after) as EncodedMessage)
      : replaceBytes(wire, secret);
}

function replaceBytes<Value>(value: Value, secret: LaunchReencryption): Value {
  if (value instanceof Uint8Array)
    return toEncodedMessage(value) === secret.before ? (encodedMessageBytes(secret.after) as Value) : value;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((item: unknown) => replaceBytes(item, secret)) as Value;
  const fields = Object.entries(value).map(([name, field]) => [name, replaceBytes(field, secret)]);
  return Object.fromEntries(fields) as Value;
}
