// Claims that are created again after a restore, or that have no node.
import { expect, onTestFinished, test } from "vitest";
import type { VolumeInfo } from "../../../../../src/contract/named-volumes.ts";
import type { KubernetesClient } from "../../../../../src/frameworks/kubernetes/client/client.ts";
import {
  type Claim,
  PROVISIONER,
  PROVISIONER_ANNOTATION,
  type ProvisionedVolume,
  SELECTED_NODE_ANNOTATION,
  volumeNameOf,
} from "../../../../../src/frameworks/kubernetes/storage/objects.ts";
import { Storage } from "../../../../../src/frameworks/kubernetes/storage/storage.ts";
import { RESTORE } from "../../runtime/survivors.ts";

const SPEC = { name: "dev", role: "dev", createdAt: 1 };

function claimOf(name: string, uid: string): Claim {
  const annotations = { [PROVISIONER_ANNOTATION]: PROVISIONER, [SELECTED_NODE_ANNOTATION]: "a" };
  return {
    metadata: { name, namespace: "default", uid, resourceVersion: "1", annotations },
    spec: { accessModes: [], resources: { requests: { storage: "1Mi" } } },
  };
}

test("it gets the volume that the restore has adopted, but not one that was retained before", async () => {
  const [lost, retained] = [volumeNameOf(SPEC, claimOf("db", "1")), volumeNameOf(SPEC, claimOf("old", "2"))];
  const claims = [claimOf("db", "3"), claimOf("old", "4"), claimOf("d", "5")];
  const listed = [
    { name: lost, createdAt: RESTORE.at, agentId: "B", hostname: "b" },
    { name: retained, createdAt: RESTORE.backupAt - 1, agentId: "B", hostname: "b" },
  ] as VolumeInfo[];
  const bound: unknown[] = [];
  const client = {
    list: async (path: string) => ({ items: path.endsWith("claims") ? claims : [], resourceVersion: "1" }),
    open: () => new Promise(() => undefined),
    get: async () => undefined,
    create: async (path: string, { metadata }: ProvisionedVolume) =>
      path.endsWith("volumes") &&
      bound.push([metadata.annotations?.["tepui/volume"], metadata.annotations?.["tepui/agent-id"]]),
  } as unknown as KubernetesClient;
  const ignore = () => undefined;
  const storage = new Storage({
    spec: SPEC,
    client,
    clock: { wallMs: () => RESTORE.at },
    restore: RESTORE,
    agentOf: () => "A",
    logger: { debug: ignore, info: ignore, warn: ignore, error: ignore },
    volumes: {
      list: async () => ({ volumes: listed, unsupportedAgents: [] }),
      create: async (name) => ({ name }) as VolumeInfo,
      resize: async (name) => ({ name }) as VolumeInfo,
      gather: async () => false,
      remove: async () => undefined,
    },
  });
  onTestFinished(() => storage.stop());
  const fresh = claims.slice(1).map((claim) => [volumeNameOf(SPEC, claim), "A"]);
  await expect.poll(() => bound).toEqual([[lost, "B"], ...fresh]);
});

test("a claim without a node gets a warning only if its class does not wait for a pod", async () => {
  const claims = ["WaitForFirstConsumer", "Immediate"].map((mode) => {
    const { metadata, spec } = claimOf(mode, mode);
    const annotations = { [PROVISIONER_ANNOTATION]: PROVISIONER };
    return { metadata: { ...metadata, annotations }, spec: { ...spec, storageClassName: mode } };
  });
  const warnings: string[] = [];
  const client = {
    list: async (path: string) => ({ items: path.endsWith("claims") ? claims : [], resourceVersion: "1" }),
    open: () => new Promise(() => undefined),
    get: async (path: string) =>
      path.includes("storageclasses")
        ? { volumeBindingMode: path.split("/").at(-1), allowVolumeExpansion: true }
        : undefined,
    apply: async (event: { involvedObject: { name: string }; message: string }) =>
      warnings.push(`${event.involvedObject.name}: ${event.message}`),
  };
  const options = { spec: SPEC, client, clock: { wallMs: () => 0 }, logger: { warn: () => undefined } };
  const storage = new Storage(options as unknown as ConstructorParameters<typeof Storage>[0]);
  onTestFinished(() => storage.stop());
  await expect.poll(() => warnings).toEqual([expect.stringMatching(/^Immediate: .*WaitForFirstConsumer/)]);
});
