// What the API server admits and whom it authenticates. These cases start no pod, and share their caller's cluster.
import { expect, test } from "vitest";
import type { KubernetesSite } from "./cluster.ts";

const REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution";
const container = (cpu: string) => ({ name: "main", image: "pause", resources: { requests: { cpu } } });

function pod(name: string, spec: object): object {
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name },
    spec: { containers: [container("10m")], ...spec },
  };
}

export function testAdmission(site: () => KubernetesSite): void {
  const run = (script: string) => site().run(script);
  const create = (object: object, flags = "") =>
    run(`echo '${JSON.stringify(object)}' | kubectl create -f - ${flags}`);
  const dryRun = (spec: object) => create(pod("dry", spec), "--dry-run=server -o json");

  test("the kubeconfig's user is the Tepui principal, and anonymous requests are refused", async () => {
    const { username, groups } = JSON.parse(await run("kubectl auth whoami -o json")).status.userInfo;
    expect([username, groups]).toEqual([
      "platform:kim",
      [expect.stringMatching(/^tepui:kubeconfig:/), "system:authenticated"],
    ]);
    const slices = await run("kubectl get endpointslices -l kubernetes.io/service-name=kubernetes -o json");
    const [{ endpoints, ports }] = JSON.parse(slices).items;
    const url = `https://${endpoints[0].addresses[0]}:${ports[0].port}/version`;
    expect(await run(`curl -sSk -o /dev/null -w '%{http_code}' ${url}`)).toBe("401");
  });

  test("nodeName is added to each term of the pod's node affinity", async () => {
    const onNode = { key: "metadata.name", operator: "In", values: ["a"] };
    const elsewhere = { key: "metadata.name", operator: "NotIn", values: ["b"] };
    const matchExpressions = [{ key: "disk", operator: "Exists" }];
    const nodeSelectorTerms = [{ matchExpressions }, { matchFields: [elsewhere] }];
    const affinity = { nodeAffinity: { [REQUIRED]: { nodeSelectorTerms } } };
    const { spec } = JSON.parse(await dryRun({ nodeName: "a", affinity }));
    expect(spec.nodeName).toBeUndefined();
    expect(spec.affinity.nodeAffinity[REQUIRED].nodeSelectorTerms).toEqual([
      { matchExpressions, matchFields: [onNode] },
      { matchFields: [elsewhere, onNode] },
    ]);
  });

  test("pods and pod templates name their creator, also after an update without the annotation", async () => {
    const annotations = { "tepui.io/created-by": "platform:kim" };
    const dry = async (command: string) =>
      JSON.parse(await run(`kubectl ${command} --dry-run=server -o json`));
    expect(JSON.parse(await dryRun({})).metadata.annotations).toMatchObject(annotations);
    const { spec } = await dry("create cronjob dry --image pause --schedule @daily");
    expect(spec.jobTemplate.spec.template.metadata.annotations).toEqual(annotations);
    const manifest = "kubectl create deployment owned --image pause --replicas 0 --dry-run=client -o json";
    await run(`${manifest} | kubectl create -f -`);
    const replaced = JSON.parse(
      await run(`${manifest} | kubectl replace --as lee --as-group system:masters -f - -o json`),
    );
    expect(replaced.spec.template.metadata.annotations).toEqual(annotations);
    const ofController = await dry(
      "create job dry --image pause --as system:operator --as-group system:masters",
    );
    expect(ofController.spec.template.metadata.annotations).toBeUndefined();
    await run("kubectl delete deployment owned");
  });

  test("another scheduler, a Binding and a resize are denied with their reasons", async () => {
    await expect(dryRun({ schedulerName: "other" })).rejects.toThrow("must be default-scheduler");
    await create(pod("gated", { schedulingGates: [{ name: "test" }] }));
    const binding = { apiVersion: "v1", kind: "Binding", metadata: { name: "gated" }, target: { name: "a" } };
    for (const flags of ["", "--raw /api/v1/namespaces/default/pods/gated/binding"])
      await expect(create(binding, flags)).rejects.toThrow("only Tepui binds pods");
    const patch = JSON.stringify({ spec: { containers: [container("20m")] } });
    await expect(run(`kubectl patch pod gated --subresource resize -p '${patch}'`)).rejects.toThrow(
      "cannot be resized in place",
    );
    await run("kubectl delete pod gated");
  });
}
