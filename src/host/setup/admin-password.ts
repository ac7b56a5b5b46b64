// The password with which the admin of a new cluster signs in to the web UI.
import { randomBytes } from "node:crypto";

const PASSWORD_BYTES = 18;

/** @returns the password, and the masters' `--credentials` file that contains it */
export function newAdminPassword(): { readonly password: string; readonly credentials: string } {
  const password = randomBytes(PASSWORD_BYTES).toString("hex");
  return { password, credentials: `# principal password role\nadmin ${password} admin\n` };
}
