import { expect, test } from "vitest";
import { checkSkew } from "../../../../src/host/doctor/clock.ts";
import { checkProcesses, type ProcessReport } from "../../../../src/host/doctor/cluster.ts";
import { ok } from "../../../../src/kernel/result.ts";

const GIB = 1024 ** 3;

function master(id: string, { version = "1.0.0", freeGib = 50, slowAppends = 1 } = {}): ProcessReport {
  const metrics = [
    `tepui_master_info{member="${id}",version="${version}"} 1`,
    `tepui_disk_size_bytes ${100 * GIB}`,
    `tepui_disk_free_bytes ${freeGib * GIB}`,
    ...[0.05, 0.1, 0.25].map((le) => `tepui_log_append_seconds_bucket{le="${le}"} ${100 - slowAppends}`),
    ...["0.5", "+Inf"].map((le) => `tepui_log_append_seconds_bucket{le="${le}"} 100`),
    "tepui_log_append_seconds_count 100",
  ];
  return {
    name: `master ${id}`,
    kind: "master",
    address: `${id}:5050`,
    raftAddress: `${id}:5052`,
    probe: { kind: "up", offset: null, certificate: null },
    metrics: ok(metrics.join("\n")),
    connections: ok([]),
  };
}

function problems(...reports: readonly ProcessReport[]): readonly string[] {
  return checkProcesses(reports, 0)
    .filter(({ status }) => status !== "ok")
    .map(({ status, message }) => `${status}: ${message}`);
}

test("mixed versions are a warning", () => {
  expect(problems(master("m1"), master("m2", { version: "1.1.0" }), master("m3"))).toEqual([
    "warning: the versions differ: 1.0.0 on master m1, master m3; 1.1.0 on master m2",
  ]);
});

test("a disk is slow if most appends are, and nearly full below a tenth", () => {
  expect(
    problems(
      master("m1", { slowAppends: 40 }),
      master("m2", { slowAppends: 60 }),
      master("m3", { freeGib: 9 }),
    ),
  ).toEqual([
    "warning: most log appends of master m2 since its start took over 250 ms to sync",
    "warning: the disk of master m3 has 9.0 of 100.0 GiB free",
  ]);
});

test("an address that no member has is a warning that names the setting", () => {
  const stale = { ...master("m1"), connections: ok([{ address: "m0:5050", error: "ECONNREFUSED" }]) };
  expect(checkProcesses([stale], 0).filter(({ status }) => status !== "ok")).toMatchObject([
    { status: "warning", fix: expect.stringContaining('delete it from "master" in agent.json') },
  ]);
});

const clock = (name: string, minMs: number, widthMs = 1_000) => ({ name, minMs, maxMs: minMs + widthMs });

test("a slow response is not clock skew", () => {
  expect(checkSkew([clock("a", -500), clock("b", -4_000, 5_000), clock("c", 0)])).toMatchObject([
    { status: "ok" },
  ]);
});

test("the clock that differs from the majority is reported, even the local one", () => {
  expect(checkSkew([clock("a", 9_000), clock("b", 9_100), clock("c", 9_200)])).toMatchObject([
    { status: "warning", message: "the clock of this machine is at least 9 s behind b" },
  ]);
  expect(checkSkew([clock("a", -500), clock("b", 90_000)])).toMatchObject([
    { status: "failure", message: "the clock of b is at least 90 s ahead of this machine" },
  ]);
});
