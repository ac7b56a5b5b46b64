// A Kubernetes Deployment with a Service, in the namespace `bank`.
import { expect } from "vitest";
import { CREATE } from "../../../kubernetes/cluster.ts";
import type { Cluster } from "../cluster.ts";
import { named, only, visit, witnessCommand } from "../witnesses.ts";
import type { Workload } from "./workload.ts";

const labels = { app: "ledger" };
const DEPLOYMENT = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "ledger" },
  spec: {
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: { containers: [{ name: "ledger", image: "busybox", command: witnessCommand("bank/ledger") }] },
    },
  },
};

const KUBECTL = "kubectl --request-timeout=10s";

export function kubernetes({ bank }: Cluster): Workload {
  let lastVersion = 0;
  return {
    name: "Kubernetes",
    instances: { "bank/ledger": 1 },
    deploy: () =>
      bank.run(`${CREATE}
        kubectl apply -f - <<'END'\n${JSON.stringify(DEPLOYMENT)}\nEND
        kubectl expose deployment ledger --port 80`),
    async check(witnesses) {
      const pod = only(witnesses, "bank/ledger");
      expect(await visit(pod, ["ledger", "app.bank.svc.mesos"])).toEqual(["bank/ledger", "bank/app"]);
      for (const client of named(witnesses, "bank/app"))
        expect(await visit(client, ["ledger.default.dev.bank.svc.mesos"])).toEqual(["bank/ledger"]);
      // An annotation raises the generation, which only a working controller observes.
      const change = `annotate --overwrite deployment ledger probe=${Date.now()}`;
      const version = await bank.run(`${KUBECTL} ${change} -o jsonpath='{.metadata.resourceVersion}'`);
      expect(Number(version), "resourceVersion").toBeGreaterThan(lastVersion);
      lastVersion = Number(version);
      await bank.run("kubectl rollout status deployment ledger --timeout=20s");
    },
  };
}
