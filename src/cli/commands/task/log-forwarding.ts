// `tepui log-forwarding`: shows, sets and removes the collector to which agents send the output of all tasks.
import { readFile } from "node:fs/promises";
import { text } from "node:stream/consumers";
import { Command } from "commander";
import type { LogForwardingInfo } from "../../../contract/task-logs.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { sendChange } from "../../client/volume-backups.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { print, printJson } from "../../output/terminal.ts";

interface ForwardingFlags extends OperatorFlags {
  readonly headersFile?: string;
  readonly collectorCa?: string;
  readonly collectorCert?: string;
  readonly collectorKey?: string;
  readonly force?: true;
  readonly remove?: true;
}

export function logForwardingCommand(): Command {
  const command = new Command("log-forwarding")
    .description("show or set the collector to which the agents forward the output of all tasks")
    .argument("[url]", "https:// or http:// for OTLP, or syslog+tls:// or syslog+tcp://")
    .option("--headers-file <path>", 'HTTP headers, one "Name: value" per line; - for standard input')
    .option("--collector-ca <path>", "the CA of the collector's certificate, unless the agents trust it")
    .option("--collector-cert <path>", "a client certificate for the collector")
    .option("--collector-key <path>", "that certificate's key")
    .option("--force", "save the setting without sending a test record")
    .option("--remove", "stop forwarding, and forget the credentials")
    .action(run);
  return withSettings(command, operatorSettings);
}

async function run(url: string | undefined, flags: ForwardingFlags): Promise<void> {
  const info = await send(url, flags);
  if (flags.json === true) return printJson(info);
  print(info.url === null ? "Log forwarding is off." : `Agents forward the output of tasks to ${info.url}.`);
  for (const problem of info.problems) print(problem.text);
}

async function send(url: string | undefined, flags: ForwardingFlags): Promise<LogForwardingInfo> {
  const paths = [flags.headersFile, flags.collectorCa, flags.collectorCert, flags.collectorKey];
  if (url === undefined) {
    if (paths.some(Boolean))
      throw new Error("pass the URL too, because the command replaces the whole setting");
    return await (flags.remove
      ? sendChange(flags, "DELETE /tepui/v1/log-forwarding")
      : callLeader(clusterTarget(flags), "GET /tepui/v1/log-forwarding"));
  }
  if (flags.remove) throw new Error("--remove takes no URL");
  const [headers = "", ca, cert, key] = await Promise.all(
    paths.map((path) => (path === "-" ? text(process.stdin) : path && readFile(path, "utf8"))),
  );
  const body = { url, headers: parseHeaders(headers), ca, cert, key };
  return await sendChange(flags, "PUT /tepui/v1/log-forwarding", { query: { force: flags.force }, body });
}

function parseHeaders(file: string): Record<string, string> {
  const headers = file.split("\n").flatMap((line, i) => {
    if (/^\s*(#|$)/.test(line)) return [];
    const [, name, value] = /^([\w.-]+)\s*:\s*(.+)$/.exec(line.trim()) ?? [];
    if (name === undefined) throw new Error(`line ${i + 1} of --headers-file is not "Name: value"`);
    return [[name, value]];
  });
  return Object.fromEntries(headers);
}
