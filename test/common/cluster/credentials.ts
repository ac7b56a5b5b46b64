// The passwords of a test cluster's operator and daemons.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Environment } from "./backend.ts";

const ROLES = { admin: "admin", services: "framework", agent: "agent" } as const;

export function loginOf(principal: keyof typeof ROLES): Environment {
  return { TEPUI_PRINCIPAL: principal, TEPUI_SECRET: `${principal}-password` };
}

export async function masterAccessFlags(directory: string): Promise<readonly string[]> {
  const lines = Object.entries(ROLES).map(([name, role]) => `${name} ${name}-password ${role}\n`);
  return [
    ...(await fileFlag(directory, "credentials", lines.join(""))),
    ...(await fileFlag(directory, "store-key", "a key of more than 32 characters, for tests")),
  ];
}

export function agentAccessFlags(directory: string): Promise<readonly string[]> {
  return fileFlag(directory, "credential", "agent agent-password\n");
}

async function fileFlag(directory: string, name: string, content: string): Promise<readonly string[]> {
  await writeFile(join(directory, name), content, { mode: 0o600 });
  return [`--${name}`, join(directory, name)];
}
