// Finds everything in the state that a store key protects: secret store entries, the backup repository, the Ceph key, and the
// inline secrets of tasks and executors. Completed tasks are omitted, because their secrets are never decrypted again.

import { taskInfoOf } from "../../contract/codec/encoded.ts";
import { mapSecrets } from "../../contract/redact-secrets.ts";
import { toEncodedMessage } from "../../kernel/encoded-message.ts";
import type { ClusterState, Task } from "../../state/model.ts";
import { encryptionNameOf } from "../../state/secrets/store.ts";
import type { LaunchId, Reencryption } from "../../state/secrets/types.ts";
import { REPOSITORY_SECRET_LOCATION } from "../backups/secrets.ts";
import { CEPH_SECRET_LOCATION } from "../ceph/access.ts";
import { COLLECTOR_SECRET_LOCATION } from "../log-forwarding/collector.ts";
import { keyIdOf, type SecretBox, secretLocation } from "../store/secrets.ts";
import { ciphertextOf, MARKER_TEXT, openValue, sealValue } from "../task-secrets/sealed-values.ts";

export interface EncryptedValue {
  readonly keyId: string;
  /** Where the value is, for messages. */
  readonly place: string;
  /** Null if the box cannot decrypt the value. */
  reencrypt(box: SecretBox): Reencryption | null;
}

export function* encryptedValues({
  stores,
  frameworks,
  backupRepository,
  ceph,
  logForwarding,
}: ClusterState): Generator<EncryptedValue> {
  if (backupRepository !== undefined) yield settingValue(backupRepository.sealed, REPOSITORY_SECRET_LOCATION);
  if (ceph?.config) yield settingValue(ceph.config.sealed, CEPH_SECRET_LOCATION);
  if (logForwarding) yield settingValue(logForwarding.sealed, COLLECTOR_SECRET_LOCATION);
  for (const [storeId, store] of stores.all)
    for (const { key, value, version, secret } of store.entries.values()) {
      if (secret !== true) continue;
      const place = secretLocation(encryptionNameOf(store), key);
      const reencrypt = (box: SecretBox) => {
        const plaintext = box.open(value, place);
        return plaintext === null ? null : { storeId, key, version, value: box.seal(plaintext, place) };
      };
      yield { keyId: keyIdOf(value), place, reencrypt };
    }
  for (const { id: frameworkId, tasks, unreachableTasks, executors } of frameworks.values()) {
    for (const each of [tasks, unreachableTasks])
      for (const task of each.values())
        if (mayHoldCiphertext(task))
          yield* inlineValues(taskInfoOf(task.wire, task.role), { frameworkId, taskId: task.id });
    for (const ofAgent of executors.values())
      for (const { id: executorId, agentId, wire } of ofAgent.values())
        yield* inlineValues(wire, { frameworkId, agentId, executorId });
  }
}

function settingValue(sealedBefore: string, place: string): EncryptedValue {
  const reencrypt = (box: SecretBox) => {
    const plaintext = box.open(sealedBefore, place);
    return plaintext === null ? null : { sealedBefore, sealed: box.seal(plaintext, place) };
  };
  return { keyId: keyIdOf(sealedBefore), place, reencrypt };
}

function mayHoldCiphertext({ wire }: Task): boolean {
  return typeof wire !== "string" || wire.includes(MARKER_TEXT);
}

function inlineValues(message: object, id: LaunchId): readonly EncryptedValue[] {
  const values: EncryptedValue[] = [];
  mapSecrets(message, (secret) => {
    const data = secret.value?.data;
    const ciphertext = data === undefined ? null : ciphertextOf(data);
    if (data === undefined || ciphertext === null) return secret;
    const reencrypt = (box: SecretBox) => {
      const plaintext = openValue(data, id.frameworkId, box);
      if (plaintext === null) return null;
      const after = toEncodedMessage(sealValue(plaintext, id.frameworkId, box));
      return { ...id, before: toEncodedMessage(data), after };
    };
    const place = "taskId" in id ? `task ${id.taskId}` : `executor ${id.executorId}`;
    values.push({ keyId: keyIdOf(ciphertext), place, reencrypt });
    return secret;
  });
  return values;
}
