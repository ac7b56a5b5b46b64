// The options of Traefik's dynamic HTTP configuration that labels can set. Traefik discards the whole response of its
// HTTP provider if one option is unknown or has the wrong type, so only these are passed on.

export type OptionType = "string" | "list" | "integer" | "boolean" | "duration";

/** The key `*` matches any name, and a key that ends in `[]` takes an index. */
export interface Section {
  readonly [key: string]: OptionType | Section;
}

/** Sections that the value `true` enables with their defaults. */
export const SWITCHES =
  /^(routers\.[^.]+\.tls|middlewares\.[^.]+\.(compress|contentType)|.+\.sticky(\.cookie)?)$/;

function options(namesByType: Partial<Record<OptionType, string>>, sections: Section = {}): Section {
  const entries = Object.entries(namesByType).flatMap(([type, names]) =>
    names.split(" ").map((name) => [name, type]),
  );
  return { ...Object.fromEntries(entries), ...sections };
}

const headers: Section = { "*": "string" };
const ipStrategy = options({ integer: "depth ipv6Subnet", list: "excludedIPs" });
const sourceCriterion = options({ string: "requestHeaderName", boolean: "requestHost" }, { ipStrategy });
const auth = options({ list: "users", string: "usersFile realm headerField", boolean: "removeHeader" });
const allowList = options({ list: "sourceRange" }, { ipStrategy });

const router = options(
  { string: "rule ruleSyntax service", list: "entryPoints middlewares", integer: "priority" },
  {
    tls: options({ string: "options certResolver" }, { "domains[]": { main: "string", sans: "list" } }),
    observability: options({ boolean: "accessLogs metrics tracing" }),
  },
);

const loadBalancer = options(
  { boolean: "passHostHeader", string: "serversTransport strategy" },
  {
    server: options({ string: "port scheme" }),
    sticky: {
      cookie: options({ string: "name sameSite path domain", boolean: "secure httpOnly", integer: "maxAge" }),
    },
    healthCheck: options(
      {
        string: "scheme mode path method hostname",
        integer: "status port",
        duration: "interval unhealthyInterval timeout",
        boolean: "followRedirects",
      },
      { headers },
    ),
    passiveHealthCheck: { failureWindow: "duration", maxFailedAttempts: "integer" },
    responseForwarding: { flushInterval: "duration" },
  },
);

const middleware: Section = {
  addPrefix: { prefix: "string" },
  basicAuth: auth,
  buffering: options({
    integer: "maxRequestBodyBytes memRequestBodyBytes maxResponseBodyBytes memResponseBodyBytes",
    string: "retryExpression",
  }),
  chain: { middlewares: "list" },
  circuitBreaker: options({
    string: "expression",
    duration: "checkPeriod fallbackDuration recoveryDuration",
    integer: "responseCode",
  }),
  compress: options({
    list: "excludedContentTypes includedContentTypes encodings",
    integer: "minResponseBodyBytes",
    string: "defaultEncoding",
  }),
  contentType: {},
  digestAuth: auth,
  encodedCharacters: options({
    boolean:
      "allowEncodedSlash allowEncodedBackSlash allowEncodedNullCharacter allowEncodedSemicolon " +
      "allowEncodedPercent allowEncodedQuestionMark allowEncodedHash",
  }),
  errors: options(
    { list: "status errorRequestHeaders", string: "service query" },
    { statusRewrites: { "*": "integer" } },
  ),
  forwardAuth: options(
    {
      string: "address authResponseHeadersRegex headerField authSigninURL",
      boolean: "trustForwardHeader forwardBody preserveLocationHeader preserveRequestMethod",
      list: "authResponseHeaders authRequestHeaders addAuthCookiesToResponse",
      integer: "maxBodySize maxResponseBodySize",
    },
    { tls: options({ string: "ca cert key", boolean: "insecureSkipVerify" }) },
  ),
  grpcWeb: { allowOrigins: "list" },
  headers: options(
    {
      boolean:
        "accessControlAllowCredentials addVaryHeader stsIncludeSubdomains stsPreload forceSTSHeader frameDeny " +
        "contentTypeNosniff browserXssFilter isDevelopment",
      list:
        "accessControlAllowHeaders accessControlAllowMethods accessControlAllowOriginList " +
        "accessControlAllowOriginListRegex accessControlExposeHeaders allowedHosts hostsProxyHeaders",
      integer: "accessControlMaxAge stsSeconds",
      string:
        "customFrameOptionsValue customBrowserXSSValue contentSecurityPolicy contentSecurityPolicyReportOnly " +
        "publicKey referrerPolicy permissionsPolicy",
    },
    { customRequestHeaders: headers, customResponseHeaders: headers, sslProxyHeaders: headers },
  ),
  inFlightReq: { amount: "integer", sourceCriterion },
  ipAllowList: { ...allowList, rejectStatusCode: "integer" },
  ipWhiteList: allowList,
  passTLSClientCert: { pem: "boolean" },
  rateLimit: options({ integer: "average burst", duration: "period" }, { sourceCriterion }),
  redirectRegex: options({ string: "regex replacement", boolean: "permanent" }),
  redirectScheme: options({ string: "scheme port", boolean: "permanent" }),
  replacePath: { path: "string" },
  replacePathRegex: options({ string: "regex replacement" }),
  retry: options({
    integer: "attempts maxRequestBodyBytes",
    duration: "initialInterval timeout",
    list: "status",
    boolean: "disableRetryOnNetworkError retryNonIdempotentMethod",
  }),
  stripPrefix: { prefixes: "list", forceSlash: "boolean" },
  stripPrefixRegex: { regex: "list" },
};

/** What follows `traefik.http.` in a label. */
export const HTTP_OPTIONS: Section = {
  routers: { "*": router },
  services: { "*": { loadBalancer } },
  middlewares: { "*": middleware },
};
