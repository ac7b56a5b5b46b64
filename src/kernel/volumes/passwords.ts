// Hides the credentials in the mount options of shared storage.

export const HIDDEN_PASSWORD = "(redacted)";

/** SMB's passwords and Ceph's key. mount.cifs writes a comma in a password as two. */
const CREDENTIAL = /((?:^|[,=])\s*(?:pass(?:word)?2?|secret)=)(?:[^,]|,,)*/gi;
/** The rest of a JSON string that is the option `o`, or that passes options in Docker's `--mount`. */
const OPTIONS_IN_JSON = /(?<="o":"|volume-opt=)[^"\\]*(?:\\.[^"\\]*)*/g;

/** @param options separated by commas */
export function hidePasswords(options: string): string {
  return options.replace(CREDENTIAL, `$1${HIDDEN_PASSWORD}`);
}

/** @param json as `JSON.stringify` writes it, of any value that contains volumes */
export function hidePasswordsInJson(json: string): string {
  if (!json.includes('"o":"') && !json.includes("volume-opt=")) return json;
  return json.replace(OPTIONS_IN_JSON, (escaped) =>
    JSON.stringify(hidePasswords(JSON.parse(`"${escaped}"`))).slice(1, -1),
  );
}

/** Returns the same object if it has no password. @param value plain JSON data */
export function withHiddenPasswords<Value extends object>(value: Value): Value {
  const json = JSON.stringify(value);
  const hidden = hidePasswordsInJson(json);
  return hidden === json ? value : JSON.parse(hidden);
}
