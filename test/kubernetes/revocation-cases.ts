// A kubeconfig loses its rights and its connections when its holder leaves the namespace.
import { expect, test } from "vitest";
import type { KubernetesSite } from "./cluster.ts";

const POLL = { timeout: 60_000, interval: 1_000 };

export function testRevocation(site: () => KubernetesSite): void {
  test("a removed member's kubeconfig stops working within 20 seconds, also for an open watch", async () => {
    const { workstation, admin, member, run } = site();
    const env = {
      ...(await member("max", "platform", "developer")),
      KUBECONFIG: `${workstation.home}/max.yaml`,
    };
    await workstation.run("tepui kubernetes kubeconfig dev --merge", { env });
    const script = "kubectl get namespaces --watch; echo ended";
    const watch = workstation.start("watch", ["sh", "-c", script], { env });
    await expect.poll(() => watch.log(), POLL).toContain("kube-system");
    expect(watch.log()).not.toContain("ended");

    await workstation.run("tepui namespace remove-member platform max", { env: admin });
    await expect.poll(() => watch.log(), { timeout: 20_000 }).toContain("ended");
    expect((await workstation.shell("kubectl get namespaces", { env })).stderr).toContain("Forbidden");
    expect(await run("kubectl get namespaces")).toContain("kube-system");
  });
}
