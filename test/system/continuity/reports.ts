// What `tepui doctor` and the problem list say about the cluster.
import type { Machine } from "../../machines/machine.ts";
import { doctor } from "../doctor/report.ts";
import type { Cluster } from "./cluster.ts";

/** As `KIND: TEXT`. */
export async function problemList(cluster: Cluster): Promise<readonly string[]> {
  const curl = "curl -sSfL --max-time 20 --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY";
  const body = await cluster.asAdmin(`${curl} https://10.0.0.1:5050/tepui/v1/history/problems`);
  const { problems } = JSON.parse(body) as { problems: { kind: string; text: string }[] };
  return problems.map(({ kind, text }) => `${kind}: ${text}`);
}

export async function clusterFindings(cluster: Cluster): Promise<readonly string[]> {
  return (await doctor(cluster.workstation, "tepui doctor cluster", cluster.admin)).problems;
}

export async function hostFindings(machine: Machine): Promise<readonly string[]> {
  return (await doctor(machine)).problems;
}
