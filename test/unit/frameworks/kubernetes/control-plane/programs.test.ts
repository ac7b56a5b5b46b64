// The control plane's flags and files. test/kubernetes runs the programs with them.
import { describe, expect, it } from "vitest";
import { admissionPolicies } from "../../../../../src/frameworks/kubernetes/control-plane/admission.ts";
import { endpointsForPods } from "../../../../../src/frameworks/kubernetes/control-plane/api-endpoints.ts";
import {
  apiServerArgs,
  configurationFiles,
  controllerManagerArgs,
  schedulerArgs,
} from "../../../../../src/frameworks/kubernetes/control-plane/programs.ts";
import type { ExternalEtcd } from "../../../../../src/frameworks/kubernetes/model.ts";
import { loadOrCreatePki } from "../../../../../src/frameworks/kubernetes/pki/pki.ts";
import { MemoryStore } from "../../../../support/memory-store.ts";
import { configure, SPEC } from "../pki/fixtures.ts";

const pki = await loadOrCreatePki(new MemoryStore(), "dev", Date.now());
const REPLICA = {
  spec: SPEC,
  version: "v1.34.3",
  directory: "/keys",
  address: "192.0.2.1",
  apiPort: 31_000,
  extenderPort: 40_000,
  guardPort: 40_001,
  auditUrl: "http://127.0.0.1:40002/secret",
};
const configuration = await configure(pki, "control-plane");

async function etcdArgs(etcd: ExternalEtcd): Promise<string[]> {
  const external = await configure(pki, "control-plane", { spec: { ...SPEC, etcd } });
  return apiServerArgs(REPLICA, external).filter((arg) => arg.startsWith("--etcd"));
}

describe("the control plane's programs", () => {
  it("refer only to files that the executor has", () => {
    const files = configurationFiles(REPLICA);
    const uses = [
      apiServerArgs(REPLICA, configuration),
      controllerManagerArgs(REPLICA),
      schedulerArgs(REPLICA),
      files,
    ];
    const used = new Set(JSON.stringify(uses).match(/(?<=\/keys\/)[\w-]+\.\w+/g));
    expect(used).toEqual(new Set(Object.keys({ ...files, ...configuration.files })));
  });

  it("keep their arguments, and so keep running, through a renewal and a failover", async () => {
    const next = await configure(pki, "control-plane", { gateway: "192.0.2.8:8080" });
    expect(apiServerArgs(REPLICA, next)).toEqual(apiServerArgs(REPLICA, configuration));
  });

  it.each([
    ["v1.35.12", true],
    ["v1.36.0", false],
  ])("of %s use the beta API of mutating policies: %s", (version, isBeta) => {
    const args = apiServerArgs({ ...REPLICA, version }, configuration).join(" ");
    const apis = admissionPolicies(version).map(({ apiVersion }) => apiVersion);
    const uses = [
      args.includes("MutatingAdmissionPolicy"),
      args.includes("v1beta1"),
      apis.join().includes("beta"),
    ];
    expect(uses).toEqual([isBeta, isBeta, isBeta]);
  });

  it("stay on loopback if the agent does", () => {
    expect(apiServerArgs({ ...REPLICA, address: "127.0.0.1" }, configuration)).toContain(
      "--bind-address=127.0.0.1",
    );
  });

  it("use an external etcd with the credentials that it has", async () => {
    const servers = ["https://a:2379", "https://b:2379"];
    expect(await etcdArgs({ servers })).toEqual(["--etcd-servers=https://a:2379,https://b:2379"]);
    expect((await etcdArgs({ servers, ca: "ca", cert: "cert", key: "key" })).slice(1)).toEqual([
      "--etcd-cafile=/keys/etcd-ca.crt",
      "--etcd-certfile=/keys/etcd-client.crt",
      "--etcd-keyfile=/keys/etcd-client.key",
    ]);
  });
});

describe("the kubernetes Service", () => {
  it("has the host's address on the cluster network in place of a loopback address", () => {
    const servers = ["127.0.0.1:31000", "[::1]:31001", "192.0.2.1:31002"];
    expect(endpointsForPods(servers, "10.1.0.2")).toEqual([
      "10.1.0.2:31000",
      "10.1.0.2:31001",
      "192.0.2.1:31002",
    ]);
    expect(endpointsForPods(servers, undefined)).toEqual(["192.0.2.1:31002"]);
  });
});
