// `tepui certificates`: lists and revokes the certificates of clients and agents.

import { readFile } from "node:fs/promises";
import { Command } from "commander";
import type { ItemOf } from "../../../contract/calls/route-request.ts";
import { pushAll } from "../../../kernel/lists.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { printList } from "../../output/table.ts";
import { printResult } from "../../output/terminal.ts";
import { addShow } from "../show.ts";

const DAY_MS = 86_400_000;

type CertificateView = ItemOf<"GET /tepui/v1/certificates", "certificates">;

export function certificatesCommand(): Command {
  const command = new Command("certificates").description("list and revoke client certificates");
  withSettings(command.command("list"), operatorSettings)
    .description("list the certificates that clients have presented, and revoked ones")
    .action(list);
  addShow(command, operatorSettings, {
    noun: "certificate",
    description: "show a client certificate's role and expiry",
    argument: ["<certificate>", "an ID or name from `tepui certificates list`"],
    fetch: fetchCertificates,
    namesOf: ({ id, name }) => [id, name],
  });
  withSettings(command.command("revoke"), operatorSettings)
    .description("revoke certificates; masters and agents reject them and close their connections")
    .argument("<certificate...>", "certificate file, or an ID or name from `tepui certificates list`")
    .action(revoke);
  return command;
}

async function fetchCertificates(flags: OperatorFlags): Promise<readonly CertificateView[]> {
  return (await callLeader(clusterTarget(flags), "GET /tepui/v1/certificates")).certificates;
}

async function list(flags: OperatorFlags): Promise<void> {
  printList(flags, await fetchCertificates(flags), "No client has presented a certificate yet.", {
    ID: ({ id }) => id,
    NAME: ({ name }) => name,
    ROLE: ({ role }) => role,
    AGENT: ({ agentId }) => agentId ?? "",
    EXPIRES: ({ expiresAt }) => `in ${Math.ceil((expiresAt - Date.now()) / DAY_MS)} days`,
    STATE: (each) => ("revokedAt" in each ? `revoked ${new Date(each.revokedAt).toISOString()}` : "valid"),
  });
}

async function revoke(certificates: readonly string[], flags: OperatorFlags): Promise<void> {
  const revoked: object[] = [];
  const lines: string[] = [];
  for (const certificate of certificates) {
    const body = { certificate: await readIfFile(certificate) };
    const { revoked: views } = await callLeader(clusterTarget(flags), "POST /tepui/v1/revoked-certificates", {
      body,
    });
    pushAll(revoked, views);
    // Several machines have certificates with the same name.
    const file = body.certificate === certificate ? "" : ` (${certificate})`;
    for (const { id, name } of views) lines.push(`Revoked certificate ${id} of ${name}${file}.`);
  }
  printResult(flags, revoked, lines);
}

/** Reads the certificate if the argument is a file. An ID or name is returned unchanged. */
async function readIfFile(fileOrName: string): Promise<string> {
  return await readFile(fileOrName, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT" || /\/|\.(?:pem|crt|cer)$/.test(fileOrName)) throw error;
    return fileOrName;
  });
}
