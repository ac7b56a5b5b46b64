// The check of programs' versions, with scripts that print what the real programs print.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  requireVersions,
  versionProblems,
} from "../../../../../src/frameworks/kubernetes/executors/versions.ts";
import { temporaryDir } from "./support.ts";

function program(script: string): string {
  const path = join(temporaryDir(), "program");
  writeFileSync(path, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return path;
}

test.each([
  ["containerd github.com/containerd/containerd 1.6.20~ds1 1.6.20~ds1-1+deb12u3", "v1.6.20"],
  ["containerd github.com/containerd/containerd/v2 v2.1.4 75cb2b7", "v2.1.4"],
  ["containerd containerd.io v3.0.0 75cb2b7", "v3.0.0"],
])("%s is accepted", async (output, version) => {
  const paths = { containerd: program(`echo '${output}'`), coredns: program("exit 1") };
  expect(await requireVersions(paths, "a1")).toEqual({ containerd: version });
});

test("each program that is too old is named, with its version and the range", async () => {
  const old = program("echo Kubernetes v1.9.6");
  const paths = { kubelet: old, "kube-proxy": old, containerd: program("echo containerd 1.5.9") };
  await expect(requireVersions(paths, "a1")).rejects.toThrow(
    /^Agent a1 has kubelet, kube-proxy v1.9.6, but Tepui supports Kubernetes 1.34 to 1.\d+, and has containerd v1.5.9, but Tepui supports containerd 1.6 to 2.\d+$/,
  );
});

test("a program that cannot run is refused", async () => {
  await expect(requireVersions({ kubelet: program("exit 1") }, "a1")).rejects.toThrow("--version failed");
});

test("a newer program gets a warning", () => {
  expect(versionProblems({ kubelet: "v1.99.0", "kube-proxy": "v1.34.0" })).toEqual([
    { isFatal: false, message: expect.stringContaining("has kubelet v1.99.0, but Tepui supports") },
  ]);
});
