// Starts a cluster's etcd adapter: at once, or after a restore when the current objects have been adopted.
import type { Duplex } from "node:stream";
import type { ExecutorRef } from "../../runtime/core.ts";
import { type EtcdAdapter, startEtcdAdapter } from "../etcd/adapter.ts";
import type { EtcdAdapterOptions } from "../etcd/service.ts";
import { needsAdoption, ObjectAdoption, type ObjectAdoptionOptions } from "./object-adoption.ts";

export interface Etcd extends EtcdAdapter {
  onSubscribed?(): void;
  onMessage?(from: ExecutorRef, data: Uint8Array): void;
}

export type EtcdOptions = EtcdAdapterOptions &
  Omit<ObjectAdoptionOptions, "restore"> & { readonly restore: ObjectAdoptionOptions["restore"] | undefined };

/** Does not wait for an adoption, which needs the scheduler. */
export async function startEtcd({ restore, ...options }: EtcdOptions): Promise<Etcd> {
  if (restore === undefined || !(await needsAdoption(options.store, restore)))
    return await startEtcdAdapter(options);
  const adoption = new ObjectAdoption({ ...options, restore });
  let adapter: EtcdAdapter | undefined;
  let isStopped = false;
  async function start(): Promise<void> {
    await adoption.run();
    if (!isStopped) adapter = await startEtcdAdapter(options);
    if (isStopped) adapter?.stop();
  }
  start().catch((error: unknown) => isStopped || options.onFailure(error));
  return {
    // The control plane's forwarder connects again.
    accept: (connection: Duplex) =>
      adapter === undefined ? connection.destroy() : adapter.accept(connection),
    usage: () => adapter?.usage(),
    onSubscribed: () => adoption.onSubscribed(),
    onMessage: (from, data) => (adapter === undefined ? adoption.onMessage(from, data) : undefined),
    stop() {
      isStopped = true;
      adoption.stop();
      adapter?.stop();
    },
  };
}
