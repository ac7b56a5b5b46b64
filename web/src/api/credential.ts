// The user's credential, and the requests that carry it. It is kept in localStorage, which belongs to one origin. A cookie
// would also be sent to the tasks that listen on other ports of the master's host.
import { WEB_UI_HEADER } from "../../../src/contract/auth/web-ui.ts";

export interface Credential {
  /** The value of the Authorization header. */
  readonly header: string;
  /** The token was issued for this browser in exchange for a password, so signing out revokes it. */
  readonly isIssued?: true;
}

const KEY = "tepui.credential";

let credential = load();

function load(): Credential | null {
  try {
    return JSON.parse(localStorage.getItem(KEY) ?? "null") as Credential | null;
  } catch {
    return null;
  }
}

export function currentCredential(): Credential | null {
  return credential;
}

/** Applies to all tabs. A password is never stored, so it lasts only until this page is reloaded. */
export function setCredential(next: Credential | null): void {
  credential = next;
  try {
    if (next?.header.startsWith("Bearer ")) localStorage.setItem(KEY, JSON.stringify(next));
    else localStorage.removeItem(KEY);
  } catch {
    // The browser denies this site storage.
  }
}

/** Reloads the page when the user signs in or out in another tab. That ends its streams and terminals. */
export function followOtherTabs(): void {
  const reloadIfChanged = (): void => {
    if (load()?.header !== credential?.header) location.reload();
  };
  addEventListener("storage", ({ key }) => (key ?? KEY) === KEY && reloadIfChanged());
  addEventListener("pageshow", ({ persisted }) => persisted && reloadIfChanged());
}

type ApiRequest = Omit<RequestInit, "headers"> & { readonly headers?: Readonly<Record<string, string>> };

/** `fetch` as the user. Cached responses are always revalidated, because they may be another user's. */
export function apiFetch(url: string, request: ApiRequest = {}, as = credential): Promise<Response> {
  const headers = { ...request.headers, [WEB_UI_HEADER]: "true", ...(as && { Authorization: as.header }) };
  return fetch(url, { cache: "no-cache", ...request, headers });
}
