// What the probe needs to know about a workload, and the checks that workloads share.
import { expect } from "vitest";
import type { Cluster } from "../cluster.ts";
import type { Witness } from "../witnesses.ts";

export interface Workload {
  readonly name: string;
  /** How many instances of each witness must run. */
  readonly instances: Readonly<Record<string, number>>;
  deploy(): Promise<unknown>;
  /** Starts nothing, and is repeated until it passes. */
  check(witnesses: readonly Witness[]): Promise<void>;
}

/** Requests a published port from outside the cluster. */
export async function visitFromOutside({ workstation }: Cluster, url: string): Promise<string> {
  return (await workstation.run(`curl --silent --show-error --fail --max-time 5 http://${url}`)).trim();
}

/** Returns a check that a volume still has every row that earlier checks wrote. It then writes another. */
export function rowChecker(): (owner: Witness) => Promise<void> {
  const rows: string[] = [];
  let attempts = 0;
  return async (owner) => {
    const row = `row-${attempts++}`;
    const found = (await owner.run(`echo ${row} >> /data/rows; cat /data/rows`)).split("\n");
    expect(found, `the volume of ${owner.name}`).toEqual(expect.arrayContaining(rows));
    rows.push(row);
  };
}
