// Reports whether the agents can use the Ceph pool, and the images that no volume has.

import type { CephInfo } from "../../../contract/named-volumes.ts";
import { type Finding, finding, listNames } from "../../../host/doctor/finding.ts";
import { shownName } from "../../../kernel/agents/name.ts";
import type { Result } from "../../../kernel/result.ts";
import { poolSpaceText } from "../../../kernel/volumes/rbd.ts";
import { describeOrphans, ORPHANS_ADVICE } from "../../output/ceph-orphans.ts";

const FIX =
  "Check Ceph's health and the user's capabilities. Each agent needs the package ceph-common and the kernel module rbd when it starts.";

/** Reports nothing for a cluster without Ceph, or to a user who may not read its settings. */
export async function checkCeph(
  read: (path: string) => Promise<Result<string, string>>,
): Promise<readonly Finding[]> {
  const settings = await read("/tepui/v1/ceph");
  const { config, pendingDeletions = [] } = (
    settings.ok ? JSON.parse(settings.value) : {}
  ) as Partial<CephInfo>;
  if (config == null) return [];
  const checked = await read("/tepui/v1/ceph?check=true&orphans=true");
  const deletions = [...Map.groupBy(pendingDeletions, ({ problem }) => problem)].flatMap(
    ([problem, group]) =>
      problem === undefined
        ? []
        : finding(
            "volumes",
            "warning",
            `cannot delete the Ceph images ${listNames(group.map(({ image }) => image))}: ${problem}`,
          ),
  );
  if (!checked.ok)
    return [finding("volumes", "skipped", `cannot check the Ceph pool: ${checked.error}`), ...deletions];
  const info: CephInfo = JSON.parse(checked.value);
  return [
    checkAgents(config.pool, info),
    ...checkSpace(config.pool, info),
    ...checkLimit(info),
    ...checkOrphans(info),
    ...deletions,
  ];
}

function checkSpace(pool: string, { space = "available" }: CephInfo): readonly Finding[] {
  if (space === "available") return [];
  return [finding("volumes", space === "full" ? "failure" : "warning", poolSpaceText(pool, space))];
}

function checkOrphans(info: CephInfo): readonly Finding[] {
  if (info.orphans && "error" in info.orphans)
    return [finding("volumes", "skipped", `cannot search for orphaned Ceph images. ${info.orphans.error}`)];
  return describeOrphans(info).map((line) => finding("volumes", "warning", line, { fix: ORPHANS_ADVICE }));
}

function checkLimit({ unlimitedNamespaces = 0 }: CephInfo): readonly Finding[] {
  if (unlimitedNamespaces === 0) return [];
  return [
    finding("limits", "warning", `namespaces that have no limit in the Ceph pool: ${unlimitedNamespaces}`, {
      fix: "One of them can fill the pool, which blocks the writes of all. A limit leaves the existing volumes as they are.",
      commands: ["tepui volume ceph --namespace-limit 100G"],
    }),
  ];
}

function checkAgents(pool: string, { agents = [] }: CephInfo): Finding {
  const failed = agents.filter(({ error }) => error !== null);
  const usable = agents.length - failed.length;
  if (failed.length > 0) {
    const message = `${listNames(failed.map(shownName))} cannot use the Ceph pool ${pool}. ${failed[0]?.error}`;
    return finding("volumes", usable === 0 ? "failure" : "warning", message, { fix: FIX });
  }
  return usable < 2
    ? finding("volumes", "warning", "no second agent could take over a Ceph volume", {
        commands: ["tepui agents invite"],
      })
    : finding("volumes", "ok", `${usable} agents can use the Ceph pool ${pool}`);
}
