// Shared storage and subpaths in a ContainerInfo: parsing, passwords and the workload policy.
import { expect, test } from "vitest";
import { withoutEnvironment } from "../../../src/access/member-filter.ts";
import { DEFAULT_WORKLOAD_POLICY, type WorkloadPolicy } from "../../../src/access/workload-policy.ts";
import { parseContainerOptions } from "../../../src/contract/container-options/container-options.ts";
import { mountsInSandbox } from "../../../src/contract/container-options/sandbox-mounts.ts";
import type { StorageOptions } from "../../../src/contract/container-options/storage.ts";
import { namedVolume, type VolumeRequest, volumeRequests } from "../../../src/contract/named-volumes.ts";
import type { ContainerInfo, Secret, Volume } from "../../../src/contract/types.ts";
import { checkTaskPolicy } from "../../../src/contract/workload-policy/check-task.ts";

const NFS = { type: "nfs", device: "nas:/media" };
const SMB = { type: "cifs", device: "//nas/media", o: "user=kim,password=sü% cret" };

const volumeOf = (request: Partial<VolumeRequest>) =>
  namedVolume({ name: "media", containerPath: "/m", ...request });
const containerOf = (volume: Volume): ContainerInfo => ({
  type: "DOCKER",
  docker: { image: "app", network: "USER" },
  network_infos: [{ name: "cluster" }],
  volumes: [volume],
});
const parse = (volume: Volume, hasImage = true) =>
  parseContainerOptions({}, containerOf(volume), hasImage, { own: "/" });

function withSecret(secret: Secret): Volume {
  const volume = volumeOf({ driverOptions: NFS });
  return { ...volume, source: { ...volume.source, secret } };
}

function ruleOf(volume: Volume, changes: Partial<WorkloadPolicy> = {}) {
  const policy = { ...DEFAULT_WORKLOAD_POLICY, ...changes };
  return checkTaskPolicy({ name: "shop", policy }, { container: containerOf(volume) }, undefined, "app")
    ?.rule;
}

test.each<[StorageOptions, object]>([
  [NFS, { server: "nas", options: [] }],
  [
    { type: " NFS4", device: ":/media ", o: "addr=NAS, nfsvers=4,,nofail" },
    { type: "nfs4", server: "nas", options: ["nfsvers=4"] },
  ],
  [{ type: "nfs", device: "[fd00::1]:/media" }, { server: "fd00::1" }],
  [SMB, { server: "nas", options: ["username=kim"], password: "sü% cret" }],
  [{ type: "cifs", device: "\\\\nas\\media" }, { device: "//nas/media" }],
  [
    { type: "none", device: "/srv", o: "bind" },
    { type: "bind", device: "/srv" },
  ],
  [
    { type: "tmpfs", device: "/dev/sda", o: "size=1m" },
    { device: "tmpfs", options: ["size=1m"] },
  ],
])("%j is a mount, and binds its task to no agent", (driverOptions, storage) => {
  const volume = volumeOf({ driverOptions });
  expect(parse(volume)).toMatchObject({ mounts: [{ kind: "storage", storage }], unsupported: [] });
  expect(volumeRequests(containerOf(volume))).toEqual({ ok: true, value: [] });
  expect(parse(volume, false).unsupported.join()).toContain("shared storage");
});

test.each<[Partial<VolumeRequest>, string]>([
  [{ driverOptions: { type: "", device: "/srv" } }, 'missing required option: "type"'],
  [{ driverOptions: { type: "none", device: "/srv" } }, "o=bind"],
  [{ driverOptions: { type: "none", device: "./srv", o: "bind" } }, "absolute path"],
  [{ driverOptions: { type: "nfs", device: ":/media" } }, "the server is missing"],
  [{ driverOptions: { type: "nfs", device: "/media" } }, "SERVER:/PATH"],
  [{ driverOptions: { ...NFS, type: "nfs,ext4" } }, "not a file system type"],
  ...["rbind", "remount", "X-mount.mkdir", "mountaddr=other", "loop", "credentials=/root/smb"].map(
    (o): [Partial<VolumeRequest>, string] => [{ driverOptions: { ...NFS, o } }, "is not supported"],
  ),
  [{ driverOptions: { ...NFS, o: 'a="b' } }, "quotes"],
  [{ driverOptions: NFS, sizeMb: 5 }, "has no size"],
  [{ subpath: ".." }, "Invalid subpath"],
  [{ subpath: "a/../../b" }, "Invalid subpath"],
  [{ subpath: "/a" }, "Invalid subpath"],
])("%j is refused", (request, message) => {
  expect(volumeRequests(containerOf(volumeOf(request)))).toMatchObject({
    error: expect.stringContaining(message),
  });
});

test("a subpath is normalized, and a nested container gets no more than the subpath", () => {
  const subpathOf = (container: ContainerInfo) => {
    const requests = volumeRequests(container);
    return requests.ok ? requests.value[0]?.subpath : requests.error;
  };
  expect(["./a//b/", ".", "..."].map((subpath) => subpathOf(containerOf(volumeOf({ subpath }))))).toEqual([
    "a/b",
    undefined,
    "...",
  ]);
  const parameters = [{ key: "mount", value: "src=media,dst=/m,volume-subpath=a" }];
  expect(subpathOf({ type: "DOCKER", docker: { image: "app", parameters } })).toBe("a");
  expect(
    mountsInSandbox({ volumes: [{ source: "/v", subpath: "a", target: "m", readOnly: false }] }),
  ).toMatchObject([{ kind: "sandbox", sandbox: "/v", path: "a" }]);
});

test("a password travels as a secret, cannot add options, and viewers see no options", () => {
  expect(volumeOf({ driverOptions: SMB }).source?.docker_volume?.driver_options?.parameter).toContainEqual({
    key: "o",
    value: "user=kim",
  });
  expect(parse(withSecret({ value: { data: Buffer.from("x,addr=other") } })).unsupported.join()).toContain(
    "comma",
  );
  const options = { parameter: [{ key: "o", value: SMB.o }] };
  expect(JSON.stringify(withoutEnvironment(options, "driver_options"))).not.toContain("cret");
});

test.each<[StorageOptions, string, Partial<WorkloadPolicy>]>([
  [NFS, "shared-storage", { sharedStorage: ["nas"] }],
  [SMB, "shared-storage", { sharedStorage: ["*"] }],
  [{ type: "tmpfs", device: "tmpfs" }, "shared-storage", { sharedStorage: ["tmpfs"] }],
  [{ type: "nfs", device: "/srv/shop/a", o: "bind" }, "host-mounts", { hostMounts: ["/srv/shop"] }],
  [{ type: "ext4", device: "/dev/sdb" }, "privileged", { privileged: true }],
])("the policy refuses %j until %s is allowed", (driverOptions, rule, allowed) => {
  expect(ruleOf(volumeOf({ driverOptions }))).toBe(rule);
  expect(ruleOf(volumeOf({ driverOptions }), allowed)).toBeUndefined();
});

test("the policy checks the server that is contacted, also while the password is unresolved", () => {
  const allowed = { sharedStorage: ["nas", "tmpfs"] };
  for (const o of ["addr=other", "addr=nas,ip=other", "addr=tmpfs"])
    expect(ruleOf(volumeOf({ driverOptions: { ...NFS, o } }), allowed)).toBe("shared-storage");
  expect(
    ruleOf(volumeOf({ driverOptions: { type: "proc", device: "proc" } }), { sharedStorage: ["*"] }),
  ).toBe("privileged");
  expect(ruleOf(withSecret({ reference: { name: "smb" } }))).toBe("shared-storage");
});
