// The production checklist: each item's check, and the page that lists the items.
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { CHECKLIST, enforceChecklist } from "../../../../src/cli/commands/doctor/checklist.ts";
import { checkProduction, type ProductionReport } from "../../../../src/cli/commands/doctor/production.ts";
import { finding } from "../../../../src/host/doctor/finding.ts";
import { err, ok } from "../../../../src/kernel/result.ts";
import { BACKUP_POLICY_DEFAULT } from "../../../../src/kernel/volumes/backup-policy.ts";

const voters = (...addresses: string[]) =>
  addresses.map((apiAddress, at) => ({ id: `m${at + 1}`, apiAddress, kind: "voter" as const }));
const master = (flags: Record<string, string>) =>
  ({ name: "master m1", kind: "master", flags: ok(flags) }) as const;
const agent = (flags: Record<string, string>) =>
  ({
    name: "agent a1",
    kind: "agent",
    flags: ok({ listen: "0.0.0.0", join: "***", runtime: "containerd", ...flags }),
  }) as const;
const backup = { directory: "/backups", intervalMs: 1, newest: null, error: null, isStale: false };
const repository = {
  location: "s3:https://s3/b",
  hasMasters: true,
  isPruneRequested: false,
  pruneError: null,
};
const volume = {
  name: "shop/data",
  policy: { ...BACKUP_POLICY_DEFAULT, intervalMs: 1 },
  failure: null,
  isInRepository: true,
};

const READY: ProductionReport = {
  members: voters("a:1", "b:1", "c:1"),
  statuses: [{ self: "m1", openness: null, backup }],
  processes: [master({ tls_cert: "tls.pem", raft_cert: "raft.pem" }), agent({})],
  services: ok(["a:2", "b:2"]),
  repository: ok(repository),
  volumes: ok([volume]),
};

test.each<[string, Partial<ProductionReport>, string[]]>([
  ["a ready cluster", {}, []],
  ["one master", { members: voters("a:1") }, ["masters"]],
  ["four masters", { members: voters("a:1", "b:1", "c:1", "d:1") }, ["masters"]],
  ["two masters on a machine", { members: voters("a:1", "a:2", "c:1") }, ["masters"]],
  ["masters on loopback", { members: voters("127.0.0.1:1", "127.0.0.2:1", "[::1]:1") }, ["masters"]],
  [
    "a learner",
    { members: [...voters("a:1", "b:1"), { id: "m3", apiAddress: "c:1", kind: "learner" }] },
    ["masters"],
  ],
  ["services on one machine", { services: ok(["a:2", "a:3"]) }, ["services"]],
  ["plain HTTP", { processes: [master({ raft_cert: "raft.pem" })] }, ["tls"]],
  ["plain Raft", { processes: [master({ tls_cert: "tls.pem" })] }, ["tls"]],
  ["optional TLS", { processes: [agent({ tls_optional: "true" })] }, ["tls"]],
  ["an unauthenticated master", { statuses: [{ self: "m1", openness: "not secured", backup }] }, ["auth"]],
  ["an unauthenticated agent", { processes: [agent({ authenticate_http_readonly: "false" })] }, ["auth"]],
  ["local backups", { repository: ok({ ...repository, hasMasters: false }) }, ["backups"]],
  ["no backups to upload", { statuses: [{ self: "m1", openness: null, backup: null }] }, ["backups"]],
  [
    "a removed repository",
    { repository: ok({ ...repository, location: null, hasMasters: false }) },
    ["backups", "volumes"],
  ],
  ["no schedule", { volumes: ok([{ ...volume, policy: BACKUP_POLICY_DEFAULT }]) }, ["volumes"]],
  ["a failed backup", { volumes: ok([{ ...volume, failure: { at: 0, error: "full" } }]) }, ["volumes"]],
  ["a schedule without a backup", { volumes: ok([{ ...volume, isInRepository: false }]) }, ["volumes"]],
  ["an unused volume", { volumes: ok([{ ...volume, isInRepository: false, isUnused: true }]) }, []],
  [
    "a drop in size",
    { volumes: ok([{ ...volume, drop: { at: 0, backupId: "1", bytes: 9, bytesAfter: 0 } }]) },
    ["volumes"],
  ],
  [
    "a failed verification",
    { volumes: ok([{ ...volume, verification: { backupId: "1", result: { at: 0, error: "damaged" } } }]) },
    ["volumes"],
  ],
  [
    "no upload in the repository",
    { repository: ok({ ...repository, mastersBackedUpAt: null }) },
    ["backups"],
  ],
  ["damage", { repository: ok({ ...repository, damage: { at: 0, error: "pack 1" } }) }, ["backups"]],
  ["a failed check", { repository: ok({ ...repository, check: { at: 0, error: "no route" } }) }, ["backups"]],
  ["plain processes", { processes: [agent({ runtime: "process" })] }, ["containerd"]],
  [
    "an unreachable agent",
    { processes: [{ ...agent({}), flags: err("timed out") }] },
    ["tls", "auth", "containerd"],
  ],
])("the failed items for %s", (_, changes, items) => {
  const findings = enforceChecklist(checkProduction({ ...READY, ...changes }), []);
  expect(findings.filter(({ status }) => status === "failure").map(({ check }) => check)).toEqual(items);
});

test("ignored items and other checks keep their status", () => {
  const findings = [
    finding("volumes", "warning", ""),
    finding("quorum", "failure", ""),
    finding("clock", "warning", ""),
  ];
  expect(enforceChecklist(findings, ["volumes", "quorum"])).toEqual(findings);
});

test("production.md lists exactly the items that doctor checks", () => {
  const page = readFileSync(new URL("../../../../docs/guides/production.md", import.meta.url), "utf8");
  expect([...page.matchAll(/^\| `([\w-]+)` \|/gm)].map(([, check]) => check)).toEqual(CHECKLIST);
  expect(CHECKLIST).toEqual(expect.arrayContaining(checkProduction(READY).map(({ check }) => check)));
});

test("an unreachable agent fails the checklist, and the limit on probed agents does not", () => {
  const findings = (["warning", "skipped"] as const).map((status) => ({
    check: "agents" as const,
    status,
    message: "",
  }));
  expect(enforceChecklist(findings, []).map(({ status }) => status)).toEqual(["failure", "skipped"]);
});
