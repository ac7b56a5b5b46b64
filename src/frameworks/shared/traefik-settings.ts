// The install configuration that every Traefik of Tepui's shares: those of the HTTP ingress, and Kubernetes' add-on. Both have
// the entry points `web` and `websecure`. Options are written as in Traefik's reference, and passed as variables.

const COMMON_OPTIONS = {
  "global.checkNewVersion": "false",
  "global.sendAnonymousUsage": "false",
  "entryPoints.websecure.http.tls": "true",
  // The default would end every upload and every gRPC stream after a minute.
  "entryPoints.websecure.transport.respondingTimeouts.readTimeout": "1h",
};

/** What Traefik's migration notes advise. They are recent, and a Traefik that does not know an option exits. */
const ADVISED_OPTIONS = {
  // WSGI and PHP would take a visitor's X_Forwarded_For for the proxy's X-Forwarded-For.
  "entryPoints.web.http.aliasHeadersStrategy": "delete",
  "entryPoints.websecure.http.aliasHeadersStrategy": "delete",
  // These disable a router with invalid TLS options, which would otherwise get the default ones.
  "core.strictTLSOptions": "true",
  "core.strictHTTPServersTransport": "true",
};

export function traefikVariable(option: string): string {
  return `TRAEFIK_${option.toUpperCase().replaceAll(".", "_")}`;
}

export function traefikEnvironment<Value>(
  options: Readonly<Record<string, Value>>,
): Readonly<Record<string, Value | string>> {
  return Object.fromEntries(
    Object.entries({ ...COMMON_OPTIONS, ...options }).map(([name, value]) => [traefikVariable(name), value]),
  );
}

/**
 * A shell script that runs Traefik with the advised options that the image's version knows.
 * @param commands they run after the program has been loaded from the disk once
 */
export function traefikScript(commands: readonly string[] = []): string {
  const advised = Object.entries(ADVISED_OPTIONS).map(([option, value]) => {
    const flag = `--${option.toLowerCase().replace(/^entrypoints\.\w+/, "entrypoints.<name>")}`;
    const warning = `This Traefik lacks the option ${option}; use a newer image`;
    return `case $help in *'${flag}'*) export ${traefikVariable(option)}=${value};; *) echo '${warning}' >&2;; esac`;
  });
  return ["help=$(traefik --help)", ...advised, ...commands, "exec traefik"].join("\n");
}
