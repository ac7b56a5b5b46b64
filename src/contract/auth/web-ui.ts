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
