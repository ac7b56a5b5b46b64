// What the web UI and the master that serves it agree on about authentication.

/** Marks the web UI's requests. It has a sign-in page, so a 401 must not open the browser's password prompt. */
export const WEB_UI_HEADER = "tepui-web-ui";

/** The fields that `whoami` adds for the web UI. */
export interface WebUiContext {
  /** Whether changes require authentication. */
  readonly isSecured: boolean;
  readonly isByCertificate: boolean;
  readonly dnsDomain: string;
}

/** What `whoami` returns as `recording` if `tepui debug --ui` serves the web UI. Times are in Unix milliseconds. */
export interface Recording {
  readonly name: string;
  readonly start: number;
  readonly end: number;
  readonly lastIndex: number;
  readonly isRedacted: boolean;
  /** The corruption that has shortened it. */
  readonly damage: readonly string[];
}

/** Precedes the token in the link to a recording. */
export const RECORDING_TOKEN_PREFIX = "#token=";
/** Tells the web UI that it needs that link, and not its sign-in form. */
export const RECORDING_CHALLENGE = 'Bearer realm="recording"';
export const NOT_RECORDED = "This needs the running cluster, and is not available in a recording.";
