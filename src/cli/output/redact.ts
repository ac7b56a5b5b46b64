// Error messages quote the input that caused them. This removes credentials from them before they are printed.

const MASK = "***";
const SECRET_VARIABLES = ["TEPUI_SECRET", "TEPUI_TOKEN"];
/** A TEPUI_KEY of more characters than this is the key itself, not a path. */
const KEY_PATH_MAX = 150;

const PATTERNS: readonly RegExp[] = [
  // scheme://user:password@host; the password may contain anything except whitespace.
  /(\b[a-z][\w+.-]*:\/\/[^\s:/@]*:)\S*(?=@)/gi,
  // 'user:password@host', but not an image with a digest.
  /(['"][^\s'":/@]+:)(?!\/\/)[^\s'"]*(?=@(?!sha\d))/g,
  // Commander's messages for --password=… and for an invalid invitation.
  /(unknown option '--[\w-]+=).*(?=')/g,
  /(<invitation>' (?:argument|value) ').*?(?=' (?:is invalid|from env))/g,
];

export function redact(text: string, environment: NodeJS.ProcessEnv = process.env): string {
  const { TEPUI_KEY: key = "" } = environment;
  const secrets = [
    ...SECRET_VARIABLES.map((name) => environment[name] ?? ""),
    key.length > KEY_PATH_MAX ? key : "",
  ];
  let masked = text;
  // Mask a secret only where it is quoted: masking a password that is also an ordinary word of the message would reveal
  // it.
  for (const secret of secrets.map((each) => each.trim()).filter((each) => each !== ""))
    masked = masked.replaceAll(`"${secret}"`, `"${MASK}"`).replaceAll(`'${secret}'`, `'${MASK}'`);
  return PATTERNS.reduce((current, pattern) => current.replace(pattern, `$1${MASK}`), masked);
}
